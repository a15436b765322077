/**
 * The crash-loop marker: a file next to the store that counts how often the process died soon after
 * opening the store. It is written before LMDB opens the store, and removed on a clean shutdown or
 * once the store has served for a while.
 *
 * LMDB trusts its pages, so a corrupt page can crash the process silently on every start. A killed
 * process leaves the same marker, so the marker alone proves nothing. It only triggers a check of
 * all pages (findCorruptPage) before LMDB reads them, and any fault found is reported.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { StoreError, UNUSABLE_STORE_REMEDY } from '../../../include/kvstore.ts';
import { isDiskFullError } from '../../base/errors.ts';
import { checkLmdbFile } from './check-file.ts';
import { findCorruptPage } from './scrub.ts';

const FILE_MODE = 0o600;

/**
 * Validates the store's pages if the last process died soon after opening it, and then writes the
 * marker for this start.
 *
 * @param path the store file, which may be missing
 * @throws StoreError if a page is corrupt
 */
export function beginOpening(path: string): void {
  const crashCount = readCrashCount(path);
  if (crashCount > 0 && checkLmdbFile(path) > 0) {
    const fault = findCorruptPage(path);
    if (fault !== undefined) {
      const since = `the node crashed ${crashCount} times shortly after opening it`;
      const remedy = UNUSABLE_STORE_REMEDY;
      throw new StoreError(`the store ${path} is corrupt: ${fault}; ${since}; ${remedy}`, path);
    }
  }
  try {
    writeFileSync(markerPathOf(path), `${crashCount + 1}\n`, { mode: FILE_MODE });
  } catch (error) {
    // A full disk must not prevent startup. A partly written marker counts as one crash.
    if (!isDiskFullError(error)) throw error;
  }
}

/**
 * Removes the marker after a clean close, or once the store has served for a while. Never rejects:
 * a leftover marker only costs a check.
 */
export async function confirmOpening(path: string): Promise<void> {
  await rm(markerPathOf(path), { force: true }).catch(() => {});
}

function readCrashCount(path: string): number {
  try {
    const crashCount = Number.parseInt(readFileSync(markerPathOf(path), 'latin1'), 10);
    return Number.isSafeInteger(crashCount) && crashCount > 0 ? crashCount : 1;
  } catch {
    return 0;
  }
}

function markerPathOf(path: string): string {
  return `${path}-unproven`;
}
