/**
 * Moves the revision and the v2 index past all that a lost history may have issued, after a restore
 * or a force. reads/skipped-revisions.ts rejects the revisions in between.
 *
 * The data cannot tell how far to go: a fixed amount would give two restores of one snapshot the
 * same revisions. So the new revision is a reading of the clock, in units of 10 µs. Every earlier
 * history is below that, unless it has averaged 100,000 writes per second since its own skip.
 *
 * A store can be ahead of the clock, after a fast clock or an explicit amount. It then skips at
 * least FALLBACK_COUNT, to the clock's reading plus a multiple of that. Two restores of one
 * snapshot thus almost always differ too, and a watch from the first finds its revision either
 * skipped or far ahead. The amount repeats every 10,000 s, so only an explicit one guarantees that.
 *
 * The members of a cluster are restored at different times, and must agree. A restore therefore
 * only marks the store, which skips when it applies the first leader's first entry, a stamp.
 */

import { savePendingSkip } from '../records/pending-skip.ts';
import { DATA_VERSIONS, hasRule, RULE_VERSIONS } from '../records/replay-rules.ts';
import type { StoreState } from '../state/store-state.ts';
import { restartHistory } from '../state/v2-history.ts';
import { raiseClusterVersion } from './downgrade.ts';

/** The time of revision 0: the start of 2020, in Unix milliseconds. */
const EPOCH_MS = 1_577_836_800_000;

/** Revisions then have at most 14 digits until 2051. Lua's JSON encoder rounds longer numbers. */
const REVISIONS_PER_MS = 100;

/** Revisions must stay below 2^53. A clock that gives more than this is past the year 2178. */
const CLOCK_REVISION_MAX = 5e14;

/** The least amount to skip if the clock is out of range: more than the writes that can be lost. */
const FALLBACK_COUNT = 1_000_000_000;

/** Makes a store that is being restored skip ahead at its next stamp. */
export function deferSkip(state: StoreState): void {
  // An older release could skip to another revision, and diverge. This version keeps it out.
  raiseClusterVersion(state, RULE_VERSIONS['clock-fallback']);
  savePendingSkip(state, true);
}

/** Skips ahead to a time in Unix milliseconds. No removal of v2 nodes may be in progress. */
export function skipRevisions(state: StoreState, timeMs: number): void {
  // A pending skip is applied from the log, also by the release that restored the store.
  const isFixed = state.isSkipPending && !hasRule(state.clusterVersion, 'clock-fallback');
  state.revision = skipFrom(state.revision, timeMs, isFixed);
  if (state.clusterVersion >= DATA_VERSIONS.v2)
    restartHistory(state, skipFrom(state.v2.index, timeMs, isFixed), timeMs);
  savePendingSkip(state, false);
}

function skipFrom(current: number, timeMs: number, isFixed: boolean): number {
  const byClock = (Math.floor(timeMs) - EPOCH_MS) * REVISIONS_PER_MS;
  if (byClock > current && byClock <= CLOCK_REVISION_MAX) return byClock;
  const least = current + FALLBACK_COUNT;
  if (isFixed) return least;
  return byClock + Math.ceil((least - byClock) / FALLBACK_COUNT) * FALLBACK_COUNT;
}
