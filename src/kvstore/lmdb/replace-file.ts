/** Replaces a store's file with another, atomically and durably. */

import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncDirectory } from '../../base/sync-directory.ts';
import { lockFileOf } from './lock-file.ts';

/** Renames a synced store file that is not open over the one at `to`. */
export async function replaceStoreFile(from: string, to: string): Promise<void> {
  await rename(from, to);
  // The old file may still have readers. They must not share the new file's lock file.
  await rm(lockFileOf(to), { force: true });
  await syncDirectory(dirname(to));
}
