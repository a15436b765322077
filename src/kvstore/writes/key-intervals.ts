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

import { countBefore } from '../../base/bisect.ts';

const isLess = (bound: string, key: string): boolean => bound < key;
const isAtMost = (bound: string, key: string): boolean => bound <= key;

/** A set of key intervals. */
export class KeyIntervals {
  readonly #from: string[] = [];
  readonly #to: string[] = [];

  /** Adds the interval from <= key < to. Does nothing if it is empty. */
  add(from: string, to: string): void {
    if (to <= from) return;
    // Merge the intervals that overlap or touch the new one.
    const first = countBefore(this.#to, from, isLess);
    const end = countBefore(this.#from, to, isAtMost);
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
    const slot = countBefore(this.#from, key, isAtMost) - 1;
    return slot >= 0 && key < this.#to[slot]!;
  }
}
