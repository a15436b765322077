/**
 * Tracks lagging range watches ("unsynced watchers" in etcd) by cohort. A cohort is a set of
 * watches at the same position in history: change `sub` of revision `main` (watch-state.ts).
 *
 * Each catch-up step reads history once for a whole cohort. To keep the number of cohorts small, a
 * lagging watch joins a cohort that is not far behind it.
 */

import {
  CATCH_UP_COHORTS_MAX,
  CATCH_UP_STEP_REVISIONS_MAX,
  NEVER_COMPACTED,
} from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import type { StoreState } from '../state/store-state.ts';
import { addToCohort } from './cohort-groups.ts';
import { type Cohort, createCohort, type Watch } from './watch-state.ts';

/** Returns whether compaction may have removed events at or after `revision`. */
export function isCompacted({ compactRevision }: StoreState, revision: number): boolean {
  return compactRevision !== NEVER_COMPACTED && revision < compactRevision;
}

/** The cohorts that are catching up in steps. */
export class LaggingCohorts {
  readonly #cohorts = new Set<Cohort>();
  #picksOldest = false;

  get count(): number {
    return this.#cohorts.size;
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
  take(watch: Watch): boolean {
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
    return true;
  }

  /**
   * Returns the cohort to advance next. It alternates between the one furthest behind, which may
   * reach the others, and the one closest to catching up.
   */
  pick(): Cohort {
    this.#picksOldest = !this.#picksOldest;
    let found: Cohort | undefined;
    for (const cohort of this.#cohorts) {
      if (found === undefined || isBefore(cohort, found) === this.#picksOldest) found = cohort;
    }
    assert(found !== undefined, 'a lagging cohort exists');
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

function isBefore(a: Cohort, b: Cohort): boolean {
  return a.main < b.main || (a.main === b.main && a.sub < b.sub);
}
