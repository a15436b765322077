/**
 * The file `stopped`, which tells a clean stop from a crash. After a crash, the store may lack
 * writes that the member has acknowledged, and so may the WAL, because a majority suffices.
 *
 *   applied 4711     where the store ended
 *   last 4712        where the log ended
 *
 * A file that is missing, torn or names other indexes means a crash, so writing it needs no sync.
 */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import type { IncarnationStorage, StopPosition } from '../standing/own-incarnation.ts';

/** The `stopped` file of a held data directory. Its functions throw file system errors. */
export type StoppedFile = Pick<IncarnationStorage, 'wasStoppedAt' | 'noteStop'> & {
  /** Removes the file durably. Call it before the member serves. */
  readonly remove: () => void;
  /** Writes the noted position, if there is one. */
  readonly write: () => void;
};

/** Reads the file in `directory`. @throws file system errors */
export function openStoppedFile(directory: string): StoppedFile {
  const path = join(directory, 'stopped');
  const found = existsSync(path) ? readFileSync(path, 'utf8') : undefined;
  let noted: StopPosition | undefined;
  return {
    wasStoppedAt: (position) => found === textOf(position),
    noteStop: (position) => {
      noted = position;
    },
    remove: () => {
      if (found === undefined) return;
      rmSync(path, { force: true });
      syncDirectoryNow(directory);
    },
    write: () => {
      if (noted !== undefined) writeFileSync(path, textOf(noted), { mode: 0o600 });
    },
  };
}

function textOf({ appliedIndex, lastIndex }: StopPosition): string {
  return `applied ${appliedIndex}\nlast ${lastIndex}\n`;
}
