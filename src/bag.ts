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
export type Bagged = {
  /** The item's index in its bag, or NOWHERE. Only the bag may modify it. */
  place: number;
};

/** The `place` of an item that is not in a bag. */
export const NOWHERE = -1;

/** An unordered collection with constant-time add and delete. */
export class Bag<T extends Bagged> {
  readonly #things: T[] = [];

  get size(): number {
    return this.#things.length;
  }

  add(thing: T): void {
    assert(thing.place === NOWHERE, 'a thing is in one bag at a time', thing.place);
    thing.place = this.#things.length;
    this.#things.push(thing);
  }

  /** Removes an item. Returns true if it was in the bag. */
  delete(thing: T): boolean {
    const { place } = thing;
    if (this.#things[place] !== thing) return false;
    thing.place = NOWHERE;
    const last = this.#things.pop()!;
    if (last === thing) return true;
    this.#things[place] = last;
    last.place = place;
    return true;
  }

  /** Returns a copy of the items, so the bag may change while the caller iterates. */
  all(): T[] {
    return [...this.#things];
  }
}
