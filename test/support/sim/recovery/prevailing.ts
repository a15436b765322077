/**
 * Checks that the loss of a minority leaves one cluster. While a majority of a history's voters
 * acknowledges writes, every machine that the history lists, and that reaches its members, either
 * has those writes or answers no read.
 *
 * The check follows from that promise, and not from the rules that are meant to keep it.
 */

import { must } from '../../../../src/sim/world/violation.ts';
import { type History, leadsTo, nameOf, type State } from './histories.ts';
import type { Run } from './machine.ts';
import { Property } from './properties.ts';
import type { Site } from './site.ts';
import { excuseSecondCluster } from './undetectable.ts';
import { SERVING_MS } from './workload.ts';

/** A member that serves without a write that a majority has acknowledged. */
type Debt = { readonly run: Run; readonly lacked: State; readonly sinceMs: number };

/** The members that serve without the writes of a majority. */
export class Prevailing {
  readonly #site: Site;
  readonly #msMax: number;
  /** The last write of each history that needed several voters. */
  readonly #writes: Map<History, { readonly state: State; readonly atMs: number }> = new Map();
  readonly #answeredMs: WeakMap<Run, number> = new WeakMap();
  #debts: readonly Debt[] = [];

  /** @param msMax the time in which a member must catch up or stop */
  constructor(site: Site, msMax: number) {
    this.#site = site;
    this.#msMax = msMax;
  }

  acknowledged({ state }: Run): void {
    if (state!.history.isCopy || state!.configuration.voters.length < 2) return;
    this.#writes.set(state!.history, { state: state!, atMs: this.#site.world.nowMs });
  }

  answered(run: Run): void {
    this.#answeredMs.set(run, this.#site.world.nowMs);
  }

  /** Checks the deadline of each member. Returns whether any lags by more than a moment. */
  check(): boolean {
    const { runs, world } = this.#site;
    const isRecent = (atMs = Number.NEGATIVE_INFINITY): boolean => world.nowMs - atMs < SERVING_MS;
    const readers = runs.filter((run) => isRecent(this.#answeredMs.get(run)));
    const written = [...this.#writes.values()].filter(({ atMs }) => isRecent(atMs));
    this.#debts = written.flatMap(({ state }) =>
      readers
        .filter((run) => lacks(run, state) && this.#owes(run, state))
        .map((run) => {
          const known = this.#debts.find(
            (debt) => debt.run === run && leadsTo(debt.lacked, state) && lacks(run, debt.lacked),
          );
          return known ?? { run, lacked: state, sinceMs: world.nowMs };
        }),
    );
    const open = this.#debts.filter(({ sinceMs }) => world.nowMs - sinceMs < this.#msMax);
    for (const { run, lacked } of this.#debts.filter((debt) => !open.includes(debt))) {
      const members = this.#membersOf(lacked);
      // The whole majority has ended just before the deadline, so the member reaches none of it.
      if (members.length === 0) continue;
      const excuse = excuseSecondCluster(run, lacked);
      const detail = (): string =>
        `${run.machine.name} serves ${nameOf(run.state)} without ${nameOf(lacked)}`;
      must(excuse !== undefined, Property.MajorityPrevails, detail);
      world.counters.count(excuse);
    }
    return open.some(({ sinceMs }) => sinceMs < world.nowMs);
  }

  #membersOf({ history }: State): readonly Run[] {
    return this.#site.runs.filter(({ state }) => state?.history === history);
  }

  /** Returns whether the promise holds between a process and the history of a state. */
  #owes(run: Run, state: State): boolean {
    const site = this.#site;
    const { history, configuration } = state;
    const { machine, volume } = run;
    if (!configuration.roster?.members.some(({ port }) => port === machine.port)) return false;
    const members = this.#membersOf(state);
    if (!members.every((each) => site.areConnected(each.machine, machine))) return false;
    const own = run.state?.history;
    // A member with a full disk cannot catch up, and a serializable read may be stale.
    if (own === history && volume.condition.isFull) return false;
    return own === undefined || own === history || hasTakenPlaceIn(own, history);
  }
}

/**
 * Returns whether members that had lost the data of a history began another from the same member
 * list, in the way in which they start. With a force or another restore, the operator declares the
 * other members gone.
 */
export function hasTakenPlaceIn(later: History, history: History): boolean {
  const isSameList = later.bornId === history.bornId;
  const isRepeated = later.origin === 'restored' && later.clusterId === history.clusterId;
  const isUnplanned = later.origin === 'founded' || later.isAutoRestored || isRepeated;
  return later.number > history.number && isUnplanned && isSameList;
}

function lacks(run: Run, state: State): boolean {
  return run.state === undefined || !leadsTo(state, run.state);
}
