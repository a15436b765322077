/** Counts the oversized data that a logged downgrade to 0.1 checks for (records/oversized.ts). */

import { OLD_KEY_BYTES_MAX, REQUEST_BYTES_MAX } from '../../../include/kvstore.ts';
import { newestRevision } from '../reads/candidate.ts';
import { storedValue } from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';

/**
 * Updates the counters for a change to a key. It reads the previous value only if the new pair or
 * some stored pair is oversized.
 *
 * @param known the key's previous record; undefined for none
 * @param value undefined for a deletion
 */
export function countOversized(
  state: StoreState,
  main: number,
  key: Buffer,
  known: Buffer | undefined,
  value: Buffer | undefined,
): void {
  const { oversized } = state;
  const isLarge = value !== undefined && key.length + value.length > REQUEST_BYTES_MAX;
  if (key.length > OLD_KEY_BYTES_MAX) {
    oversized.longCount += Number(value !== undefined) - Number(known !== undefined);
  } else {
    if (!isLarge && oversized.largeCount === 0) return;
    const wasLarge = known !== undefined && isLargeNow(state, key, known);
    if (!isLarge && !wasLarge) return;
    oversized.largeCount += Number(isLarge) - Number(wasLarge);
  }
  // A deletion step may run after writes with newer revisions.
  oversized.newestMain = Math.max(oversized.newestMain, main);
}

function isLargeNow(state: StoreState, key: Buffer, known: Buffer): boolean {
  return key.length + storedValue(newestRevision(state, known)).length > REQUEST_BYTES_MAX;
}

/**
 * Returns whether oversized data exists now or at any readable revision. Compacted data counts as
 * gone even if it is not swept yet, because the sweep's progress differs between members.
 */
export function hasOversized({ oversized, compactRevision }: StoreState): boolean {
  const { longCount, largeCount, newestMain } = oversized;
  return longCount > 0 || largeCount > 0 || (newestMain > 0 && newestMain >= compactRevision);
}
