/** Reads a WAL as recovery does, but through read-only files: it repairs and removes nothing. */

import { existsSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { type SnapshotMeta, WAL_BLOCK_BYTES } from '../../../include/node.ts';
import { openFileNow } from '../../base/open-file.ts';
import { createSystemDisk, type Disk } from '../disk/disk.ts';
import { type ExpectedLog, type Recovered, readShortestLog } from './recover.ts';
import { decodeSegmentHeader, type LogOwner, ownerOf, segmentSequence } from './segment-header.ts';

/**
 * Returns the log, with at least the entries after `applied`, or undefined if there is no segment.
 *
 * @throws NodeFault LogCorrupt, LogForeign, LogMissing, LogNewer; system errors
 */
export function inspectLog(
  directory: string,
  owner: ExpectedLog,
  applied: SnapshotMeta,
  disk: Disk = createReadOnlyDisk(),
): Recovered | undefined {
  const names = segmentNames(disk, directory);
  if (names.length === 0) return undefined;
  const initial = { ...applied, index: 0, term: 0 };
  return readShortestLog({ ...owner, disk, directory, applied, initial }, names).recovered;
}

/**
 * Returns the member that a log belongs to, or undefined if there is no segment.
 *
 * @throws NodeFault LogCorrupt, LogNewer; system errors
 */
export function inspectOwner(directory: string): LogOwner | undefined {
  const [name] = segmentNames(createReadOnlyDisk(), directory);
  if (name === undefined) return undefined;
  const path = join(directory, name);
  const header = Buffer.alloc(WAL_BLOCK_BYTES);
  using file = openFileNow(path, 'r');
  readSync(file.fd, header);
  return decodeSegmentHeader(header, path, name, ownerOf(header));
}

function createReadOnlyDisk(): Disk {
  return {
    ...createSystemDisk(),
    listNow: (directory) => (existsSync(directory) ? readdirSync(directory) : []),
    openNow: (path) => openSync(path, 'r'),
  };
}

function segmentNames(disk: Disk, directory: string): string[] {
  return disk
    .listNow(directory)
    .filter((name) => segmentSequence(name) > 0)
    .sort();
}
