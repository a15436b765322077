/** Binary search. */

/**
 * Returns how many items come before a target, which is also the slot of the first that does not.
 * @param isBefore gets the target as an argument, so that a hot path needs no closure
 */
export function countBefore<Item, Target>(
  sorted: readonly Item[],
  target: Target,
  isBefore: (item: Item, target: Target) => boolean,
): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(sorted[middle]!, target)) low = middle + 1;
    else high = middle;
  }
  return low;
}
