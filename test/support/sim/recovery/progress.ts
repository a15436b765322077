/** Checks that a majority of intact, connected directories acknowledges a write in time. */

import type { Configuration } from '../../../../include/node.ts';
import { majorityOf } from '../../../../src/node/raft/quorum.ts';
import { incarnationRecord } from '../../../../src/node/raft/raft.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import type { History } from './histories.ts';
import type { Run } from './machine.ts';
import { Property } from './properties.ts';
import type { Site } from './site.ts';

/** A majority that owes a write. */
type Debt = { readonly runs: readonly Run[]; readonly sinceMs: number };

/** The histories that have an intact majority, with the time of their last write. */
export class Progress {
  readonly #site: Site;
  readonly #msMax: number;
  readonly #acknowledgedMs: Map<History, number> = new Map();
  #debts: Map<History, Debt> = new Map();

  constructor(site: Site, msMax: number) {
    this.#site = site;
    this.#msMax = msMax;
  }

  acknowledged({ state }: Run): void {
    this.#acknowledgedMs.set(state!.history, this.#site.world.nowMs);
  }

  /** Returns whether a history has acknowledged a write after a time. */
  hasWritten(history: History, sinceMs: number): boolean {
    return (this.#acknowledgedMs.get(history) ?? 0) > sinceMs;
  }

  /** Checks each majority's deadline. Returns whether any of them still owes a write. */
  check(): boolean {
    const { runs, world } = this.#site;
    const debts = new Map<History, Debt>();
    let isOwed = false;
    for (const history of new Set(runs.flatMap(({ state }) => state?.history ?? []))) {
      const majority = this.#findMajority(history);
      if (majority === undefined) continue;
      const known = this.#debts.get(history);
      const isSame =
        known?.runs.length === majority.length && majority.every((run) => known.runs.includes(run));
      const debt = isSame ? known : { runs: majority, sinceMs: world.nowMs };
      debts.set(history, debt);
      const acknowledgedMs = this.#acknowledgedMs.get(history) ?? 0;
      const waitedMs = world.nowMs - Math.max(debt.sinceMs, acknowledgedMs);
      const detail = (): string =>
        `${majority.map(({ machine }) => machine.name).join(', ')} of ${history.name}`;
      must(waitedMs < this.#msMax, Property.Progress, detail);
      isOwed ||= acknowledgedMs <= debt.sinceMs || waitedMs > 1_000;
    }
    this.#debts = debts;
    return isOwed;
  }

  /** Returns whether a member waits for another history's majority, which does dial it. */
  #isHeldBack(run: Run): boolean {
    if (run.member!.cluster.firstElection.majority === undefined) return false;
    const { history } = run.state!;
    return this.#site.runs.some((each) => each.state?.history !== history && each.dials(run));
  }

  /** Returns connected, intact members that are a majority of every active configuration. */
  #findMajority(history: History): readonly Run[] | undefined {
    // The members of a forked history stop when they notice the fork.
    if (history.isForked) return undefined;
    const site = this.#site;
    const { newest } = history;
    if (!site.writesToEmpty && newest.revision <= 1) return undefined;
    const members = site.runs.filter(({ state }) => state?.history === history);
    const pending = members.flatMap(({ member }) =>
      member!.raft.configurations.filter(({ index }) => index > newest.index),
    );
    const configurations = [newest, ...pending].map(({ configuration }) => configuration);
    const intact = members.filter((run) => isIntact(run, configurations) && !this.#isHeldBack(run));
    return intact
      .map(({ machine }) => intact.filter((run) => site.areConnected(machine, run.machine)))
      .find((side) => configurations.every((configuration) => isMajority(side, configuration)));
  }
}

/**
 * Returns whether a member runs on a writable directory that has forgotten nothing, and which the
 * cluster has admitted.
 *
 * @param configurations the committed configuration, and then those that are not committed yet
 */
function isIntact(run: Run, [committed, ...pending]: readonly Configuration[]): boolean {
  const { volume, machine } = run;
  const { raft, isStopped } = run.member!;
  const { standing } = run.member!.cluster;
  const { memoryLoss, replacedSinceMs } = volume.provenance;
  if (isStopped || volume.condition.isFull || volume !== machine.volume) return false;
  // The members of a copy cannot dial one that is listed at the address of its original.
  if (run.state!.history.isCopy && !run.lists(run)) return false;
  // A conflict lasts until an operator acts. The checker has verified that it has a cause.
  if (standing.conflict !== undefined) return false;
  if (memoryLoss !== undefined && memoryLoss.kind !== 'returned') return false;
  const own = volume.directory.incarnation;
  const admits = (configuration: Configuration): boolean => {
    const record = incarnationRecord(configuration, raft.id);
    return record === undefined || (record.isAdmitted && record.incarnation === own?.incarnation);
  };
  if (own?.isRejoining || !admits(committed!) || !admits(raft.configuration)) return false;
  // A leader may exclude a directory once the others have committed an entry in its absence.
  const mayBeExcluded = run.state!.history.newest.atMs > replacedSinceMs;
  return !mayBeExcluded || pending.every(admits);
}

function isMajority(runs: readonly Run[], { voters, outgoing }: Configuration): boolean {
  const ids = runs.map(({ member }) => member!.raft.id);
  const holds = (set: readonly number[]): boolean =>
    set.filter((id) => ids.includes(id)).length >= majorityOf(set.length);
  return holds(voters) && (outgoing.length === 0 || holds(outgoing));
}
