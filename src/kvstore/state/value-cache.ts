/**
 * Caches the values that range reads fetched recently. Clients repeat the same list while most of
 * its keys stay unchanged, and reading a value from LMDB costs a lookup, a copy and a checksum.
 *
 * Revisions are immutable, so the cache is valid until the store is replaced. It may still hold a
 * compacted revision, but no key points to that.
 *
 * A value is cached when it is read for the second time, so reads that are never repeated use no
 * memory. A bitmap records the first reads; a collision only caches a value early.
 *
 * Limit: RECENT_BYTES_MAX, split into two generations. Values that are read enter the new one. When
 * that is full it becomes the old one, and the previous old generation is dropped. A full cache
 * does so only rarely, because a list that exceeds it would otherwise copy every value in vain.
 */

import { RECENT_BYTES_MAX, TXN_OPS_MAX } from '../../../include/kvstore.ts';

/** Size of the slabs that values are copied into. Only the cache references these slabs. */
const SLAB_BYTES = 64 * 1024;

/** Larger values are not cached: copying dominates their cost, with or without the cache. */
const VALUE_BYTES_MAX = SLAB_BYTES / 4;

/** Memory overhead per cached value. */
const ENTRY_BYTES = 150;

/** Bytes that a full cache rejects before it drops its old generation. */
const REJECTED_BYTES_MAX = 4 * RECENT_BYTES_MAX;

/** Bits in the bitmap of first reads. */
const SEEN_BITS = 2 ** 20;

/** First reads after which the bitmap is cleared. A longer list would not fit into the cache. */
const SEEN_MAX = SEEN_BITS / 8;

/** Returns a number that identifies one change of a revision, or undefined if it has none. */
export function cacheIdOf(main: number, sub: number): number | undefined {
  if (sub === 0) return main;
  const id = main * TXN_OPS_MAX + sub;
  return sub < TXN_OPS_MAX && Number.isSafeInteger(id) ? -id : undefined;
}

/** A cache of values by `cacheIdOf`. */
export class ValueCache {
  #new: Map<number, Buffer> = new Map();
  #old: Map<number, Buffer> = new Map();
  #newBytes = 0;
  #oldBytes = 0;
  #rejectedBytes = 0;
  #slab: Buffer = Buffer.alloc(0);
  #usedBytes = 0;
  readonly #seen = new Uint8Array(SEEN_BITS / 8);
  #seenCount = 0;

  /** Bytes in both generations. */
  get sizeBytes(): number {
    return this.#newBytes + this.#oldBytes;
  }

  /** Returns the cached value of a revision, or undefined. */
  get(id: number): Buffer | undefined {
    const value = this.#new.get(id);
    if (value !== undefined) return value;
    const older = this.#old.get(id);
    if (older !== undefined) this.add(id, older);
    return older;
  }

  /** Caches a copy of a value that was missing, if it has been offered before. */
  offer(id: number, value: Buffer): void {
    const bit = id & (SEEN_BITS - 1);
    const mask = 1 << (bit & 7);
    if ((this.#seen[bit >>> 3]! & mask) !== 0) {
      this.add(id, value);
      return;
    }
    this.#seen[bit >>> 3]! |= mask;
    this.#seenCount = (this.#seenCount + 1) % SEEN_MAX;
    if (this.#seenCount === 0) this.#seen.fill(0);
  }

  /** Caches a copy of a value. */
  add(id: number, value: Buffer): void {
    const { length } = value;
    if (length > VALUE_BYTES_MAX || !this.#makeRoom(length + ENTRY_BYTES)) return;
    if (this.#usedBytes + length > this.#slab.length) {
      this.#slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
      this.#usedBytes = 0;
    }
    const copy = this.#slab.subarray(this.#usedBytes, this.#usedBytes + length);
    copy.set(value);
    this.#usedBytes += length;
    this.#new.set(id, copy);
    this.#newBytes += length + ENTRY_BYTES;
  }

  /** Returns whether the new generation can take a value, and begins the next one if it is time. */
  #makeRoom(sizeBytes: number): boolean {
    if (this.#newBytes < RECENT_BYTES_MAX / 2) return true;
    this.#rejectedBytes += sizeBytes;
    if (this.#oldBytes > 0 && this.#rejectedBytes < REJECTED_BYTES_MAX) return false;
    this.#old = this.#new;
    this.#oldBytes = this.#newBytes;
    this.#new = new Map();
    this.#newBytes = 0;
    this.#rejectedBytes = 0;
    return true;
  }
}
