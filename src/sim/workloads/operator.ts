/**
 * A simulated operator that changes the membership while faults are injected. It adds nodes with
 * empty data directories, promotes and removes members, and replaces both working and lost
 * machines.
 *
 * At most one machine is permanently lost at a time, and the operator changes nothing else until it
 * is replaced. Losing a quorum permanently would be an operator error, not a bug in kvorum.
 */

import type { Client, Member, MemberChange } from '../../../include/client.ts';
import { MemberGoal, type NodeId, Role } from '../../../include/node.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { createRandom, type Random } from '../../base/random.ts';
import { createClient } from '../../client/create-client.ts';
import type { MemberAddress } from '../../node/node.ts';
import type { SimCluster } from '../cluster/cluster.ts';
import { EventKind, type Host, type Process } from '../world/host.ts';
import type { HostClock } from '../world/host-clock.ts';
import type { SimNetwork } from '../world/network.ts';
import type { World } from '../world/world.ts';
import { ROOT_CREDENTIALS } from './auth-workload.ts';

/** Options of an operator. */
export type OperatorOptions = {
  readonly world: World;
  readonly network: SimNetwork;
  readonly cluster: SimCluster;
  readonly host: Host;
  readonly time: HostClock;
  readonly random: Random;
  /** Longest pause between two changes, in milliseconds. */
  readonly pauseMs: number;
};

/** A membership change to request. */
type PlannedChange = {
  /** Its name in the event counters. */
  readonly name: string;
  readonly changes: readonly MemberChange[];
  readonly force?: boolean;
};

/** The operator never grows a cluster beyond this many members. */
const MEMBERS_MAX = 7;

/** A cluster needs at least this many voters to lose a machine permanently. */
const VOTERS_TO_LOSE_ONE = 3;

/** One in this many removals is forced, which skips the safety check. */
const FORCED_ONE_IN = 6;

const REQUEST_TIMEOUT_MS = 6_000;

/** The simulated operator. */
export class Operator {
  /** Once true, no new work starts. */
  isStopping = false;
  readonly #options: OperatorOptions;
  readonly #process: Process;
  readonly #client: Client;
  /** The member whose machine is permanently lost. */
  #lost: NodeId | undefined;
  /** True if the last change got a response, so no change can still take effect unexpectedly. */
  #isSettled = true;

