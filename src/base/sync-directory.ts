/** Makes a directory's entries durable, after a file is created, renamed or removed. */

import { closeSync, constants, fsyncSync, openSync } from 'node:fs';
import { open } from 'node:fs/promises';

/**
 * Syncs a directory on another thread.
 *
 * @param change runs first, once the directory is open. If the open fails, nothing has changed
 */
export async function syncDirectory(path: string, change?: () => Promise<void>): Promise<void> {
  const directory = await open(path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await change?.();
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/** Syncs a directory, and blocks until that is done. */
export function syncDirectoryNow(path: string): void {
  const directory = openSync(path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
