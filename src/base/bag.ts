/**
 * An unordered collection for high-churn items, such as calls in flight or a request's reads.
 *
 * It replaces Set to reduce garbage collection. V8 periodically reallocates a Set's backing table,
 * and each old table points to its successor. Once one table is promoted to the old generation, all
 * later tables and their contents survive until the next major collection. With 100 calls in
 * flight, this accounts for most of the GC work in a gateway thread.
 */

import { assert } from './assert.ts';

/** An item that can be in one bag at a time. */
export type BagItem = {
  /** The item's index in its bag, or NOT_IN_BAG. Only the bag may modify it. */
  place: number;
};

/** The `place` of an item that is not in a bag. */
export const NOT_IN_BAG = -1;

/** An unordered collection with constant-time add and delete. */
export class Bag<T extends BagItem> {
  readonly #items: T[] = [];

  get size(): number {
    return this.#items.length;
  }

  add(item: T): void {
    assert(item.place === NOT_IN_BAG, 'an item is in at most one bag', item.place);
    item.place = this.#items.length;
    this.#items.push(item);
  }

  /** Removes an item. Returns true if it was in the bag. */
  delete(item: T): boolean {
    const { place } = item;
    if (this.#items[place] !== item) return false;
    item.place = NOT_IN_BAG;
    const last = this.#items.pop()!;
    if (last === item) return true;
    this.#items[place] = last;
    last.place = place;
    return true;
  }

  /** Returns a copy of the items, so the bag may change while the caller iterates. */
  all(): T[] {
    return [...this.#items];
  }
}
