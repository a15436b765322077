/** A simulated cluster in three zones with unequal delays, and a client in one of them. */

import type { Client } from '../../../../include/client.ts';
import { Role } from '../../../../include/node.ts';
import { PRIORITY_WAIT_ELECTIONS } from '../../../../include/placement.ts';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import type { SimNode } from '../../../../src/sim/cluster/sim-node.ts';
import { Run, type RunOptions } from '../../../../src/sim/run.ts';
import { EventKind, type Host } from '../../../../src/sim/world/host.ts';
import { HostClock } from '../../../../src/sim/world/host-clock.ts';
import { must } from '../../../../src/sim/world/violation.ts';

const ELECTION_MS = 200;
const POLL_MS = 100;

/** For how long a member that has not failed must be healthy before it is made the leader. */
export const WAIT_MS = PRIORITY_WAIT_ELECTIONS * ELECTION_MS;

/** Enough to notice a silent peer, to reconnect, and to back off twice. */
const SETTLE_MS_MAX = 5_000 + 6 * WAIT_MS;

/** The properties that these runs check, besides those of every simulated cluster. */
export const Property = {
  Settles: 'leadership settles on the fit member of the highest priority',
  Bounded: 'the transfers to a failing member are bounded',
  Fit: 'an unfit or stopping member is never the target',
  Held: 'a leader that an operator chose stays',
  HandsOver: 'a graceful stop hands over to the best remaining member',
  Serves: 'no request fails while a majority runs',
  ReadsNear: 'a client reads in its own zone',
} as const;

const LOAD = {
  workers: 1,
  pauseMs: 5_000,
  watchers: 0,
  leaseHolders: 0,
  adminRequestOneIn: 2 ** 31,
  paddingBytes: 0,
};

/** The cluster of one seed. */
export class Stage {
  readonly run: Run;
  readonly random: Random;
  readonly client: Client;
  readonly clientZone: number;
  /** The target of each transfer by priority. */
  readonly targets: number[] = [];
  /** The members, highest priority first. */
  ranked: readonly SimNode[] = [];

  constructor(seed: number, options: RunOptions) {
    const random = createRandom(seed + 2 ** 31);
    const plan = {
      nodeCount: random.below(8) === 0 ? 5 : 3,
      spareCount: 0,
      changePauseMs: undefined,
      clientCount: 1,
      heartbeatMs: 100,
      electionMs: ELECTION_MS,
      segmentBytes: 256 * 1_024,
      networkProfile: {
        latencyMs: 0.2,
        jitterMs: 1,
        isFrameWise: false,
        lostPermille: 0,
        duplicatedPermille: 0,
        sendBufferBytes: 64_000,
      },
      ...options.scenario?.plan,
    };
    this.random = random;
    this.run = new Run(seed, {
      ...options,
      scenario: { plan, load: LOAD, faults: [], isEndless: true },
    });
    const { world, network, cluster } = this.run;
    const remoteness = [random.below(2), 1 + random.below(4), 5 + random.below(15)];
    network.distanceMs = (from, to) =>
      zoneOf(from) === zoneOf(to) ? 0 : remoteness[zoneOf(from)]! + remoteness[zoneOf(to)]!;
    const process = world.spawn(world.createHost('operator'));
    this.clientZone = zoneOf(process.host);
    this.client = createClient(
      { endpoints: cluster.endpoints, zone: `z${this.clientZone}`, requestTimeoutMs: 15_000 },
      {
        clock: new HostClock(world, 0, 1).clockOf(process),
        random,
        openStream: network.dialerFor(process),
      },
    );
  }

  /** The leader of the highest term. */
  get leader(): SimNode | undefined {
    const leaders = this.run.cluster.nodes.filter(
      ({ node }) => node?.member.raft.role === Role.Leader,
    );
    return leaders.sort((a, b) => b.node!.member.raft.term - a.node!.member.raft.term)[0];
  }

  /** Starts the members, and waits until all are admitted. */
  async start(): Promise<void> {
    const { cluster, world } = this.run;
    this.run.start();
    for (const node of cluster.nodes) {
      node.onEvent = (_, line) => {
        const target = /^transferring leadership by priority target=(\d+)/.exec(line)?.[1];
        if (target === undefined) return;
        this.targets.push(Number(target));
        world.counters.count('transfer by priority');
      };
    }
    await this.until(Property.Settles, () =>
      cluster.nodes.every((node) => cluster.isAdmitted(node)),
    );
  }

  /** Gives the members their zones, and descending priorities in this order. */
  async rank(nodes: readonly SimNode[]): Promise<void> {
    this.ranked = nodes;
    await this.client.changeMembers(
      nodes.map(({ id, options }, slot) => ({
        update: id,
        zone: `z${zoneOf(options.host)}`,
        leaderPriority: nodes.length - 1 - slot,
      })),
    );
  }

  pause(delayMs: number): Promise<void> {
    return this.run.world.pause(undefined, delayMs, EventKind.Fault);
  }

  /** Checks that a condition becomes true in time. */
  async until(property: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
    const { world } = this.run;
    const endMs = world.nowMs + SETTLE_MS_MAX;
    while (!(await isMet())) {
      must(world.nowMs < endMs, property, () => this.describe());
      await this.pause(POLL_MS);
    }
  }

  /** Calls `act` repeatedly for some time. */
  async during(durationMs: number, act: () => void): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= POLL_MS) {
      act();
      await this.pause(POLL_MS);
    }
  }

  /** Checks that all members but those excepted come to follow the best of them. */
  settle(excepted: readonly SimNode[] = []): Promise<void> {
    const fit = this.ranked.filter((node) => !excepted.includes(node));
    return this.until(Property.Settles, () =>
      fit.every(({ node }) => node?.member.raft.leader === fit[0]!.id),
    );
  }

  /** Checks that the leader stays for some time, and begins no transfer. */
  stay(property: string, durationMs: number): Promise<void> {
    const [leader, count] = [this.leader, this.targets.length];
    return this.during(durationMs, () =>
      must(this.leader === leader && this.targets.length === count, property, () =>
        this.describe(),
      ),
    );
  }

  describe(): string {
    const order = this.ranked.map(({ id }) => id);
    return `${this.leader?.id} leads, the order is ${order}, the targets were ${this.targets}`;
  }
}

/** Returns the zone of a host, from 0 to 2. */
export function zoneOf({ number }: Host): number {
  return number % 3;
}
