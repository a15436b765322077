/** Commits an LMDB transaction so that it survives a power failure on every platform. */

import { closeSync, fdatasyncSync, openSync } from 'node:fs';
import type { RootDatabase } from 'lmdb';
import { isDsyncDurable } from '../../base/synced-writes.ts';

/**
 * Runs `write` in one transaction on the store file at `path`, and returns once it is durable.
 *
 * LMDB syncs the data pages, and relies on O_DSYNC for the meta page that commits them. Where that
 * is not enough, the file is synced again, because the WAL is trimmed after a commit.
 */
export function commitDurably(
  root: RootDatabase<Buffer, Buffer>,
  path: string,
  write: () => void,
  platform = process.platform,
): void {
  root.transactionSync(write);
  if (isDsyncDurable(platform)) return;
  // Closing this descriptor releases none of LMDB's locks, which are on the lock file.
  const file = openSync(path, 'r+');
  try {
    fdatasyncSync(file);
  } finally {
    closeSync(file);
  }
}
