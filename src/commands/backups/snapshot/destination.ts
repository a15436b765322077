/**
 * Where `snapshot save` writes. A regular file is written as FILE.part, synced and then renamed, so
 * it is either complete or unchanged. Symbolic links are followed, and pipes and devices are
 * written directly.
 */

import { fstatSync, type Stats, statSync } from 'node:fs';
import { open, readlink, realpath, rename, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { syncDirectory } from '../../../base/sync-directory.ts';
import { rejectArguments } from '../../line/errors.ts';
import { isTtyStream, type Terminal } from '../../terminal/terminal.ts';

/** Owner-only access, because a snapshot holds every value. */
const FILE_MODE = 0o600;

/** An open destination. */
export type Destination = {
  /** If true, nothing else may be printed to stdout. */
  readonly isStdout: boolean;
  readonly write: (piece: Buffer) => Promise<void>;
  /** Makes the complete snapshot durable and visible. */
  readonly commit: () => Promise<void>;
  /** Releases the destination, and discards a file that was not committed. */
  readonly close: () => Promise<void>;
};

/** Opens a path, or stdout for `-`. @throws CommandError, file system errors */
export async function openDestination(terminal: Terminal, path: string): Promise<Destination> {
  if (path === '-') return openStdout(terminal);
  const existing = statSync(path, { throwIfNoEntry: false });
  if (existing !== undefined && isStdout(terminal, existing)) return openStdout(terminal);
  const isDirect = existing !== undefined && !existing.isFile();
  const final = isDirect ? path : await followLinks(path);
  const written = isDirect ? path : `${final}.part`;
  if (!isDirect) await rm(written, { force: true });
  const file = await open(written, isDirect ? 'w' : 'wx', FILE_MODE);
  return {
    isStdout: false,
    write: (piece) => file.writeFile(piece),
    commit: async () => {
      if (!isDirect || existing.isBlockDevice()) await file.sync();
      if (isDirect) return;
      await rename(written, final);
      await syncDirectory(dirname(final));
    },
    close: async () => {
      await file.close();
      if (!isDirect) await rm(written, { force: true });
    },
  };
}

function openStdout({ output, drained }: Terminal): Destination {
  if (isTtyStream(output)) rejectArguments('a snapshot is binary: redirect stdout, or name a file');
  return {
    isStdout: true,
    write: (piece) => {
      // The stream may keep the bytes for longer than the caller does.
      output.write(Buffer.from(piece));
      return drained();
    },
    commit: drained,
    close: async () => {},
  };
}

function isStdout({ output }: Terminal, { dev, ino }: Stats): boolean {
  const own = 'fd' in output && typeof output.fd === 'number' ? fstatSync(output.fd) : undefined;
  return own?.dev === dev && own.ino === ino;
}

/** Returns the file that a path leads to. Unlike with realpath, that file need not exist. */
async function followLinks(path: string): Promise<string> {
  const next = await readlink(path).catch(() => undefined);
  return next === undefined ? path : followLinks(resolve(await realpath(dirname(path)), next));
}
