/**
 * The key record, stored in Keys and Tombstones. It points to the key's newest revision, and to the
 * older revisions that are needed to link the next one.
 *
 *   offset  bytes  field
 *   0       4      index: how many revisions the key's chain has, the newest included
 *   4       8      create revision; 0 for a deletion
 *   12      8      version; 0 for a deletion
 *   20      8      lease
 *   28      12 n   the chain's landmarks, oldest first: revision keys (main u64, sub u32)
 *
 * The revisions of a key form a chain, numbered from 1. Each points to its predecessor (prev) and
 * to a landmark (jump): revision i jumps to i with its lowest set bit cleared, as in a Fenwick
 * tree. Any older revision can therefore be found in O(log² n) steps.
 *
 *   1 <- 2 <- 3 <- 4 <- 5 <- 6 <- 7       prev
 *        2 <- 3    4 <- 5                 jump
 *                  4 <------- 6 <- 7
 *
 * Linking revision i + 1 requires i and the revisions reached by following jumps from it, one per
 * set bit of i. These are the landmarks; the last one is the newest revision itself.
 *
 * Invariant: a record has as many landmarks as its index has bits set, each newer than the last.
 */

import { assert } from '../../base/assert.ts';
import type { Arena } from '../map/arena.ts';

/** Bytes of a revision key. */
export const REVISION_KEY_BYTES = 12;

const INDEX_OFFSET = 0;
const CREATE_OFFSET = 4;
const VERSION_OFFSET = 12;
const LEASE_OFFSET = 20;
const LANDMARKS_OFFSET = 28;

/**
 * The highest chain index that can be extended. Chains restart after a compaction, so reaching it
 * takes four billion puts of one key between two compactions.
 */
const INDEX_MAX = 0xffff_fffe;

/** The upper half of the largest counter, Number.MAX_SAFE_INTEGER. */
const COUNTER_HIGH_MAX = 0x1f_ffff;

/** Reads a counter of 8 bytes, at most Number.MAX_SAFE_INTEGER. */
export function readCounter(bytes: Buffer, offset: number): number {
  return bytes.readUInt32BE(offset) * 0x1_0000_0000 + bytes.readUInt32BE(offset + 4);
}

/** Writes a counter of 8 bytes. */
export function writeCounter(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, value / 0x1_0000_0000);
  view.setUint32(offset + 4, value >>> 0);
}

/** Returns whether the 8 bytes at `offset` are at most Number.MAX_SAFE_INTEGER. */
export function isCounter(bytes: Buffer, offset: number): boolean {
  return bytes.readUInt32BE(offset) <= COUNTER_HIGH_MAX;
}

/** Returns whether there is a valid counter at each of the offsets. */
export function areCounters(bytes: Buffer, offsets: readonly number[]): boolean {
  return offsets.every((offset) => isCounter(bytes, offset));
}

/** Reads a lease ID: 64 bits, signed as in etcd. */
export function readLease(bytes: Buffer, offset: number): bigint {
  // Most keys have no lease, and creating a bigint is slow.
  if (bytes.readUInt32BE(offset) === 0 && bytes.readUInt32BE(offset + 4) === 0) return 0n;
  return bytes.readBigInt64BE(offset);
}

/** Writes a lease ID. */
export function writeLease(view: DataView, offset: number, lease: bigint): void {
  if (lease === 0n) writeCounter(view, offset, 0);
  else view.setBigInt64(offset, lease);
}

/** Encodes a revision key: main u64, sub u32. */
export function encodeRevisionKey(main: number, sub: number): Buffer {
  const key = Buffer.allocUnsafe(REVISION_KEY_BYTES);
  key.writeUInt32BE(Math.floor(main / 0x1_0000_0000), 0);
  key.writeUInt32BE(main >>> 0, 4);
  key.writeUInt32BE(sub, 8);
  return key;
}

/** Returns whether the bytes are a well-formed revision key. */
export function isRevisionKey(key: Buffer): boolean {
  return key.length === REVISION_KEY_BYTES && isCounter(key, 0);
}

/** Returns whether the bytes are a well-formed key record. */
export function isKeyRecord(record: Buffer): boolean {
  if (record.length < LANDMARKS_OFFSET + REVISION_KEY_BYTES) return false;
  const landmarkBytes = countBits(chainIndexOf(record)) * REVISION_KEY_BYTES;
  if (record.length !== LANDMARKS_OFFSET + landmarkBytes) return false;
  return areLandmarks(record) && areCounters(record, [CREATE_OFFSET, VERSION_OFFSET]);
}

function areLandmarks(record: Buffer): boolean {
  for (let offset = LANDMARKS_OFFSET; offset < record.length; offset += REVISION_KEY_BYTES) {
    if (!isCounter(record, offset)) return false;
    if (offset > LANDMARKS_OFFSET && !isAfterLast(record, offset)) return false;
  }
  return true;
}

