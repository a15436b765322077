/** Lists and reads the segment files of an etcd member's WAL. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { withFile } from '../file-source.ts';
import { createLog, type EntryFilter, type EtcdLog, readSegment } from './read-log.ts';

const SEGMENT_PATTERN = /^[0-9a-f]{16}-([0-9a-f]{16})\.wal$/;

/**
 * Returns the paths of the segment that holds an entry, and of all later ones. Returns none if the
 * directory holds no WAL.
 */
export function listSegments(directory: string, index: number): string[] {
  const names = existsSync(directory) ? readdirSync(directory).sort() : [];
  const segments = names.flatMap((name) => {
    const firstIndex = SEGMENT_PATTERN.exec(name)?.[1];
    return firstIndex === undefined ? [] : [{ name, firstIndex: Number(`0x${firstIndex}`) }];
  });
  const from = segments.findLastIndex(({ firstIndex }) => firstIndex <= index);
  return segments.slice(Math.max(0, from)).map(({ name }) => join(directory, name));
}

/** Reads consecutive segments in full. @throws KvorumError FrameMalformed (as rejection) */
export async function readSegments(
  paths: readonly string[],
  isNeeded?: EntryFilter,
): Promise<EtcdLog> {
  const log = createLog();
  for (const path of paths)
    await withFile(path, (file) => readSegment(log, file, path, 0, isNeeded));
  return log;
}
