/**
 * A data directory's `incarnation` file, and moving its log and store aside.
 *
 *   incarnation 00000a1b2c3d      48 bits in hex
 *   rejoining no
 *   upgraded no
 *   moving set-aside-2026-01-31T12-00-00-000Z      only while a move is unfinished
 *
 * A move first writes the new incarnation and the target, so the next start finishes it after a
 * crash. The line stays until the new log exists.
 */

import * as fs from 'node:fs';
import { join } from 'node:path';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { messageOf } from '../../base/errors.ts';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import { formatIncarnation, type OwnIncarnation } from '../standing/own-incarnation.ts';
import {
  hasFiles,
  makeDirectory,
  type WriteGuard,
  writeFileAtomically,
} from './directory-files.ts';
import { DATA_FILES } from './directory-table.ts';
import { IDENTITY_NAME } from './identity-file.ts';

/** The content of the file. */
export type IncarnationFile = {
  readonly own: OwnIncarnation;
  /** The subdirectory to which the log and the store are being moved. */
  readonly moving?: string | undefined;
};

/** The file of a locked directory. Each write throws NodeFault if it fails. */
export type OpenIncarnationFile = {
  /** Whether a move had not been ended when the file was opened. */
  readonly wasMoving: boolean;
  readonly own: () => OwnIncarnation | undefined;
  /** Writes the incarnation, and keeps the record of a move. */
  readonly save: (own: OwnIncarnation) => void;
  /** Writes the incarnation, and drops the record of a move. */
  readonly replace: (own: OwnIncarnation) => void;
  /** Moves the log and the store to the subdirectory `name`, and returns its path. */
  readonly moveData: (replacement: OwnIncarnation, name: string) => string;
  /** Drops the record of a move, if there is one. Call it once the new log exists. */
  readonly endMove: () => void;
};

const NAME = 'incarnation';

const PATTERN = new RegExp(
  '^incarnation ([0-9a-f]{12})\nrejoining (yes|no)\nupgraded (yes|no)\n' +
    '(?:moving (set-aside-[0-9TZ-]+)\n)?$',
);

/** Opens the file, and finishes a move that a crash interrupted. @throws NodeFault */
export function openIncarnationFile(path: string, guard: WriteGuard): OpenIncarnationFile {
  let file = readIncarnationFile(path);
  if (file?.moving !== undefined) moveAside(path, file.moving);
  const write = (next: IncarnationFile): void => {
    guard(() => writeIncarnationFile(path, next));
    file = next;
  };
  return {
    wasMoving: file?.moving !== undefined,
    own: () => file?.own,
    save: (own) => write({ own, moving: file?.moving }),
    replace: (own) => write({ own }),
    moveData: (own, name) => {
      write({ own, moving: name });
      moveAside(path, name);
      return join(path, name);
    },
    endMove: () => {
      if (file?.moving !== undefined) write({ own: file.own });
    },
  };
}

/** Reads the file. Returns undefined if missing or corrupt: a new incarnation is always safe. */
export function readIncarnationFile(path: string): IncarnationFile | undefined {
  const file = join(path, NAME);
  const match = fs.existsSync(file) ? PATTERN.exec(fs.readFileSync(file, 'utf8')) : null;
  if (match === null) return undefined;
  const [, hex = '', rejoining, upgraded, moving] = match;
  const incarnation = Number.parseInt(hex, 16);
  const own = { incarnation, isRejoining: rejoining === 'yes', isUpgraded: upgraded === 'yes' };
  return { own, moving };
}

/** Writes the file. @throws NodeFault DirectoryUnusable */
export function writeIncarnationFile(path: string, { own, moving }: IncarnationFile): void {
  const lines = [
    `incarnation ${formatIncarnation(own.incarnation)}`,
    `rejoining ${own.isRejoining ? 'yes' : 'no'}`,
    `upgraded ${own.isUpgraded ? 'yes' : 'no'}`,
    ...(moving === undefined ? [] : [`moving ${moving}`]),
  ];
  writeFileAtomically(path, NAME, `${lines.join('\n')}\n`);
}

/** Returns the name of the subdirectory for data that is moved aside at a time. */
export function asideName(wallMs: number): string {
  return `set-aside-${new Date(wallMs).toISOString().replace(/[:.]/g, '-')}`;
}

/**
 * Moves the log and the store into a subdirectory and copies the identity there, so that it is a
 * data directory itself. Skips what has been moved already.
 *
 * @param parts what to move, if not everything
 * @throws NodeFault DirectoryUnusable
 */
export function moveAside(path: string, name: string, parts = DATA_FILES): void {
  const target = join(path, name);
  try {
    makeDirectory(target);
    const identity = join(path, IDENTITY_NAME);
    // Only once: when the move is repeated, the directory may have another cluster's id already.
    if (fs.existsSync(identity) && !fs.existsSync(join(target, IDENTITY_NAME))) {
      writeFileAtomically(target, IDENTITY_NAME, fs.readFileSync(identity, 'utf8'));
    }
    for (const part of parts) {
      const from = join(path, part);
      const hasContent = fs.statSync(from, { throwIfNoEntry: false })?.isFile() || hasFiles(from);
      // If the target has the part already, this one was created after the move, and must stay.
      if (hasContent && !fs.existsSync(join(target, part))) fs.renameSync(from, join(target, part));
    }
    syncDirectoryNow(target);
    syncDirectoryNow(path);
  } catch (cause) {
    const reason = messageOf(cause);
    const remedy = 'move the files in wal/ and store/ elsewhere, then start with the same flags';
    const what = `the old data cannot be moved aside: ${reason}`;
    throw new NodeFault(FaultKind.DirectoryUnusable, what, { path, remedy, cause });
  }
}
