/**
 * Recognizes the store's file by its inode. Flushes reach the file by path, and must never write to
 * another one that has appeared there, such as that of a volume which was mounted late.
 */

import { statSync } from 'node:fs';
import { StoreError } from '../../../include/kvstore.ts';

/** Returns a text that identifies the file at a path, or undefined if there is none. */
export function identifyFile(path: string): string | undefined {
  const stats = statSync(path, { bigint: true, throwIfNoEntry: false });
  return stats && `${stats.dev} ${stats.ino}`;
}

/** @throws StoreError unless the path still leads to the file with this identity */
export function checkSameFile(path: string, identity: string | undefined): void {
  if (identifyFile(path) === identity) return;
  const what = `the store ${path} was replaced, moved or unmounted while it was open`;
  throw new StoreError(`${what}; put the right one at this path, then restart`, path);
}
