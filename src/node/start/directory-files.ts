/** Durable changes to the small files and subdirectories of a data directory. */

import * as fs from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { isDiskFullError, messageOf } from '../../base/errors.ts';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import type { SmallFiles } from './directory-table.ts';

/** Only the owner may enter a directory. */
export const DIRECTORY_MODE = 0o700;

const FILE_MODE = 0o600;

/**
 * Runs a write to a locked directory. Skips it if the directory has been unlocked.
 *
 * @throws NodeFault DirectoryReplaced if the path no longer leads to that directory
 */
export type WriteGuard = (write: () => void) => void;

/** The small files of a directory on disk. */
export type DiskFiles = SmallFiles & {
  /** Resolves when no `overwrite` is in flight. */
  readonly settled: () => Promise<void>;
};

/** Returns the small files of a directory. Only its holder, which has a guard, may write them. */
export function smallFilesOf(path: string, guard: WriteGuard = () => {}): DiskFiles {
  let writing: Promise<void> | undefined;
  const flag = fs.constants.O_WRONLY | fs.constants.O_CREAT;
  return {
    path,
    read: (name) => {
      const file = join(path, name);
      return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : undefined;
    },
    write: (name, text) =>
      guard(() =>
        text === undefined ? removeFile(path, name) : writeFileAtomically(path, name, text),
      ),
    overwrite: (name, text) => {
      const write = async (): Promise<void> => {
        let written: Promise<void> | undefined;
        guard(() => {
          written = writeFile(join(path, name), text, { flag, mode: FILE_MODE });
        });
        await written;
      };
      const end = (): void => {
        writing = undefined;
      };
      // A disk that hangs must not collect writes.
      writing ??= write().then(end, end);
    },
    settled: async () => writing,
  };
}

function removeFile(path: string, name: string): void {
  if (!fs.existsSync(join(path, name))) return;
  fs.rmSync(join(path, name));
  syncDirectoryNow(path);
}

/** Creates a directory and its missing parents, and syncs each new name to disk. */
export function makeDirectory(path: string): void {
  const first = fs.mkdirSync(path, { recursive: true, mode: DIRECTORY_MODE });
  fs.accessSync(path, fs.constants.R_OK | fs.constants.W_OK | fs.constants.X_OK);
  if (first === undefined) return;
  for (let created = path; created.length >= first.length; created = dirname(created)) {
    syncDirectoryNow(dirname(created));
  }
}

/** Checks that this user can write to a directory, or create it. @throws file system errors */
export function checkCreatable(path: string): void {
  let existing = path;
  while (!isExisting(existing)) existing = dirname(existing);
  fs.accessSync(existing, fs.constants.R_OK | fs.constants.W_OK | fs.constants.X_OK);
}

/** Unlike `existsSync`, does not take an unreachable path for missing. @throws system errors */
export function isExisting(path: string): boolean {
  return fs.statSync(path, { throwIfNoEntry: false }) !== undefined;
}

/** Returns whether a directory exists and is not empty. */
export function hasFiles(path: string): boolean {
  return fs.existsSync(path) && fs.readdirSync(path).length > 0;
}

/** Writes a file atomically and durably: to a temporary name, then renamed, syncing each step. */
export function writeFileAtomically(path: string, name: string, text: string): void {
  const draft = join(path, `${name}.tmp`);
  try {
    const file = fs.openSync(draft, 'w', FILE_MODE);
    try {
      fs.writeFileSync(file, text);
      fs.fsyncSync(file);
    } finally {
      fs.closeSync(file);
    }
    fs.renameSync(draft, join(path, name));
    syncDirectoryNow(path);
  } catch (error) {
    throw unusableFault(path, error);
  }
}

/** Returns the fault for a system error in a data directory. */
export function unusableFault(path: string, cause: unknown): NodeFault {
  const reason = messageOf(cause);
  const isFull = isDiskFullError(cause);
  return new NodeFault(
    FaultKind.DirectoryUnusable,
    `the data directory cannot be used: ${reason}`,
    {
      path,
      remedy: isFull
        ? 'free space on its disk, and start the member again'
        : 'set --data-dir to a directory that this user can create and write to',
      cause,
    },
  );
}
