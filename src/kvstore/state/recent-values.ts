/**
 * Values that lists have read lately. A list is asked for again and again while most
 * of what it names stays as it is, and a value takes ten times as long from LMDB as from here.
 *
 * A revision never changes: what is here is right as long as the store is the same. One that a
 * compaction removed may be here still; no key leads to it.
 *
 * Limit: RECENT_BYTES_MAX in two halves. What is read comes into the new one; when that is full it
 * becomes the old one, and what was in that and was not read since is forgotten.
 */

import { RECENT_BYTES_MAX } from '../../../include/kvstore.ts';

/** Bytes that values are copied into together: nothing else keeps that memory. */
const SLAB_BYTES = 64 * 1024;

/** Larger values are not kept: what they take is their copy, here as there. */
const VALUE_BYTES_MAX = SLAB_BYTES / 4;

/** What a value takes besides its bytes. */
const ENTRY_BYTES = 150;

/** Values by the main revision, each of the first key that it changed. */
export class RecentValues {
  #new: Map<number, Buffer> = new Map();
  #old: Map<number, Buffer> = new Map();
  #newBytes = 0;
  #slab: Buffer = Buffer.alloc(0);
  #usedBytes = 0;

  /** The value of a revision; undefined when it is not here. */
  get(main: number): Buffer | undefined {
    const value = this.#new.get(main);
    if (value !== undefined) return value;
    const older = this.#old.get(main);
    if (older !== undefined) this.add(main, older);
    return older;
  }

  /** Keeps a copy of a value. */
  add(main: number, value: Buffer): void {
    const { length } = value;
    if (length > VALUE_BYTES_MAX) return;
    if (this.#usedBytes + length > this.#slab.length) {
      this.#slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
      this.#usedBytes = 0;
    }
    const copy = this.#slab.subarray(this.#usedBytes, this.#usedBytes + length);
    copy.set(value);
    this.#usedBytes += length;
    this.#new.set(main, copy);
    this.#newBytes += length + ENTRY_BYTES;
    if (this.#newBytes < RECENT_BYTES_MAX / 2) return;
    this.#old = this.#new;
    this.#new = new Map();
    this.#newBytes = 0;
  }
}