/** Returns whether the landmark at an offset is newer than the one before it. */
function isAfterLast(record: Buffer, offset: number): boolean {
  const last = offset - REVISION_KEY_BYTES;
  return record.compare(record, last, offset, offset, offset + REVISION_KEY_BYTES) > 0;
}

/** Returns the revision key of the newest revision, as a view of the record. */
export function headKey(record: Buffer): Buffer {
  return record.subarray(record.length - REVISION_KEY_BYTES);
}

/** Returns the main revision of the key's newest change. */
export function headMain(record: Buffer): number {
  return readCounter(record, record.length - REVISION_KEY_BYTES);
}

/** Returns the sub revision of the key's newest change. */
export function headSub(record: Buffer): number {
  return record.readUInt32BE(record.length - 4);
}

/** Returns the offset of the oldest landmark above a revision. The newest must be above it. */
export function landmarkAbove(record: Buffer, revision: number): number {
  let offset = LANDMARKS_OFFSET;
  while (readCounter(record, offset) <= revision) offset += REVISION_KEY_BYTES;
  return offset;
}

/** Returns whether the key's newest change is older than (main, sub). */
export function isHeadBefore(record: Buffer, main: number, sub: number): boolean {
  const head = headMain(record);
  return head < main || (head === main && headSub(record) < sub);
}

/** Returns the revision that created the key. */
export function createRevisionOf(record: Buffer): number {
  return readCounter(record, CREATE_OFFSET);
}

/** Returns the key's version: the number of puts since it was created. */
export function versionOf(record: Buffer): number {
  return readCounter(record, VERSION_OFFSET);
}

/** Returns the ID of the lease that the key is attached to; 0n for none. */
export function leaseOf(record: Buffer): bigint {
  return readLease(record, LEASE_OFFSET);
}

/** Returns the number of revisions in the key's chain. */
export function chainIndexOf(record: Buffer): number {
  return record.readUInt32BE(INDEX_OFFSET);
}

/** The revision of a change, and the key's metadata after it. */
export type KeyChange = {
  readonly main: number;
  readonly sub: number;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
};

/**
 * Finds the jump target for the next revision of a chain.
 * @param chain the key's record; undefined if this is the key's first revision
 * @param restartsChain whether the chain restarts, because all but its newest revision are
 *   compacted
 * @returns the offset of a revision key within `chain`; -1 for none
 */
export function jumpOffset(chain: Buffer | undefined, restartsChain: boolean): number {
  const kept = keptLandmarks(chain, restartsChain);
  return kept === 0 ? -1 : LANDMARKS_OFFSET + (kept - 1) * REVISION_KEY_BYTES;
}

/** Encodes a key's record after a change. See jumpOffset for `chain` and `restartsChain`. */
export function encodeKeyRecord(
  arena: Arena,
  chain: Buffer | undefined,
  restartsChain: boolean,
  change: KeyChange,
): Buffer {
  const kept = keptLandmarks(chain, restartsChain);
  const keptBytes = kept * REVISION_KEY_BYTES;
  const offset = arena.reserve(LANDMARKS_OFFSET + keptBytes + REVISION_KEY_BYTES);
  const { bytes, view } = arena;
  view.setUint32(offset + INDEX_OFFSET, nextIndex(chain, restartsChain));
  writeCounter(view, offset + CREATE_OFFSET, change.createRevision);
  writeCounter(view, offset + VERSION_OFFSET, change.version);
  writeLease(view, offset + LEASE_OFFSET, change.lease);
  const landmarks = offset + LANDMARKS_OFFSET;
  if (kept > 0) chain?.copy(bytes, landmarks, LANDMARKS_OFFSET, LANDMARKS_OFFSET + keptBytes);
  writeCounter(view, landmarks + keptBytes, change.main);
  view.setUint32(landmarks + keptBytes + 8, change.sub);
  return arena.piece();
}

function nextIndex(chain: Buffer | undefined, restartsChain: boolean): number {
  if (chain === undefined) return 1;
  if (restartsChain) return 2;
  const index = chainIndexOf(chain);
  assert(index <= INDEX_MAX, 'the position in a revision chain fits its index field', index);
  return index + 1;
}

/** Returns how many landmarks the next revision keeps: all but those of the bits it clears. */
function keptLandmarks(chain: Buffer | undefined, restartsChain: boolean): number {
  if (chain === undefined || restartsChain) return 0;
  return countBits(nextIndex(chain, false)) - 1;
}

function countBits(word: number): number {
  let bits = word - ((word >>> 1) & 0x5555_5555);
  bits = (bits & 0x3333_3333) + ((bits >>> 2) & 0x3333_3333);
  return Math.imul((bits + (bits >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}
