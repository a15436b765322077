/**
 * Chooses how much of the WAL to read at start-up. Entries that the store has durably applied are
 * needed only by lagging followers, so a tail of them is enough. It may start mid-segment.
 */

import { join } from 'node:path';
import { type SnapshotMeta, WAL_BLOCK_BYTES } from '../../../include/node.ts';
import type { Disk } from '../disk/disk.ts';
import { segmentFirstIndex } from './segment-header.ts';

/** A suffix of the log. */
export type LogSuffix = {
  /** The position of its first segment in the list of segments. */
  readonly from: number;
  /** The byte offset in that segment at which it starts. */
  readonly offset: number;
};

/** The whole log. */
export const WHOLE_LOG: LogSuffix = { from: 0, offset: 0 };

/** The inputs to suffixesToTry. */
export type SuffixOptions = {
  readonly disk: Disk;
  readonly directory: string;
  /** The last entry that the store has durably applied. If omitted, the whole log is read. */
  readonly applied?: SnapshotMeta;
  /** The minimum number of bytes to read. Entries that the store lacks are always read. */
  readonly readBytesMin?: number;
};

/**
 * Returns the suffixes of the log that may be enough to read, shortest first. If none is, the
 * caller must read the whole log.
 *
 * @param names the segments' file names, in order
 */
export function suffixesToTry(
  options: SuffixOptions,
  names: readonly string[],
): readonly LogSuffix[] {
  const { applied, readBytesMin = 0 } = options;
  if (applied === undefined) return [];
  let sizeBytes = 0;
  let firstBytes = 0;
  const from = names.findLastIndex((name) => {
    firstBytes = sizeOf(options, name);
    sizeBytes += firstBytes;
    // The suffix must hold the store's last entry, which recovery compares, and all later ones.
    return sizeBytes >= readBytesMin && segmentFirstIndex(name) <= applied.index;
  });
  if (from < 0) return [];
  const offset = Math.floor((sizeBytes - readBytesMin) / WAL_BLOCK_BYTES) * WAL_BLOCK_BYTES;
  const isWithin = offset > WAL_BLOCK_BYTES && offset < firstBytes;
  const segments = from === 0 ? [] : [{ from, offset: 0 }];
  return isWithin ? [{ from, offset }, ...segments] : segments;
}

function sizeOf({ disk, directory }: SuffixOptions, name: string): number {
  const file = disk.openNow(join(directory, name));
  try {
    return disk.sizeNow(file);
  } finally {
    disk.closeNow(file);
  }
}