  constructor(options: OperatorOptions) {
    const { world, network, cluster, host, time, random } = options;
    this.#options = options;
    this.#process = world.spawn(host);
    this.#client = createClient(
      { endpoints: cluster.endpoints, requestTimeoutMs: REQUEST_TIMEOUT_MS, ...ROOT_CREDENTIALS },
      {
        clock: time.clockOf(this.#process),
        random: createRandom(random.below(2 ** 32)),
        openStream: network.dialerFor(this.#process),
      },
    );
  }

  start(): void {
    this.#work().catch((cause: unknown) => this.#options.world.fail(cause));
  }

  /** Releases the real resources that the client library holds. */
  close(): void {
    void this.#client.close();
  }

  async #work(): Promise<void> {
    const { world, random, pauseMs, host } = this.#options;
    while (!this.isStopping) {
      await world.pause(this.#process, random.below(pauseMs), EventKind.Work);
      try {
        await this.#changeOnce();
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        world.trace.note(host.name, `! ${error}`);
      }
    }
  }

  async #changeOnce(): Promise<void> {
    const { cluster } = this.#options;
    const { members } = await this.#client.members();
    if (this.isStopping) return;
    cluster.startAddedMembers(members);
    if (!members.some(({ id }) => id === this.#lost)) this.#lost = undefined;
    const planned = this.#replaceLost(members) ?? this.#name(members) ?? this.#generate(members);
    if (planned !== undefined) await this.#request(planned);
  }

  async #request({ name, changes, force = false }: PlannedChange): Promise<void> {
    const { world, cluster, host } = this.#options;
    world.trace.note(host.name, `? ${name} ${JSON.stringify(changes)}`);
    this.#isSettled = false;
    const { members } = await this.#client.changeMembers(changes, { force });
    this.#isSettled = true;
    world.trace.note(host.name, `= ${name}`);
    world.counters.count(name);
    if (!this.isStopping) cluster.startAddedMembers(members);
  }

  /** Returns the change that replaces the lost member, if there is one. */
  #replaceLost(members: readonly Member[]): PlannedChange | undefined {
    const place = this.#options.cluster.findFreeSlot(members);
    if (this.#lost === undefined) return undefined;
    const changes: MemberChange[] = [{ remove: this.#lost }];
    if (place !== undefined) changes.push({ add: place });
    return { name: 'lost member replaced', changes };
  }

  /** Returns a change that names a running, unnamed member, as `serve --join` does. */
  #name(members: readonly Member[]): PlannedChange | undefined {
    const unnamed = members.find(({ id, name }) => {
      return name === '' && this.#options.cluster.find(id)?.node !== undefined;
    });
    if (unnamed === undefined) return undefined;
    const changes = [{ update: unnamed.id, name: `node-${unnamed.id}` }];
    return { name: 'member named', changes };
  }

  #generate(members: readonly Member[]): PlannedChange | undefined {
    const { random, cluster } = this.#options;
    const voters = members.filter(({ isLearner }) => !isLearner);
    const place = members.length < MEMBERS_MAX ? cluster.findFreeSlot(members) : undefined;
    const one = voters[random.below(voters.length)]!;
    switch (random.below(5)) {
      case 0:
        return place && { name: 'member added', changes: [{ add: place }] };
      case 1:
        return this.#promote(members) ?? this.#addLearner(place);
      case 2:
        return this.#remove(members);
      case 3:
        return place && { name: 'member replaced', changes: [{ add: place }, { remove: one.id }] };
      default:
        return this.#lose(members, one);
    }
  }

  #addLearner(place: MemberAddress | undefined): PlannedChange | undefined {
    return place && { name: 'learner added', changes: [{ add: { ...place, isLearner: true } }] };
  }

  #promote(members: readonly Member[]): PlannedChange | undefined {
    const learner = members.find(({ isLearner, goal }) => isLearner && goal === MemberGoal.Learner);
    if (learner === undefined) return undefined;
    return { name: 'learner promoted', changes: [{ promote: learner.id }] };
  }

  #remove(members: readonly Member[]): PlannedChange {
    const { random, cluster } = this.#options;
    const leader = cluster.nodes.find(({ node }) => node?.member.raft.role === Role.Leader)?.id;
    const picked = members[random.below(members.length)]!.id;
    const id = random.below(2) === 0 ? picked : (leader ?? picked);
    const name = id === leader ? 'leader removed' : 'member removed';
    return { name, changes: [{ remove: id }], force: random.below(FORCED_ONE_IN) === 0 };
  }

  /**
   * Loses a voter in one of three ways, if the cluster can tolerate it. Its machine is lost
   * permanently; or the tail of its WAL is corrupted, which the next start detects; or its store is
   * corrupted, and it keeps running until something reads the corrupt record.
   */
  #lose(members: readonly Member[], { id }: Member): PlannedChange | undefined {
    const { world, cluster, random } = this.#options;
    const node = cluster.find(id);
    const voters = members.filter(({ isLearner }) => !isLearner);
    // A member that starts late, or restarts with an empty log, needs a majority to admit it.
    const isEstablished = (voter: Member): boolean => {
      const each = cluster.find(voter.id);
      return each?.hasLoggedEntries === true && cluster.isAdmitted(each);
    };
    const isTolerable =
      voters.length >= VOTERS_TO_LOSE_ONE && this.#isSettled && voters.every(isEstablished);
    if (node === undefined || !isTolerable) return undefined;
    this.#lost = id;
    if (random.below(3) === 0 && node.corruptStore()) {
      world.counters.count('bit of a store flipped');
      return undefined;
    }
    node.crash(random.below(2) === 0 ? 'kill' : 'power');
    if (random.below(2) === 0 && node.corruptWal()) {
      world.counters.count('log damaged');
      node.start();
    } else {
      world.counters.count('machine lost');
      node.retire('power');
    }
    return this.#replaceLost(members);
  }
}
