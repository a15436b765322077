/**
 * An interactive simulator run. The caller advances it, reads its state, and injects faults between
 * events. Pausing does not affect the run, so the same steps and interventions give the same run in
 * Node and in a browser.
 */

import type { Experiment, Intervention, LabSnapshot } from '../../../include/laboratory.ts';
import type { RaftMemberView } from '../../../include/raft-view.ts';
import { messageOf } from '../../base/errors.ts';
import { UNREACHABLE_VIEW } from '../../gateway/ui/raft-views.ts';
import { summarizeEntry } from '../../node/state-machine/entry-summary.ts';
import type { SimNode } from '../cluster/sim-node.ts';
import type { Scenario } from '../plan.ts';
import { Run } from '../run.ts';
import { EventKind, type Host } from '../world/host.ts';
import { InFlightMessages } from './in-flight-messages.ts';
import { viewMember } from './views.ts';

/** Maximum trace lines kept between two moments. */
const NOTES_MAX = 50;

/** Milliseconds between checks of whether the disk has stopped in the write that will be torn. */
const TEAR_POLL_MS = 20;

/** A cluster that is easy to follow on screen: one client, slow messages and no faults. */
function quietCluster(nodeCount: number): Scenario {
  return {
    isEndless: true,
    faults: [],
    plan: {
      nodeCount,
      spareCount: 0,
      changePauseMs: undefined,
      clientCount: 1,
      networkProfile: {
        latencyMs: 30,
        jitterMs: 30,
        isFrameWise: true,
        lostPermille: 0,
        duplicatedPermille: 0,
        sendBufferBytes: 1_000_000,
      },
      heartbeatMs: 100,
      electionMs: 1_000,
      logEntriesKept: 10_000,
      diskMs: 5,
      segmentBytes: 256 * 1_024,
      watchProgressMs: 3_600_000,
    },
    load: {
      keyCount: 5,
      workers: 1,
      pauseMs: 1_000,
      watchers: 0,
      leaseHolders: 0,
      requestTimeoutMs: 5_000,
      adminRequestOneIn: 2 ** 32,
      paddingBytes: 0,
    },
  };
}

/** A run of a fault-free cluster, or of a seed exactly as `make sim` runs it. */
export class SimulatedRun {
  readonly #run: Run;
  readonly #flights: InFlightMessages;
  #notes: string[] = [];
  #end: string | undefined;

  constructor(experiment: Exclude<Experiment, { kind: 'scene' }>) {
    const { kind, seed } = experiment;
    this.#run = new Run(
      seed,
      kind === 'cluster' ? { scenario: quietCluster(experiment.members) } : {},
    );
    const { world, network } = this.#run;
    this.#flights = new InFlightMessages(network, () => world.nowMs);
    world.trace.onNote = (name, text) => {
      if (this.#notes.length === NOTES_MAX) this.#notes.shift();
      this.#notes.push(`${name} ${text}`);
    };
    this.#run.start();
  }

  /** The number of events executed so far. */
  get step(): number {
    return this.#run.world.eventCount;
  }

  get atMs(): number {
    return this.#run.world.nowMs;
  }

  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  /** Advances until the condition holds or the run ends. */
  async advanceUntil(shouldStop: () => boolean): Promise<void> {
    if (this.hasEnded) return;
    const { world } = this.#run;
    try {
      await world.run(() => this.hasEnded || shouldStop());
      if (!world.hasEnded) return;
      const { answered, terms } = this.#run.checkOutcome();
      this.#end = `All is well: ${answered} requests answered, ${terms} leaders.`;
    } catch (cause) {
      this.#end = messageOf(cause);
    }
  }

  /** Advances until a message is sent or arrives, a line is traced, or one second has passed. */
  async advanceOneStep(): Promise<void> {
    const { step, atMs } = this;
    const { count } = this.#flights;
    const arrivals = this.#flights.view().map(({ arrivesMs }) => arrivesMs);
    const untilMs = Math.min(...arrivals, atMs + 1_000);
    const notes = this.#notes.length;
    await this.advanceUntil(
      () =>
        this.step > step &&
        (this.atMs >= untilMs || this.#flights.count > count || this.#notes.length > notes),
    );
  }

  /** Applies an intervention at the current step. */
  intervene(intervention: Intervention): void {
    const { network } = this.#run;
    switch (intervention.do) {
      case 'lose':
      case 'delay':
        return this.#flights.dropOrDelay(intervention.do, intervention.message);
      case 'cut':
      case 'mend': {
        const [one, other] = intervention.between.map((id) => this.#nodeOf(id).options.host);
        network[intervention.do](one!, other!);
        network[intervention.do](other!, one!);
        return;
      }
      default:
        this.#applyToNode(intervention.do, this.#nodeOf(intervention.member));
    }
  }

  /** Ends the run, even during an advance. */
  interrupt(): void {
    this.#end ??= 'Something else is wanted.';
  }

  /** Returns the current state. Each trace line is returned only once. */
  currentMoment(): LabSnapshot {
    const { world, cluster } = this.#run;
    const { nodes } = cluster;
    const notes = this.#notes;
    this.#notes = [];
    const cut = nodes.flatMap((node, slot) =>
      nodes
        .slice(slot + 1)
        .filter((other) => this.#isCut(node.options.host, other.options.host))
        .map((other) => [node.id, other.id] as const),
    );
    return {
      step: this.step,
      atMs: this.atMs,
      hash: world.trace.hash,
      notes,
      cut,
      members: nodes.map(viewNode),
      messages: this.#flights.view().map((message) => {
        const isHeld = cut.some((link) => link.includes(message.from) && link.includes(message.to));
        return isHeld ? { ...message, isLost: true } : message;
      }),
      frozen: nodes.filter(({ process }) => process?.isFrozen).map(({ id }) => id),
      ...(this.#end === undefined ? {} : { end: this.#end }),
    };
  }

  /** Releases the real resources that the run holds. */
  close(): void {
    this.#run.cleanUp();
  }

  #applyToNode(how: 'kill' | 'power' | 'tear' | 'start' | 'freeze' | 'thaw', node: SimNode): void {
    const { world } = this.#run;
    const { process } = node;
    switch (how) {
      case 'start':
        return node.start();
      case 'kill':
      case 'power':
        return node.crash(how);
      case 'tear':
        node.disk.stopAfter(0);
        return this.#tear(node);
      default:
        if (process !== undefined) world[how](process);
    }
  }

  /** Cuts the power during the next disk write, so that any part of it may be persisted. */
  #tear(node: SimNode): void {
    this.#run.world.after(node.process, TEAR_POLL_MS, EventKind.Fault, () => {
      if (node.disk.hasStopped()) node.crash('power');
      else this.#tear(node);
    });
  }

  #nodeOf(id: number): SimNode {
    const node = this.#run.cluster.find(id);
    if (node === undefined) throw new Error(`there is no member ${id}`);
    return node;
  }

  #isCut(one: Host, other: Host): boolean {
    const { network } = this.#run;
    return network.isCut(one, other) || network.isCut(other, one);
  }
}

function viewNode({ id, node }: SimNode): RaftMemberView {
  if (node === undefined) return { id, ...UNREACHABLE_VIEW };
  const { raft, store } = node.member;
  return viewMember(raft, store.applied().index, summarizeEntry);
}
