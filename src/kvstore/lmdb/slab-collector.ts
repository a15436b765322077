/**
 * Decides when the writer thread collects its garbage. The slabs of past flushes stay allocated
 * until it does, and V8 sees no reason to, because it does not count shared memory.
 *
 * Under a steady load the same slabs come again, so a collection would free nothing. It would only
 * discard the thread's compiled code.
 */

import type { Clock } from '../../base/clock.ts';
import type { SharedRecords } from '../map/slabs.ts';

/** Flushes that add up to this many bytes are followed by a collection, after COLLECTION_MS. */
export const COLLECTION_BYTES_MIN: number = 8 * 1024 * 1024;
export const COLLECTION_MS = 5_000;

/** Returns a function to call with the records of each flush. */
export function createSlabCollector(
  clock: Pick<Clock, 'after'>,
  collect: () => void,
): (records: Pick<SharedRecords, 'sizeBytes' | 'dropCount'>) => void {
  let isDue = false;
  let recentBytes = 0;
  let dropCount: number | undefined;
  let hasDropped = false;
  const collectLater = (): void => {
    isDue = true;
    recentBytes = 0;
    clock.after(COLLECTION_MS, () => {
      if (recentBytes >= COLLECTION_BYTES_MIN && !hasDropped) return collectLater();
      isDue = false;
      hasDropped = false;
      recentBytes = 0;
      collect();
    });
  };
  return (records) => {
    hasDropped ||= records.dropCount !== dropCount;
    dropCount = records.dropCount;
    recentBytes += records.sizeBytes;
    if (!isDue && recentBytes >= COLLECTION_BYTES_MIN) collectLater();
  };
}
