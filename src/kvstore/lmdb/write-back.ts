/**
 * Writes a large flush to the disk while it is still being produced.
 *
 * LMDB copies all pages into the page cache and then syncs once. The disk would receive them in one
 * burst, and a WAL write would wait behind all of it. Syncing repeatedly spreads the burst.
 *
 * The pages are unreachable until LMDB writes the meta page, so writing them early is safe. LMDB's
 * own sync must still see every error. Only Linux reports one to each descriptor of the file.
 */

import { open } from 'node:fs/promises';
import { createSystemClock } from '../../base/clock.ts';
import type { SharedRecords } from '../map/slabs.ts';

/** The estimated size of a flush from which write-back is used. */
export const WRITE_BACK_BYTES_MIN = 32 * 1024 * 1024;

/** Milliseconds between the end of a sync and the next one. */
const PAUSE_MS = 10;

/** The page size of a store file, and the bytes in use in its Revisions table and elsewhere. */
export type FileUse = {
  readonly pageBytes: number;
  readonly revisionsBytes: number;
  readonly otherBytes: number;
};

/**
 * Estimates the bytes that a flush writes: its records, and the page that each of them changes. New
 * revisions are appended, so only deletions change the existing pages of that table.
 */
export function estimateFlushBytes(
  { pageBytes, revisionsBytes, otherBytes }: FileUse,
  { count, deletionCount, sizeBytes }: Pick<SharedRecords, 'count' | 'deletionCount' | 'sizeBytes'>,
): number {
  const reachableBytes = otherBytes + Math.min(revisionsBytes, deletionCount * pageBytes);
  return sizeBytes + Math.min(reachableBytes, count * pageBytes);
}

/** Returns whether about `sizeBytes` should be written with write-back. */
export function needsWriteBack(sizeBytes: number, platform = process.platform): boolean {
  return sizeBytes >= WRITE_BACK_BYTES_MIN && platform === 'linux';
}

/**
 * Runs `write`, and syncs the file at `path` repeatedly until it ends.
 *
 * @throws the error of `write`, or else an Error without a code: a failed sync must not be retried
 */
export async function withWriteBack<T>(path: string, write: () => Promise<T>): Promise<T> {
  // Closing this descriptor releases none of LMDB's locks, which are on the lock file.
  const file = await open(path, 'r+').catch(() => undefined);
  // Write-back only spreads the load, and the write syncs by itself.
  if (file === undefined) return write();
  const writing = write();
  const ended = Promise.allSettled([writing]);
  const syncRepeatedly = async (): Promise<void> => {
    while ((await Promise.race([ended, pause()])) === undefined) await file.datasync();
  };
  const [, syncs] = await Promise.allSettled([ended, syncRepeatedly()]);
  await file.close();
  const result = await writing;
  if (syncs.status === 'rejected') throw new Error(`${syncs.reason}`, { cause: syncs.reason });
  return result;
}

function pause(): Promise<void> {
  return new Promise((resolve) => createSystemClock().after(PAUSE_MS, resolve));
}
