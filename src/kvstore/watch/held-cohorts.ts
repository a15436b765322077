/**
 * Holds back watches that must wait for a deletion in progress (include/deletion.ts).
 *
 *   cohort at revision 7, whose deletion is in progress
 *     |--- watches of its keys ---> held at 7 --- deletion ends ---> a lagging cohort
 *     '--- all others ------------> continue at 8
 *
 * If a transaction made other changes in that revision, all watches wait for it.
 *
 * A cohort is partitioned in steps, because it may have a million watches.
 *
 * A held cohort is *owed* the revision that it waits for: it was synced, so a compaction does not
 * cancel its watches. That ends if a snapshot replaces the store and is compacted past it.
 */

import { Table } from '../../../include/kvstore.ts';
import { isWithin, removes } from '../reads/live-keys.ts';
import type { Deletion } from '../records/deletion.ts';
import { headMain } from '../records/key.ts';
import type { StoreState } from '../state/store-state.ts';
import { addToCohort, removeFromCohort } from './cohort-groups.ts';
import {
  type Cohort,
  createCohort,
  type Group,
  STEP_WATCHES_MAX,
  type Watch,
} from './watch-state.ts';

/** Most single keys that one step examines. */
const STEP_KEYS_MAX = 5_000;

/** The progress of partitioning one cohort. */
type Partitioning = {
  readonly main: number;
  readonly singles: Iterator<Group, undefined>;
  /** The key whose watches are being moved. */
  key: string | undefined;
};

/** The cohorts that wait, by the revision they wait for. */
export class HeldCohorts {
  readonly #held = new Map<number, Cohort>();
  readonly #partitioning = new WeakMap<Cohort, Partitioning>();
  readonly #onHeld: (watch: Watch, from: Cohort) => void;

  /** @param onHeld called for each watch that is moved to a held cohort, with its old cohort */
  constructor(onHeld: (watch: Watch, from: Cohort) => void) {
    this.#onHeld = onHeld;
  }

  get all(): Iterable<Cohort> {
    return this.#held.values();
  }

  /** Holds a watch until a deletion ends. The watch must have received all earlier events. */
  hold(watch: Watch, { main }: Deletion): void {
    addToCohort(this.#cohortOf(main), watch);
  }

  /** Removes and returns the cohorts whose deletion has ended. */
  takeEnded({ deletions }: StoreState): readonly Cohort[] {
    const ended: Cohort[] = [];
    for (const [revision, cohort] of this.#held) {
      if (deletions.some(({ main }) => main === revision)) continue;
      this.#held.delete(revision);
      if (cohort.count > 0) ended.push(cohort);
    }
    return ended;
  }

  /**
   * Does one step of moving the affected watches out of a cohort that has reached a deletion. After
   * the last step, advances the cohort past the deletion's revision.
   */
  partition(state: StoreState, cohort: Cohort, deletion: Deletion): void {
    let partitioning = this.#partitioning.get(cohort);
    if (partitioning?.main !== deletion.main) {
      partitioning = { main: deletion.main, singles: cohort.singles.values(), key: undefined };
      this.#partitioning.set(cohort, partitioning);
    }
    const left = this.#moveRanges(cohort, deletion);
    if (left === 0 || !this.#moveSingles(state, cohort, deletion, partitioning, left)) return;
    this.#partitioning.delete(cohort);
    cohort.main += 1;
  }

  #cohortOf(main: number): Cohort {
    let held = this.#held.get(main);
    if (held === undefined) {
      held = createCohort(main, 0);
      held.wasHeld = true;
      this.#held.set(main, held);
    }
    return held;
  }

  /** Returns how many watches may still be moved in this step. */
  #moveRanges(cohort: Cohort, deletion: Deletion): number {
    const from = deletion.sharesRevision ? '' : deletion.from.toString('latin1');
    const to = deletion.sharesRevision ? undefined : deletion.to?.toString('latin1');
    let left = STEP_WATCHES_MAX;
    while (left > 0) {
      const group = cohort.ranges.overlapping(from, to);
      if (group === undefined) break;
      left = this.#moveGroups(group, deletion, left);
    }
    return left;
  }

  /** Moves the affected single-key watches. Returns whether all keys have been examined. */
  #moveSingles(
    state: StoreState,
    cohort: Cohort,
    deletion: Deletion,
    partitioning: Partitioning,
    watchesMax: number,
  ): boolean {
    let left = watchesMax;
    for (let keys = 0; keys < STEP_KEYS_MAX; keys += 1) {
      const group =
        partitioning.key === undefined
          ? partitioning.singles.next().value
          : cohort.singles.get(partitioning.key);
      if (group === undefined && partitioning.key === undefined) return true;
      partitioning.key = undefined;
      if (group === undefined || !affectsKey(state, deletion, group.key)) continue;
      left = this.#moveGroups(group, deletion, left);
      if (left > 0) continue;
      partitioning.key = group.key;
      return false;
    }
    return false;
  }

  /** Moves the watches of a key or range; returns how many more may be moved. */
  #moveGroups(first: Group, deletion: Deletion, watchesMax: number): number {
    const { cohort } = first;
    let left = watchesMax;
    for (let group: Group | undefined = first; group !== undefined; group = group.sibling) {
      while (group.watches.length > 0 && left > 0) {
        const watch = group.watches.at(-1)!;
        removeFromCohort(watch);
        this.hold(watch, deletion);
        this.#onHeld(watch, cohort);
        left -= 1;
      }
    }
    return left;
  }
}

/** Returns whether the revision of a deletion may change a key. */
function affectsKey(state: StoreState, deletion: Deletion, text: string): boolean {
  if (deletion.sharesRevision) return true;
  const key = Buffer.from(text, 'latin1');
  if (!isWithin(deletion, key)) return false;
  if (deletion.lease === 0n) return true;
  const live = state.map.get(Table.Keys, key);
  if (live !== undefined && removes(deletion, key, live)) return true;
  const deleted = state.map.get(Table.Tombstones, key);
  return deleted !== undefined && headMain(deleted) === deletion.main;
}
