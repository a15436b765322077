/**
 * A file beside the store's that says how often the process died soon after it opened the store:
 * written before LMDB opens it, removed by an orderly stop, and once the store has served a while.
 *
 * LMDB believes what its pages say, so a damaged one may end the process without a word, again and
 * again. A process that is killed leaves the same trace; so it decides nothing by itself: it has
 * all pages looked at (findPageFault) before LMDB sees them, and what that finds is told.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { StoreError } from '../../../include/kvstore.ts';
import { checkLmdbFile } from './file.ts';
import { findPageFault } from './scrub.ts';

const FILE_MODE = 0o600;

/**
 * Looks at the pages of a store's file if the last process died soon after it opened it, and notes
 * that this one opens it.
 *
 * @param path of the store's file, which may not be there
 * @throws StoreError: pages are damaged
 */
export function noteOpening(path: string): void {
  const deaths = readDeaths(path);
  if (deaths > 0 && checkLmdbFile(path) > 0) {
    const fault = findPageFault(path);
    if (fault !== undefined) {
      const since = `the node has died ${deaths} times soon after it opened it`;
      const remedy = 'put a backup back, or empty the data directory and add the member again';
      throw new StoreError(`the store ${path} is damaged: ${fault}; ${since}; ${remedy}`, path);
    }
  }
  try {
    writeFileSync(markOf(path), `${deaths + 1}\n`, { mode: FILE_MODE });
  } catch (error) {
    // A full disk is no reason not to serve. What there is of the mark then counts as one death.
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  }
}

/** The store has been closed, or has served. Never rejects: a leftover mark only costs a check. */
export async function confirmOpening(path: string): Promise<void> {
  await rm(markOf(path), { force: true }).catch(() => {});
}

function readDeaths(path: string): number {
  try {
    const deaths = Number.parseInt(readFileSync(markOf(path), 'latin1'), 10);
    return Number.isSafeInteger(deaths) && deaths > 0 ? deaths : 1;
  } catch {
    return 0;
  }
}

function markOf(path: string): string {
  return `${path}-unproven`;
}
