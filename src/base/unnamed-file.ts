/**
 * Temporary files without a name. The system frees such a file when the process ends, however it
 * ends, so its content is never left behind.
 */

import { randomUUID } from 'node:crypto';
import { closeSync, openSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';

const FILE_MODE = 0o600;

const DESCRIPTORS = process.platform === 'linux' ? '/proc/self/fd' : '/dev/fd';

/** Creates an empty file on a directory's disk. @returns its descriptor, for reads and writes */
export function openUnnamed(directory: string): number {
  const path = join(directory, `kvorum-${randomUUID()}`);
  const file = openSync(path, 'wx+', FILE_MODE);
  try {
    unlinkSync(path);
    return file;
  } catch (cause) {
    closeSync(file);
    throw cause;
  }
}

/** Returns a path by which this process can open a file again, while the descriptor is open. */
export function pathOfDescriptor(file: number): string {
  return join(DESCRIPTORS, String(file));
}
