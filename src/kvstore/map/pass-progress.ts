/** Converts the number of pairs that a pass has read into bytes of the store. */

import type { PassProgress, TableSize } from '../../../include/kvstore.ts';

/** Returns the progress of a pass that reads these tables in order. */
export function progressOf(sizes: readonly TableSize[], readCount: number): PassProgress {
  let doneBytes = 0;
  let totalBytes = 0;
  let leftCount = readCount;
  for (const { pairCount, sizeBytes } of sizes) {
    const count = Math.min(leftCount, pairCount);
    if (count > 0) doneBytes += Math.round((sizeBytes * count) / pairCount);
    totalBytes += sizeBytes;
    leftCount -= count;
  }
  return { doneBytes, totalBytes };
}
