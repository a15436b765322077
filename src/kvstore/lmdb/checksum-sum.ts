/**
 * The sum of all record checksums of a file, modulo 2^32. A page that a disk returns with its
 * earlier contents has only intact records, and only this sum shows that they are the wrong ones.
 *
 * Each transaction stores the sum in the format tree, which snapshots and hashes do not include:
 *
 *   transaction u48 | is required u8 | sum u32 | CRC-32 of the preceding bytes u32
 *
 * Releases before 0.11 leave the record as it is, so it counts only in the transaction that it
 * names. Such a release writes no file at SUM_REQUIRED_VERSION. A record of that version is
 * therefore *required* to be current, or else its own page has been rolled back.
 */

import { crc32 } from '../../base/crc32.ts';

/** The first cluster version that only releases with sums support. */
export const SUM_REQUIRED_VERSION = 14;

/** The key of the record. */
export const SUM_KEY: Buffer = Buffer.from('sum');

/** The contents of the record. */
export type SumRecord = {
  /** The LMDB transaction that wrote it. */
  readonly transaction: number;
  readonly isRequired: boolean;
  readonly sum: number;
};

const CRC_OFFSET = 11;
const RECORD_BYTES = 15;

/** Encodes the record. */
export function encodeSum({ transaction, isRequired, sum }: SumRecord): Buffer {
  const bytes = Buffer.alloc(RECORD_BYTES);
  bytes.writeUIntBE(transaction, 0, 6);
  bytes.writeUInt8(Number(isRequired), 6);
  bytes.writeUInt32BE(sum, 7);
  bytes.writeUInt32BE(crc32(bytes.subarray(0, CRC_OFFSET)), CRC_OFFSET);
  return bytes;
}

/** Decodes the record. Returns undefined if it is corrupt. */
export function decodeSum(bytes: Buffer): SumRecord | undefined {
  if (bytes.length !== RECORD_BYTES) return undefined;
  if (bytes.readUInt32BE(CRC_OFFSET) !== crc32(bytes.subarray(0, CRC_OFFSET))) return undefined;
  return {
    transaction: bytes.readUIntBE(0, 6),
    isRequired: bytes.readUInt8(6) !== 0,
    sum: bytes.readUInt32BE(7),
  };
}

/** Adds a checksum, or a difference of two, to a sum. */
export function addToSum(sum: number, change: number): number {
  return (sum + change) >>> 0;
}
