/**
 * Reads the groups of a segment and classifies the bytes after the last valid one.
 *
 * At most one group is unsynced at any time, and it is the last one written. The last valid group
 * of the newest segment is therefore followed by zeros, or by parts of exactly one unacknowledged
 * group. That group was written over zeros and sector writes are atomic, so a torn write leaves a
 * zero sector where data should be. An invalid group with all its sectors present was written
 * completely and may have been acknowledged: that is corruption. So is a valid group after an
 * invalid one, and any non-zero byte where nothing was written.
 */

import {
  ENTRY_DATA_BYTES_MAX,
  ENTRY_OVERHEAD_BYTES,
  WAL_BLOCK_BYTES,
  WAL_EXTEND_BYTES,
  WAL_GROUP_BYTES_MAX,
  WAL_SECTOR_BYTES,
} from '../../../include/node.ts';
import { crc32 } from '../../base/crc32.ts';
import {
  decodeGroupHeader,
  GROUP_HEADER_BYTES,
  GroupFlag,
  type GroupHeader,
  groupBytes,
} from './group-header.ts';
import { countBlankSectors, endOfNonZero, isZeros } from './sectors.ts';
import { logCorruptFault, type SegmentHeader } from './segment-header.ts';

/** Receives one group and takes ownership of `payload`. `offset` is where the group starts. */
export type GroupVisitor = (header: GroupHeader, payload: Buffer, offset: number) => void;

/** A group's offset and number. */
export type GroupStart = { readonly offset: number; readonly group: number };

/** The extent of a segment's valid groups. */
export type SegmentExtent = {
  /** The offset of the last valid group. */
  readonly lastOffset: number;
  /** The offset just past the last valid group. */
  readonly end: number;
  /** The number a group at `end` would have. */
  readonly nextGroup: number;
  /** Whether the segment has an end-of-segment record, which means that it has a successor. */
  readonly hasEndRecord: boolean;
};

/** Describes what follows the last valid group of the newest segment. */
export type SegmentTail = {
  /** The size of a torn group; 0 if only zeros follow. */
  readonly droppedBytes: number;
  /** True if no completed write could have left the file with this length. */
  readonly hasPartialLength: boolean;
};

/** The maximum size of a group: its last record starts below WAL_GROUP_BYTES_MAX. */
const GROUP_BYTES_MAX = groupBytes(
  WAL_GROUP_BYTES_MAX + ENTRY_OVERHEAD_BYTES + ENTRY_DATA_BYTES_MAX,
);

/**
 * Returns the first group at or after `from`, or undefined. Other data cannot be mistaken for a
 * group, because a header contains its own position and its checksum is salted.
 */
export function findGroup(bytes: Buffer, from: number, salt: number): GroupStart | undefined {
  for (let offset = from; offset < bytes.length; offset += WAL_BLOCK_BYTES) {
    const header = decodeGroupHeader(bytes, offset, salt);
    if (header !== undefined) return { offset, group: header.group };
  }
  return undefined;
}

/**
 * Visits the groups of a segment, stopping at the first invalid one.
 *
 * @param bytes the segment; borrowed. Bytes before `start` are not read
 * @param start the group to start with; defaults to the segment's first
 * @throws NodeFault LogCorrupt if the segment's first group is invalid (it was synced before the
 *   segment was renamed), or if a valid group's padding is not zero
 */
export function readGroups(
  bytes: Buffer,
  head: SegmentHeader,
  path: string,
  visit: GroupVisitor,
  start: GroupStart = { offset: WAL_BLOCK_BYTES, group: head.firstGroup },
): SegmentExtent {
  let { offset, group } = start;
  let lastOffset = offset;
  let hasEndRecord = false;
  for (;;) {
    const header = decodeGroupHeader(bytes, offset, head.salt);
    if (header === undefined || header.group !== group) break;
    if ((header.flags & GroupFlag.EndOfSegment) !== 0) {
      hasEndRecord = true;
      break;
    }
    const payloadOffset = offset + GROUP_HEADER_BYTES;
    const payload = bytes.subarray(payloadOffset, payloadOffset + header.payloadBytes);
    if (payload.length < header.payloadBytes || crc32(payload) !== header.payloadCrc) break;
    const end = offset + groupBytes(header.payloadBytes);
    requireZeros(bytes, payloadOffset + header.payloadBytes, end, path, `group ${group}`);

    // Copy the payload: entries keep views of it, which would otherwise pin the whole segment.
    visit(header, Buffer.from(payload), offset);
    lastOffset = offset;
    offset = end;
    group += 1;
  }
  if (group === head.firstGroup)
    throw logCorruptFault(path, offset, 'the first group is incomplete');
  return { lastOffset, end: offset, nextGroup: group, hasEndRecord };
}

