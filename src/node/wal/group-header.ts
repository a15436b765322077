/**
 * The header of a group, the unit of group commit: the records that one write and one sync put on
 * disk. A group is valid only as a whole, because a crash may keep later sectors of a write and
 * lose earlier ones.
 *
 * Layout, big-endian: magic u32 | header crc u32 | group u64 | payload bytes u32 | payload crc u32
 * | block u32 | flags u32 | term u64 | commit u64 | vote u32 | blank sectors u32 | zeros up to 64
 * bytes | payload | zeros up to the next multiple of WAL_BLOCK_BYTES. The header crc covers the
 * rest of the 64 bytes and is seeded with the segment's salt; block is the group's own position in
 * the file. Every group carries the full hard state, so that recovering it needs no older group.
 *
 * "Blank sectors" counts the all-zero sectors in the header and payload. Finding more of them on
 * disk distinguishes a torn write from corruption. Older releases wrote 0 here.
 */

import { type HardState, NO_NODE, NODE_ID_MAX, WAL_BLOCK_BYTES } from '../../../include/node.ts';
import { crc32 } from '../../base/crc32.ts';
import { readCounter, writeCounter } from './counter.ts';

/** The size of the header, which precedes the payload. */
export const GROUP_HEADER_BYTES = 64;

/** The bits of `flags`, which mark groups with a special purpose. */
export const GroupFlag = {
  None: 0,
  /** The first group of a segment; it repeats the latest marker. */
  Opening: 1,
  /** The end-of-segment record; it has the same number as the next segment's first group. */
  EndOfSegment: 2,
  /** Written on a clean shutdown: everything before it was acknowledged. */
  CleanShutdown: 4,
  /** This member was forced into a new single-member cluster, so the term may decrease. */
  Forced: 8,
} as const;

/** A decoded header. */
export type GroupHeader = {
  readonly group: number;
  readonly payloadBytes: number;
  readonly payloadCrc: number;
  readonly flags: number;
  readonly hardState: HardState;
  readonly blankSectors: number;
};

const MAGIC = 0x6b76_6731; // 'kvg1'
const MAGIC_BYTES = 4;
const COVERED_OFFSET = 8;
const VOTE_NONE = 0xffff_ffff;

/** Returns the size of a group on disk, including its header and padding. */
export function groupBytes(payloadBytes: number): number {
  const blocks = Math.ceil((GROUP_HEADER_BYTES + payloadBytes) / WAL_BLOCK_BYTES);
  return blocks * WAL_BLOCK_BYTES;
}

/**
 * Writes a group header at the start of `bytes`.
 *
 * @param view a view of the same bytes
 * @param offset the group's offset in the segment
 */
export function encodeGroupHeader(
  bytes: Buffer,
  view: DataView,
  header: GroupHeader,
  offset: number,
  salt: number,
): void {
  view.setUint32(0, MAGIC);
  writeCounter(view, 8, header.group);
  view.setUint32(16, header.payloadBytes);
  view.setUint32(20, header.payloadCrc);
  view.setUint32(24, offset / WAL_BLOCK_BYTES);
  view.setUint32(28, header.flags);
  writeCounter(view, 32, header.hardState.term);
  writeCounter(view, 40, header.hardState.commit);
  view.setUint32(48, header.hardState.vote === NO_NODE ? VOTE_NONE : header.hardState.vote);
  view.setUint32(52, header.blankSectors);
  bytes.fill(0, 56, GROUP_HEADER_BYTES);
  view.setUint32(MAGIC_BYTES, crc32(bytes.subarray(COVERED_OFFSET, GROUP_HEADER_BYTES), salt));
}

/**
 * Decodes the group header at `offset` in a segment. Returns undefined if there is none: too few
 * bytes, a wrong magic number or checksum, or a header that belongs at another offset.
 *
 * @param origin the offset in the file at which `segment` starts
 */
export function decodeGroupHeader(
  segment: Buffer,
  offset: number,
  salt: number,
  origin = 0,
): GroupHeader | undefined {
  if (segment.length - offset < GROUP_HEADER_BYTES) return undefined;
  if (segment.readUInt32BE(offset) !== MAGIC) return undefined;
  const covered = segment.subarray(offset + COVERED_OFFSET, offset + GROUP_HEADER_BYTES);
  if (crc32(covered, salt) !== segment.readUInt32BE(offset + MAGIC_BYTES)) return undefined;
  if (segment.readUInt32BE(offset + 24) !== (origin + offset) / WAL_BLOCK_BYTES) return undefined;

  const vote = segment.readUInt32BE(offset + 48);
  return {
    group: readCounter(segment, offset + 8),
    payloadBytes: segment.readUInt32BE(offset + 16),
    payloadCrc: segment.readUInt32BE(offset + 20),
    flags: segment.readUInt32BE(offset + 28),
    hardState: {
      term: readCounter(segment, offset + 32),
      vote: vote > NODE_ID_MAX ? NO_NODE : vote,
      commit: readCounter(segment, offset + 40),
    },
    blankSectors: segment.readUInt32BE(offset + 52),
  };
}
