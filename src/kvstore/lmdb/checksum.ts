/**
 * Record checksums ("seals"). A checksum covers the record's table, key and value. It is stored
 * before the value and verified on every read of the value. It detects changed bytes, and also a
 * record that is found under the wrong key or in the wrong table.
 *
 *   on disk   checksum u32 | value
 *
 * It detects every single-byte change to the key or the value, and every change within 32
 * consecutive bits of the value. It misses one in 2^32 other changes.
 *
 * The first corruption found in a file is remembered, whichever operation found it.
 */

import { StoreCorruption, type Table } from '../../../include/kvstore.ts';
import { crc32 } from '../../base/crc32.ts';
import { hashKey } from '../map/slabs.ts';

/** Size of a record checksum. */
export const CHECKSUM_BYTES = 4;

/** Spreads the small table numbers over all 32 bits. */
const TABLE_FACTOR = 0x9e37_79b1;

/** Returns the 32-bit checksum of a record. */
export function checksumOf(table: Table, key: Uint8Array, value: Uint8Array): number {
  return crc32(value, hashKey(key) ^ Math.imul(table + 1, TABLE_FACTOR));
}

/** Tracks the corruption found in one map's file. */
export class CorruptionTracker {
  readonly #path: string;
  #first: StoreCorruption | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** The first corruption found; undefined if there is none. */
  get first(): StoreCorruption | undefined {
    return this.#first;
  }

  /** Verifies a record's checksum. @throws StoreCorruption */
  check(table: Table, key: Uint8Array, value: Uint8Array, checksum: number): void {
    if (checksumOf(table, key, value) !== checksum) {
      throw this.corruption(`checksum mismatch in a record of table ${table}`);
    }
  }

  /** Records corruption. @returns the error to throw */
  corruption(what: string, cause?: unknown): StoreCorruption {
    const corruption = new StoreCorruption(this.#path, what, { cause });
    this.#first ??= corruption;
    return corruption;
  }
}
