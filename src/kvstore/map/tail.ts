/**
 * The entries of an overlay table that were written in ascending key order (overlay.ts).
 *
 * Each entry has a *rank*: the first eight bytes of its key as a rounded number. A greater key
 * never has a lower rank, so a search reads keys only where the ranks are equal.
 */

import type { ScanBounds } from '../../../include/kvstore.ts';
import { type EntryOrder, readWord } from './sort-entries.ts';
import { NO_ENTRY } from './sorted-entries.ts';

/** Initial capacity, in entries. */
const ENTRIES_MIN = 128;

/** An append-only array of entries in key order. */
export class Tail {
  readonly #order: Pick<EntryOrder, 'compareKey'>;
  #entries = new Int32Array(0);
  #ranks = new Float64Array(0);
  /** The number of entries. */
  count = 0;

  constructor(order: Pick<EntryOrder, 'compareKey'>) {
    this.#order = order;
  }

  /** Appends an entry whose key is greater than all others. The key is borrowed. */
  push(entry: number, key: Buffer): void {
    if (this.count === this.#entries.length) this.#grow();
    this.#entries[this.count] = entry;
    this.#ranks[this.count] = rankOf(key);
    this.count += 1;
  }

  /** Returns the entry of a key, or NO_ENTRY. */
  find(key: Buffer): number {
    if (this.count === 0) return NO_ENTRY;
    const rank = rankOf(key);
    if (this.#compare(0, key, rank) > 0) return NO_ENTRY;
    const slot = this.#slotOf(key, rank);
    const isFound = slot < this.count && this.#compare(slot, key, rank) === 0;
    return isFound ? this.#entries[slot]! : NO_ENTRY;
  }

  /** Returns an iterator over the entries within bounds. It is valid until the next change. */
  walk({ from, to, reverse }: ScanBounds): TailWalk {
    const end = to === undefined ? this.count : this.#slotOf(to, rankOf(to));
    return new TailWalk(this.#entries, this.#slotOf(from, rankOf(from)), end, reverse);
  }

  /** Removes all entries, and keeps the memory for reuse. */
  clear(): void {
    this.count = 0;
  }

  /** Returns the slot of the first entry whose key is not less than `key`. */
  #slotOf(key: Buffer, rank: number): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(middle, key, rank) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Negative if the key in the slot comes first. */
  #compare(slot: number, key: Buffer, rank: number): number {
    return this.#ranks[slot]! - rank || this.#order.compareKey(this.#entries[slot]!, key);
  }

  #grow(): void {
    const length = Math.max(ENTRIES_MIN, 2 * this.count);
    const [entries, ranks] = [new Int32Array(length), new Float64Array(length)];
    entries.set(this.#entries);
    ranks.set(this.#ranks);
    this.#entries = entries;
    this.#ranks = ranks;
  }
}

function rankOf(key: Buffer): number {
  return readWord(key, 0, key.length) * 0x1_0000_0000 + readWord(key, 4, key.length - 4);
}

/** Iterates over a part of a tail in either direction. */
export class TailWalk {
  /** The current entry; NO_ENTRY once the walk has ended. */
  entry: number = NO_ENTRY;
  readonly #entries: Int32Array;
  readonly #isReverse: boolean;
  #start: number;
  #end: number;

  /** Covers the slots from `start` up to, but excluding, `end`. */
  constructor(entries: Int32Array, start: number, end: number, isReverse: boolean) {
    this.#entries = entries;
    this.#start = start;
    this.#end = end;
    this.#isReverse = isReverse;
    this.advance();
  }

  advance(): void {
    if (this.#start >= this.#end) this.entry = NO_ENTRY;
    else this.entry = this.#entries[this.#isReverse ? --this.#end : this.#start++]!;
  }
}
