/**
 * Tracks lagging range watches ("unsynced watchers" in etcd) by cohort. A cohort is a set of
 * watches at the same position in history: change `sub` of revision `main` (watch-state.ts).
 *
 * Each catch-up step reads history once for a whole cohort, so three rules keep the cohorts few:
 * - A lagging watch joins a cohort that is not far behind it.
 * - A cohort that overtakes another merges with it.
 * - A new cohort that would read again what a running one has read waits for further watches.
 *   After a failover, etcd's client resumes its watches one by one, each after the last one's
 *   response. Otherwise each of them would start a pass, whose steps delay the next response.
 */

import {
  CATCH_UP_COHORTS_MAX,
  CATCH_UP_STEP_REVISIONS_MAX,
  type Defer,
  NEVER_COMPACTED,
} from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import type { StoreState } from '../state/store-state.ts';
import { addToCohort, takeWatches } from './cohort-groups.ts';
import {
  type Cohort,
  createCohort,
  type HistoryPosition,
  STEP_WATCHES_MAX,
  type Watch,
} from './watch-state.ts';

/** Returns whether compaction may have removed events at or after `revision`. */
export function isCompacted({ compactRevision }: StoreState, revision: number): boolean {
  return compactRevision !== NEVER_COMPACTED && revision < compactRevision;
}

/** The cohorts that are catching up in steps. */
export class LaggingCohorts {
  readonly #cohorts = new Set<Cohort>();
  /** Those of them that wait for further watches. */
  readonly #gathering = new Set<Cohort>();
  /** Those of them that have read some history. */
  readonly #running = new WeakSet<Cohort>();
  #picksOldest = false;

  /** Whether any cohort can advance. */
  get hasReady(): boolean {
    return this.#cohorts.size > this.#gathering.size;
  }

  get all(): Iterable<Cohort> {
    return this.#cohorts;
  }

  add(cohort: Cohort): void {
    this.#cohorts.add(cohort);
  }

  delete(cohort: Cohort): void {
    this.#cohorts.delete(cohort);
  }

  /**
   * Returns whether a cohort that waited for an incomplete revision (held-cohorts.ts) still needs
   * events at or below `revision`.
   */
  needsRevision(revision: number): boolean {
    for (const cohort of this.#cohorts) {
      if (cohort.wasHeld && cohort.main <= revision) return true;
    }
    return false;
  }

  /** Adds a watch to a cohort. Returns false if it must wait until another cohort has finished. */
  take(watch: Watch, defer: Defer): boolean {
    const { nextMain, nextSub } = watch;
    // A watch in the middle of a revision cannot join an existing cohort.
    const behind = nextSub > 0 ? undefined : this.#nearestBehind(nextMain);
    const isFull = this.#cohorts.size >= CATCH_UP_COHORTS_MAX;
    if (behind !== undefined && (isFull || isNear(behind, nextMain))) {
      addToCohort(behind, watch);
      return true;
    }
    if (isFull) return false;
    const cohort = createCohort(nextMain, nextSub);
    addToCohort(cohort, watch);
    this.#cohorts.add(cohort);
    if ([...this.#cohorts].some((other) => this.#running.has(other) && isBefore(cohort, other))) {
      this.#gathering.add(cohort);
      defer(() => this.#gathering.delete(cohort));
    }
    return true;
  }

  /** Records a cohort's step, and moves its watches to a cohort that it has reached or passed. */
  advanced(cohort: Cohort, from: HistoryPosition): void {
    this.#running.add(cohort);
    // A cohort in the middle of a revision, or one that is owed compacted events, stays apart.
    const canMerge = ({ sub, wasHeld }: Cohort): boolean => sub === 0 && !wasHeld;
    if (!canMerge(cohort) || cohort.count > STEP_WATCHES_MAX) return;
    for (const other of this.#cohorts) {
      const isPassed = other !== cohort && !isBefore(other, from) && !isBefore(cohort, other);
      if (!isPassed || !canMerge(other) || this.#gathering.has(other)) continue;
      for (const watch of takeWatches(cohort, STEP_WATCHES_MAX)) addToCohort(other, watch);
      return;
    }
  }

  /**
   * Returns the cohort to advance next. It alternates between the one furthest behind, which may
   * reach the others, and the one closest to catching up.
   */
  pick(): Cohort {
    this.#picksOldest = !this.#picksOldest;
    let found: Cohort | undefined;
    for (const cohort of this.#cohorts) {
      if (this.#gathering.has(cohort)) continue;
      if (found === undefined || isBefore(cohort, found) === this.#picksOldest) found = cohort;
    }
    assert(found !== undefined, 'a lagging cohort is ready');
    return found;
  }

  #nearestBehind(main: number): Cohort | undefined {
    let found: Cohort | undefined;
    for (const cohort of this.#cohorts) {
      const isBehind = cohort.main < main || (cohort.main === main && cohort.sub === 0);
      if (isBehind && (found === undefined || isBefore(found, cohort))) found = cohort;
    }
    return found;
  }
}

function isNear(cohort: Cohort, main: number): boolean {
  return main - cohort.main <= CATCH_UP_STEP_REVISIONS_MAX;
}

function isBefore(a: HistoryPosition, b: HistoryPosition): boolean {
  return a.main < b.main || (a.main === b.main && a.sub < b.sub);
}
