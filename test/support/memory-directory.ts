/** Temporary files in memory, for tests that wait for many syncs and do not test the disk. */

import { accessSync, constants, statfsSync } from 'node:fs';

const SHARED_MEMORY = '/dev/shm';

/** Servers preallocate their logs, and a container often has only 64 MB here. */
const FREE_BYTES_MIN = 4 * 2 ** 30;

/**
 * Makes `os.tmpdir()` of this process a tmpfs, if a large one is available. The files still survive
 * a killed process. The mount may forbid executing them.
 */
export function keepTemporaryFilesInMemory(): void {
  try {
    accessSync(SHARED_MEMORY, constants.W_OK);
  } catch {
    return;
  }
  const { bavail, bsize } = statfsSync(SHARED_MEMORY);
  if (bavail * bsize >= FREE_BYTES_MIN) process.env.TMPDIR = SHARED_MEMORY;
}
