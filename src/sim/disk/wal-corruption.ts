/** Bit rot at the tail of the WAL. */

import { WAL_SECTOR_BYTES } from '../../../include/node.ts';
import type { Random } from '../../base/random.ts';
import { readGroups, type SegmentExtent } from '../../node/wal/read-segment.ts';
import type { FaultDisk } from './fault-disk.ts';

/** Offsets in a segment header: the salt, and the low half of the first group's number. */
const SALT_OFFSET = 28;
const FIRST_GROUP_OFFSET = 52;

/**
 * Flips one bit in the header, records or padding of the WAL's last complete group.
 *
 * @returns the byte offset in the segment, or undefined if there is no WAL
 */
export function flipLastGroup(disk: FaultDisk, random: Random): number | undefined {
  const path = disk.paths().findLast((name) => name.endsWith('.wal'));
  if (path === undefined) return undefined;
  const bytes = disk.contentOf(path);
  const { lastOffset, end } = extentOf(bytes);
  for (;;) {
    // A short group is mostly padding, so half of the picks come from its first sector.
    const bound = random.below(2) === 0 ? WAL_SECTOR_BYTES : end - lastOffset;
    const place = random.below(bound);
    const sector = lastOffset + place - (place % WAL_SECTOR_BYTES);
    const mask = 1 << random.below(8);
    bytes[lastOffset + place]! ^= mask;
    // Never clear a sector's only set bit: an all-zero sector looks as if it was never written.
    if (bytes.subarray(sector, sector + WAL_SECTOR_BYTES).some((byte) => byte !== 0)) {
      disk.replace(path, bytes);
      return lastOffset + place;
    }
    bytes[lastOffset + place]! ^= mask;
  }
}

/** Returns where the valid groups of a segment end. */
export function extentOf(segment: Buffer): SegmentExtent {
  const head = {
    clusterId: 0n,
    nodeId: 0,
    salt: segment.readUInt32BE(SALT_OFFSET),
    sequence: 0,
    firstIndex: 0,
    firstGroup: segment.readUInt32BE(FIRST_GROUP_OFFSET),
  };
  return readGroups(segment, head, 'a log', () => {});
}
