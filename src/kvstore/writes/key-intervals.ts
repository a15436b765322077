/**
 * A set of keys, stored as sorted intervals that neither overlap nor touch:
 *
 *   from  [ b     m     x ]
 *   to    [ d     q     z ]      b <= key < d, ...
 *
 * Keys are latin-1 strings, which sort like their bytes. Adding an interval shifts the later ones,
 * so this suits thousands of intervals, not millions. duplicate-keys.ts uses it for the ranges that
 * a transaction deletes.
 */

/** A set of key intervals. */
export class KeyIntervals {
  readonly #from: string[] = [];
  readonly #to: string[] = [];

  /** Adds the interval from <= key < to. Does nothing if it is empty. */
  add(from: string, to: string): void {
    if (to <= from) return;
    // Merge the intervals that overlap or touch the new one.
    const first = lowerBound(this.#to, from);
    const end = upperBound(this.#from, to);
    const isDisjoint = first === end;
    const mergedFrom = isDisjoint || from < this.#from[first]! ? from : this.#from[first]!;
    const mergedTo = isDisjoint || to > this.#to[end - 1]! ? to : this.#to[end - 1]!;
    this.#from.splice(first, end - first, mergedFrom);
    this.#to.splice(first, end - first, mergedTo);
  }

  /** Adds all intervals of another set. */
  addAll(others: KeyIntervals): void {
    for (let slot = 0; slot < others.#from.length; slot += 1) {
      this.add(others.#from[slot]!, others.#to[slot]!);
    }
  }

  /** Returns whether the set contains a key. */
  has(key: string): boolean {
    const slot = upperBound(this.#from, key) - 1;
    return slot >= 0 && key < this.#to[slot]!;
  }
}

/** Returns the first slot whose bound is not less than `key`. */
function lowerBound(bounds: readonly string[], key: string): number {
  let low = 0;
  let high = bounds.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (bounds[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the first slot whose bound is greater than `key`. */
function upperBound(bounds: readonly string[], key: string): number {
  let low = 0;
  let high = bounds.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (bounds[middle]! <= key) low = middle + 1;
    else high = middle;
  }
  return low;
}
