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

import { crc32 } from 'node:zlib';
import { StoreDamage, type Table } from '../../../include/kvstore.ts';
import { hashKey } from '../map/slabs.ts';

/** Size of a record checksum. */
export const SEAL_BYTES = 4;

/** Spreads the small table numbers over all 32 bits. */
const TABLE_FACTOR = 0x9e37_79b1;

/** Returns the 32-bit checksum of a record. */
export function sealOf(table: Table, key: Uint8Array, value: Uint8Array): number {
  const seed = hashKey(key) ^ Math.imul(table + 1, TABLE_FACTOR);
  return crc32(value, seed >>> 0);
}

/** Tracks the corruption found in one map's file. */
export class Findings {
  readonly #path: string;
  #first: StoreDamage | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** The first corruption found; undefined if there is none. */
  get first(): StoreDamage | undefined {
    return this.#first;
  }

  /** Verifies a record's checksum. @throws StoreDamage */
  check(table: Table, key: Uint8Array, value: Uint8Array, seal: number): void {
    if (sealOf(table, key, value) !== seal) {
      throw this.damage(`a record of table ${table} is not as it was written`);
    }
  }

  /** Records corruption. @returns the error to throw */
  damage(what: string, cause?: unknown): StoreDamage {
    const damage = new StoreDamage(this.#path, what, { cause });
    this.#first ??= damage;
    return damage;
  }
}
