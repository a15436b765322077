/**
 * Notices that a path no longer leads to the directory that was opened there, because the directory
 * was moved, deleted, unmounted or covered by a mount. Open files keep working in all these cases,
 * but whatever is written by path goes to the wrong place.
 *
 * The directory is held open, so that its inode number is neither reused nor reassigned.
 */

import { closeSync, constants, fstatSync, openSync, statSync } from 'node:fs';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { codeOf } from '../../base/errors.ts';
import type { Disk } from './disk.ts';

/** A directory that is held open. */
export type DirectoryPin = {
  /** @throws NodeFault DirectoryReplaced if the path leads elsewhere now */
  readonly check: () => void;
  readonly release: () => void;
};

/** Errors that say where a path leads. Others, such as EIO, are left to the next write. */
const GONE_CODES: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'ESTALE'];

/** Opens a directory. @throws a system error if it cannot be opened */
export function pinDirectory(path: string): DirectoryPin {
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_DIRECTORY);
  const opened = fstatSync(descriptor, { bigint: true });
  let isReleased = false;
  const isInPlace = (): boolean => {
    try {
      const { dev, ino } = statSync(path, { bigint: true });
      return dev === opened.dev && ino === opened.ino;
    } catch (error) {
      return !GONE_CODES.includes(codeOf(error));
    }
  };
  return {
    check: () => {
      if (!isInPlace()) throw replacedFault(path);
    },
    release: () => {
      if (!isReleased) closeSync(descriptor);
      isReleased = true;
    },
  };
}

/** Returns the fault of a member whose directory changed under it. */
export function replacedFault(path: string): NodeFault {
  const what = 'the directory was replaced, moved or unmounted while the member was running';
  const remedy = 'put the right directory or volume at this path, then start the member again';
  return new NodeFault(FaultKind.DirectoryReplaced, what, { path, remedy });
}

/** Wraps a disk so that no file is created, renamed or removed once `check` throws. */
export function withPlaceCheck(disk: Disk, check: () => void): Disk {
  const ifInPlace = (fail: (error: Error) => void, run: () => void): void => {
    try {
      check();
    } catch (error) {
      return fail(error as Error);
    }
    run();
  };
  return {
    ...disk,
    create: (path, done) =>
      ifInPlace(
        (error) => done(error, -1),
        () => disk.create(path, done),
      ),
    rename: (from, to, done) => ifInPlace(done, () => disk.rename(from, to, done)),
    remove: (path, done) => ifInPlace(done, () => disk.remove(path, done)),
  };
}
