/**
 * A hash index from keys to the entries of an overlay table.
 *
 * Resizing one large hash table would stall the write that triggers it. The index therefore
 * consists of many small shards that double independently. The high bits of a hash select the
 * shard, and the low bits select the slot, with linear probing.
 */

import { NO_ENTRY } from './sorted-entries.ts';

/** Number of shards. With 250,000 entries, each shard holds about 1,000. */
export const SHARDS = 256;

/** The hash bits from this position up select the shard. */
const SHARD_SHIFT = 24;

/** Integers per slot: the key's hash, and its entry + 1 (0 marks a free slot). */
const INTS_PER_SLOT = 2;

/** Minimum number of slots in a non-empty shard; a power of two. */
const SLOTS_MIN = 16;

/** An empty shard: one slot, which is never filled. */
const EMPTY_SHARD = new Int32Array(INTS_PER_SLOT);

/** The index of one table. */
export class EntryIndex {
  readonly #hasKey: (entry: number, key: Buffer) => boolean;
  readonly #shards: Int32Array[] = Array.from({ length: SHARDS }, () => EMPTY_SHARD);
  readonly #counts = new Int32Array(SHARDS);
  /** The number of entries. */
  count = 0;

  /** @param hasKey whether an entry has this key */
  constructor(hasKey: (entry: number, key: Buffer) => boolean) {
    this.#hasKey = hasKey;
  }

  /** Returns the entry of a key, given its hash, or NO_ENTRY. */
  find(key: Buffer, hash: number): number {
    const slots = this.#shards[hash >>> SHARD_SHIFT]!;
    const mask = slots.length - INTS_PER_SLOT;
    for (let slot = (hash << 1) & mask; ; slot = (slot + INTS_PER_SLOT) & mask) {
      const entry = slots[slot + 1]! - 1;
      if (entry === NO_ENTRY) return NO_ENTRY;
      if (slots[slot] === hash && this.#hasKey(entry, key)) return entry;
    }
  }

  /** Adds an entry whose key is not in the index yet. */
  add(entry: number, hash: number): void {
    const shard = hash >>> SHARD_SHIFT;
    this.#counts[shard]! += 1;
    this.count += 1;
    let slots = this.#shards[shard]!;
    // Keep the load factor at or below one half.
    if (this.#counts[shard]! * 2 * INTS_PER_SLOT > slots.length) {
      slots = doubled(slots);
      this.#shards[shard] = slots;
    }
    insertEntry(slots, entry, hash);
  }

  /** Removes all entries, and keeps the memory for reuse. */
  clear(): void {
    if (this.count === 0) return;
    this.count = 0;
    for (let shard = 0; shard < SHARDS; shard += 1) {
      if (this.#counts[shard] !== 0) this.#shards[shard]!.fill(0);
    }
    this.#counts.fill(0);
  }
}

function doubled(slots: Int32Array): Int32Array {
  const larger = new Int32Array(Math.max(SLOTS_MIN * INTS_PER_SLOT, 2 * slots.length));
  for (let from = 0; from < slots.length; from += INTS_PER_SLOT) {
    const entry = slots[from + 1]! - 1;
    if (entry !== NO_ENTRY) insertEntry(larger, entry, slots[from]!);
  }
  return larger;
}

function insertEntry(slots: Int32Array, entry: number, hash: number): void {
  const mask = slots.length - INTS_PER_SLOT;
  let slot = (hash << 1) & mask;
  while (slots[slot + 1] !== 0) slot = (slot + INTS_PER_SLOT) & mask;
  slots[slot] = hash;
  slots[slot + 1] = entry + 1;
}
