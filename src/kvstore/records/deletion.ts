/**
 * The state of deletions in progress, and its encoding within the store's state record:
 *
 *   count u32, each: revision u64 | compact revision + 1 u64 | lease i64 | session u64
 *   | sequence u64 | keys deleted u32 | flags u8: 1 has an end, 2 returns pairs, 4 has a long key,
 *     8 belongs to a transaction, 16 shares its revision
 *   | first key | end | next key, each as length u16 and bytes; lengths are u32 with flag 4
 */

import type { KeyValue } from '../../../include/kvstore.ts';
import { areCounters, readCounter, readLease, writeCounter, writeLease } from './key.ts';

/** One deletion in progress. */
export type Deletion = {
  /** The revision that the deletion creates. */
  readonly main: number;
  /** The start of the key range, inclusive. */
  readonly from: Buffer;
  /** The end of the key range, exclusive; undefined if unbounded. */
  readonly to: Buffer | undefined;
  /** Restricts the deletion to the keys attached to this ended lease; 0n for all keys. */
  readonly lease: bigint;
  /**
   * The compact revision when the entry was applied. Steps use it so that all members write the
   * same records, however far each has progressed.
   */
  readonly compactRevision: number;
  /** Whether the response includes the deleted pairs. */
  readonly hasPrevKvs: boolean;
  /** Whether a transaction started it. The response is then known in advance. */
  readonly isOfTxn: boolean;
  /** Whether a transaction made other changes in the same revision. */
  readonly sharesRevision: boolean;
  /** The session and sequence number of the request; 0 for none. */
  session: number;
  sequence: number;
  /** Where the next step starts. */
  next: Buffer;
  /** The sub revision of the next key. Outside a transaction, also the number of keys deleted. */
  sub: number;
  /** The deleted pairs. Not persisted: undefined after a restart, or if there are too many. */
  prevKvs: KeyValue[] | undefined;
  prevBytes: number;
};

const COUNT_BYTES = 4;
const FIXED_BYTES = 5 * 8 + 4 + 1;
const COUNTER_OFFSETS = [0, 8, 24, 32];
const FLAGS_OFFSET = 44;
const KEY_COUNT = 3;

const HAS_END = 1;
const HAS_PREV_KVS = 2;
/** The length of a key does not fit in 16 bits. */
const HAS_LONG_KEY = 4;
const IS_OF_TXN = 8;
const SHARES_REVISION = 16;

const NO_BYTES: Buffer = Buffer.alloc(0);

/** Encodes all deletions in progress. */
export function encodeDeletions(deletions: readonly Deletion[]): Buffer {
  const count = Buffer.alloc(COUNT_BYTES);
  count.writeUInt32BE(deletions.length);
  return Buffer.concat([count, ...deletions.flatMap(encodeDeletion)]);
}

function encodeDeletion(deletion: Deletion): Buffer[] {
  const { main, from, to, lease, compactRevision, hasPrevKvs, session, sequence } = deletion;
  const fixed = Buffer.alloc(FIXED_BYTES);
  const view = new DataView(fixed.buffer, fixed.byteOffset, fixed.byteLength);
  writeCounter(view, 0, main);
  writeCounter(view, 8, compactRevision + 1);
  writeLease(view, 16, lease);
  writeCounter(view, 24, session);
  writeCounter(view, 32, sequence);
  view.setUint32(40, deletion.sub);
  const keys = [from, to ?? NO_BYTES, deletion.next];
  const longKey = keys.some(({ length }) => length > 0xffff) ? HAS_LONG_KEY : 0;
  const flags = (to === undefined ? 0 : HAS_END) | (hasPrevKvs ? HAS_PREV_KVS : 0) | longKey;
  const txnFlags =
    (deletion.isOfTxn ? IS_OF_TXN : 0) | (deletion.sharesRevision ? SHARES_REVISION : 0);
  view.setUint8(FLAGS_OFFSET, flags | txnFlags);
  const encodeKey = (key: Buffer): Buffer[] => {
    const length = Buffer.alloc(lengthBytes(flags));
    length.writeUIntBE(key.length, 0, length.length);
    return [length, key];
  };
  return [fixed, ...keys.flatMap(encodeKey)];
}

/** Returns the size in bytes of each key length field. */
function lengthBytes(flags: number): number {
  return (flags & HAS_LONG_KEY) === 0 ? 2 : 4;
}

/**
 * Decodes all deletions in progress. Their keys are views of `bytes`.
 *
 * @returns undefined if the bytes are malformed
 */
export function decodeDeletions(bytes: Buffer): Deletion[] | undefined {
  if (bytes.length < COUNT_BYTES) return undefined;
  const deletions: Deletion[] = [];
  let offset = COUNT_BYTES;
  for (let count = bytes.readUInt32BE(0); count > 0; count -= 1) {
    const fixed = bytes.subarray(offset, offset + FIXED_BYTES);
    if (fixed.length < FIXED_BYTES) return undefined;
    if (!areCounters(fixed, COUNTER_OFFSETS)) return undefined;
    offset += FIXED_BYTES;
    const keys: Buffer[] = [];
    const keyLengthBytes = lengthBytes(fixed.readUInt8(FLAGS_OFFSET));
    for (let slot = 0; slot < KEY_COUNT; slot += 1) {
      const start = offset + keyLengthBytes;
      if (start > bytes.length) return undefined;
      offset = start + bytes.readUIntBE(offset, keyLengthBytes);
      if (offset > bytes.length) return undefined;
      keys.push(bytes.subarray(start, offset));
    }
    deletions.push(decodeDeletion(fixed, keys));
  }
  return offset === bytes.length ? deletions : undefined;
}

function decodeDeletion(fixed: Buffer, keys: readonly Buffer[]): Deletion {
  const [from = NO_BYTES, to = NO_BYTES, next = NO_BYTES] = keys;
  const flags = fixed.readUInt8(FLAGS_OFFSET);
  return {
    main: readCounter(fixed, 0),
    from,
    to: (flags & HAS_END) === 0 ? undefined : to,
    lease: readLease(fixed, 16),
    compactRevision: readCounter(fixed, 8) - 1,
    hasPrevKvs: (flags & HAS_PREV_KVS) !== 0,
    isOfTxn: (flags & IS_OF_TXN) !== 0,
    sharesRevision: (flags & SHARES_REVISION) !== 0,
    session: readCounter(fixed, 24),
    sequence: readCounter(fixed, 32),
    next,
    sub: fixed.readUInt32BE(40),
    prevKvs: undefined,
    prevBytes: 0,
  };
}