/** Returns the offset of the last non-zero byte after the last group or end record, or -1. */
export function findTrailingData(bytes: Buffer, { end, hasEndRecord }: SegmentExtent): number {
  const from = hasEndRecord ? end + GROUP_HEADER_BYTES : end;
  const used = endOfNonZero(bytes, from);
  return used > from ? used - 1 : -1;
}

/**
 * Checks that the bytes after the newest segment's last valid group are zeros or a torn write.
 *
 * @throws NodeFault LogCorrupt if a crash cannot explain them, so acknowledged data may be missing
 */
export function checkTail(
  bytes: Buffer,
  head: SegmentHeader,
  path: string,
  extent: SegmentExtent,
): SegmentTail {
  const { lastOffset, end, nextGroup } = extent;
  const { length } = bytes;
  // The last group may have extended the file, but the length before that was synced.
  const syncedBytes = Math.ceil(lastOffset / WAL_EXTEND_BYTES) * WAL_EXTEND_BYTES;
  if (length < syncedBytes) {
    throw logCorruptFault(path, length, `the file is truncated: ${syncedBytes} bytes were synced`);
  }
  const used = endOfNonZero(bytes, end);
  // A write starts only after the previous one is synced. A later header therefore proves that the
  // invalid group was complete, and discarding it could lose acknowledged entries.
  for (let offset = end + WAL_BLOCK_BYTES; offset < used; offset += WAL_BLOCK_BYTES) {
    const header = decodeGroupHeader(bytes, offset, head.salt);
    if (header === undefined) continue;
    const found = `group ${header.group} follows at offset ${offset}`;
    throw logCorruptFault(path, end, `group ${nextGroup} is incomplete, but ${found}`);
  }
  if (used > end) {
    const tornEnd = endOfTorn(bytes, head, path, extent);
    requireZeros(bytes, tornEnd, length, path, `the unfinished group ${nextGroup}`);
  }
  return {
    droppedBytes: used - end,
    hasPartialLength: length < end || length % WAL_EXTEND_BYTES !== 0,
  };
}

/** Returns the furthest offset that a torn group can reach. Throws if it is corrupt, not torn. */
function endOfTorn(
  bytes: Buffer,
  head: SegmentHeader,
  path: string,
  extent: SegmentExtent,
): number {
  const { end, nextGroup } = extent;
  // Sectors persist in any order, so the payload may have arrived without the header and its size.
  if (isZeros(bytes, end, end + WAL_SECTOR_BYTES)) return end + GROUP_BYTES_MAX;
  const header = decodeGroupHeader(bytes, end, head.salt);
  if (header === undefined) {
    throw logCorruptFault(path, end, `the header of group ${nextGroup} is invalid`);
  }
  if (header.group !== nextGroup) {
    throw logCorruptFault(path, end, `found group ${header.group}, expected group ${nextGroup}`);
  }
  const usedBytes = GROUP_HEADER_BYTES + header.payloadBytes;
  const present = bytes.subarray(end, end + usedBytes);
  const missing = sectorsOf(usedBytes) - sectorsOf(present.length);
  // Values may contain zeros, so only more blank sectors than declared show a torn write. Otherwise
  // a flipped bit would silently discard an acknowledged entry or a vote.
  if (countBlankSectors([present]) + missing <= header.blankSectors) {
    const what = `group ${nextGroup} was fully written, but its checksum does not match`;
    throw logCorruptFault(path, end, what);
  }
  return end + groupBytes(header.payloadBytes);
}

function sectorsOf(sizeBytes: number): number {
  return Math.ceil(sizeBytes / WAL_SECTOR_BYTES);
}

function requireZeros(bytes: Buffer, from: number, to: number, path: string, what: string): void {
  const used = endOfNonZero(bytes, from, to);
  if (used > from) throw logCorruptFault(path, used - 1, `unexpected data after ${what}`);
}
