/** A multi-segment WAL on a fault-injecting disk, for tests that corrupt it. */

import { type Entry, WAL_BLOCK_BYTES, WAL_EXTEND_BYTES } from '../../../../include/node.ts';
import type { Disk } from '../../../../src/node/disk/disk.ts';
import { finalizeGroup, type Group } from '../../../../src/node/wal/group.ts';
import { readGroups } from '../../../../src/node/wal/read-segment.ts';
import { type Recovered, recoverLog } from '../../../../src/node/wal/recover.ts';
import { decodeSegmentHeader } from '../../../../src/node/wal/segment-header.ts';
import type { FaultDisk } from '../../../../src/sim/disk/fault-disk.ts';
import {
  createDisk,
  DIRECTORY,
  entries,
  faultOf,
  hardState,
  INITIAL,
  openLog,
} from './log-fixture.ts';

/** Space for a header, an opening group, three one-block groups and the end-of-segment record. */
export const SMALL = { segmentBytes: 6 * WAL_BLOCK_BYTES };
export const OWNER = { clusterId: 0xfeed_beefn, nodeId: 2 };

/** A file of a log, and where each of its groups starts and how long its payload is. */
export type File = {
  readonly path: string;
  readonly bytes: Buffer;
  readonly groups: readonly { readonly offset: number; readonly end: number }[];
  /** The offset after the last group. */
  readonly end: number;
  readonly nextGroup: number;
  readonly salt: number;
};

/** Eight groups of two entries over three segments, all acknowledged, then a crash. */
export function build(): { files: File[]; all: Entry[]; disk: FaultDisk } {
  const disk = createDisk();
  const log = openLog(disk, SMALL);
  const all = entries(1, 16, 1, 60);
  for (let index = 0; index < all.length; index += 2) {
    log.wal.append(hardState(1), all.slice(index, index + 2), true);
    disk.finishAll();
  }
  disk.crashProcess();
  return { files: disk.paths().map((path) => examine(disk, path)), all, disk };
}

export function examine(disk: FaultDisk, path: string): File {
  const bytes = disk.contentOf(path);
  const head = decodeSegmentHeader(bytes, path, path.slice(DIRECTORY.length + 1), OWNER);
  const groups: { offset: number; end: number }[] = [];
  const extent = readGroups(bytes, head, path, (_header, payload, offset) => {
    groups.push({ offset, end: offset + 64 + payload.length });
  });
  return { path, bytes, groups, end: extent.end, nextGroup: extent.nextGroup, salt: head.salt };
}

/** A disk with these files. */
export function diskOf(files: readonly File[]): FaultDisk {
  const disk = createDisk();
  for (const { path, bytes } of files) disk.replace(path, bytes);
  return disk;
}

/**
 * Returns the files, with older ones truncated after their end-of-segment record. They are short
 * enough to try thousands of changes.
 */
export function shortened(files: readonly File[]): Map<string, Buffer> {
  return new Map(
    files.map(({ path, bytes, end }, slot) => {
      const length = slot < files.length - 1 ? end + WAL_BLOCK_BYTES : bytes.length;
      return [path, Buffer.from(bytes.subarray(0, length))];
    }),
  );
}

/** Recovers from read-only files. Returns the recovered log or the kind of fault. */
export function recoverFrom(files: ReadonlyMap<string, Buffer>): Recovered | string {
  const paths = [...files.keys()];
  const contentOf = (file: number) => files.get(paths[file] ?? '') ?? Buffer.alloc(0);
  const disk: Disk = {
    ...createDisk().disk,
    listNow: () => paths.map((path) => path.slice(DIRECTORY.length + 1)),
    openNow: (path) => paths.indexOf(path),
    sizeNow: (file) => contentOf(file).length,
    readNow: (file, target) => contentOf(file).copy(target),
    closeNow: () => {},
    writeNow: () => {},
  };
  let recovered: Recovered | undefined;
  const fault = faultOf(() => {
    const options = { ...OWNER, disk, directory: DIRECTORY, mayCreate: false, initial: INITIAL };
    recovered = recoverLog({ ...options, randomBelow: () => 0 }).recovered;
  });
  return recovered ?? fault?.kind ?? 'nothing';
}

/** Opens the log: what it recovered, or the kind of fault. */
export function attempt(disk: FaultDisk): Recovered | string {
  let recovered: Recovered | undefined;
  const fault = faultOf(() => {
    recovered = openLog(disk).recovered;
  });
  disk.crashProcess();
  return recovered ?? fault?.kind ?? 'nothing';
}

/** Writes a group after the last one of a file, as a buggy WAL might. */
export function addGroup(disk: FaultDisk, file: File, group: Group, skip = 0): void {
  const offset = file.end + skip * WAL_BLOCK_BYTES;
  const place = {
    group: file.nextGroup + skip,
    flags: 0,
    hardState: hardState(1),
    offset,
    salt: file.salt,
    allocatedBytes: WAL_EXTEND_BYTES,
  };
  const bytes = Buffer.concat(finalizeGroup(group, place));
  const content = disk.contentOf(file.path);
  const grown = Buffer.alloc(Math.max(content.length, offset + bytes.length));
  content.copy(grown);
  bytes.copy(grown, offset);
  disk.replace(file.path, grown);
}
