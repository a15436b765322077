/**
 * What a store remembers of deletions under way, and how the state's record keeps it:
 *
 *   count u32, each: revision u64 | compact revision + 1 u64 | lease i64 | session u64
 *   | sequence u64 | keys deleted u32 | flags u8: 1 has an end, 2 answers pairs, 4 has a long key,
 *     8 belongs to a transaction, 16 shares its revision (0.2 ignores these two)
 *   | first key | end | next key, each length u16 and bytes; where one is long, u32
 */

import type { KeyValue } from '../../../include/kvstore.ts';
import { areCounters, readCounter, readLease, writeCounter, writeLease } from './key.ts';

/** One deletion under way. */
export type Deletion = {
  /** The revision it makes. */
  readonly main: number;
  /** Its keys lie from here on... */
  readonly from: Buffer;
  /** ...to before here; undefined: to the last. */
  readonly to: Buffer | undefined;
  /** Of these the keys that hang on this lease, which ended; 0n: all of them. */
  readonly lease: bigint;
  /** What was compacted when it was applied: members are not equally far, and write the same. */
  readonly compactRevision: number;
  /** Whether it answers the pairs it removes. */
  readonly hasPrevKvs: boolean;
  /** Whether a transaction started it. The response is then known in advance. */
  readonly isOfTxn: boolean;
  /** Whether a transaction made other changes in the same revision. */
  readonly sharesRevision: boolean;
  /** The session that asked for it, and the number of its write; 0 for none. */
  session: number;
  sequence: number;
  /** Where the next step starts. */
  next: Buffer;
  /** The sub revision of the next key. Outside a transaction, also the number of keys deleted. */
  sub: number;
  /** The pairs removed; undefined when there are too many, or some before a restart. Not kept. */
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
/** A key is longer than 16 bits say. */
const HAS_LONG_KEY = 4;
const IS_OF_TXN = 8;
const SHARES_REVISION = 16;

const NO_BYTES: Buffer = Buffer.alloc(0);

/** Encodes all deletions under way. */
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

/** Bytes of the lengths of a deletion's keys. */
function lengthBytes(flags: number): number {
  return (flags & HAS_LONG_KEY) === 0 ? 2 : 4;
}

/**
 * Decodes all of them. Their keys are views of the bytes.
 *
 * @returns undefined when the bytes are something else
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
