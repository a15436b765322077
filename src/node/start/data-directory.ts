/**
 * Opens and locks a member's data directory, the counterpart of etcd's `member/`.
 * directory-table.ts lists its files, and docs/internals/storage.md describes them.
 *
 * This file manages the small files. The caller opens the WAL and the store, and then calls
 * `confirm`, which writes `identity`.
 *
 * Invariant: the WAL is created before the identity file and the store's data. If either exists
 * without a WAL, the member has lost its log and its vote (Raft thesis 3.8), and may start only as
 * a new incarnation. A restore fills the store first, but in a temporary directory.
 */

import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import { NodeFault, PROMISE_MS_MAX } from '../../../include/node.ts';
import { type DirectoryLock, lockDirectory } from '../disk/directory-lock.ts';
import { type DirectoryPin, pinDirectory } from '../disk/directory-pin.ts';
import type { IncarnationStorage, OwnIncarnation } from '../standing/own-incarnation.ts';
import {
  DIRECTORY_MODE,
  hasFiles,
  makeDirectory,
  smallFilesOf,
  unusableFault,
  type WriteGuard,
  writeFileAtomically,
} from './directory-files.ts';
import { leavesEmpty } from './empty-directory.ts';
import { checkIdentity, type Identity, openIdentityFile } from './identity-file.ts';
import { asideName, moveAside, openIncarnationFile } from './incarnation-file.ts';
import { openRunningFile } from './running-file.ts';
import { openStandingFiles, type StandingFiles } from './standing-files.ts';
import { openStoppedFile } from './stopped-file.ts';
import { openWalDirectory, type WalDirectory } from './wal-directory.ts';

/** The path of a data directory, and the identity of the member that opens it. */
export type DataDirectoryOptions = Identity & {
  readonly path: string;
  /** Where to keep the WAL. Default: where it is, and a new one in the data directory. */
  readonly walDir?: string | undefined;
  /** Set if the directory is inside etcd's layout. */
  readonly volume?: EtcdVolume | undefined;
};

/** The directory around `member/` in etcd's layout, which tools like kubeadm copy and put back. */
export type EtcdVolume = {
  readonly path: string;
  /** Whether to do without the lock's socket file, which some of those tools cannot copy. */
  readonly hasOnlyRegularFiles: boolean;
};

/** The incarnation, the born id, and what a directory records about its data. */
type Records = IncarnationStorage & StandingFiles;

/** A data directory that this thread has locked. Its writes are synchronous. */
export type DataDirectory = Records & {
  readonly path: string;
  readonly walPath: string;
  readonly storePath: string;
  /** Whether a WAL may be created: no member has run here, or its data was set aside. */
  readonly isNew: boolean;
  /** Other OS users have access to the directory. They may see names and sizes, but no content. */
  readonly isOpenToOthers: boolean;
  /**
   * Whether the identity file said, at the opening, that the data records members' incarnations.
   * `saveFormat` writes that mark.
   */
  readonly holdsIncarnations: boolean;
  /** For how long an earlier run may have promised not to elect another leader, or 0. */
  readonly promisedMs: number;
  /** Persists that duration; 0 removes it. Does nothing after `close`. */
  readonly savePromise: (promisedMs: number) => void;
  /**
   * Defined only if the files were copied from a running member and later put back, so that they
   * may lack votes and entries. Give the directory a new incarnation before calling this or
   * `confirm`, because both erase the evidence by which a start detects the copy.
   */
  readonly acceptReturnedCopy?: (() => void) | undefined;
  /** Records that the WAL and the store exist. Later starts then treat a missing WAL as lost. */
  readonly confirm: () => void;
  /**
   * Moves the closed WAL and store aside. The directory must then be closed and opened again.
   *
   * @param replacement the directory's new incarnation
   * @returns where they are now
   * @throws NodeFault DirectoryUnusable
   */
  readonly setAside: (replacement: OwnIncarnation, wallMs: number) => string;
  /**
   * Moves the closed WAL aside, and keeps the store. A new WAL may then be created.
   *
   * @param replacement the directory's new incarnation
   * @returns where the WAL is now, or undefined if it had no files
   * @throws NodeFault DirectoryUnusable
   */
  readonly setLogAside: (replacement: OwnIncarnation, wallMs: number) => string | undefined;
  /** Unlocks the directory. A second call does nothing. */
  readonly close: () => Promise<void>;
};

const PROMISE_NAME = 'promise';

/**
 * Opens or creates a data directory, and locks it.
 *
 * @throws NodeFault DirectoryUnusable, DirectoryLocked, DirectoryCorrupt, DirectoryForeign,
 *   DirectoryNewer; for a WAL directory also LogMissing, LogForeign, LogRolledBack, Configuration
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const path = resolve(options.path);
  // A pin detects that the path has come to lead to another directory, as after a mount.
  let pin: DirectoryPin | undefined;
  let lock: DirectoryLock | undefined;
  let wal: WalDirectory | undefined;
  try {
    makeDirectory(path);
    pin = pinDirectory(path);
    const isOpenToOthers = !restrictToOwner(path);
    const usesSocketFile = options.volume?.hasOnlyRegularFiles !== true;
    lock = await lockDirectory(path, usesSocketFile);
    // A volume that was mounted at the path meanwhile is not the directory that was locked.
    pin.check();
    // The next steps may finish interrupted moves. The owner is checked before that, so that
    // another member's data stays untouched.
    const stored = checkIdentity(path, options);
    wal = await openWalDirectory(path, options.walDir, usesSocketFile);
    const hold = holdDirectory(lock, pin, wal);
    return { ...openFiles(path, options, stored, hold), isOpenToOthers };
  } catch (error) {
    pin?.release();
    await wal?.release();
    await lock?.release();
    if (error instanceof NodeFault) throw error;
    throw unusableFault(path, error);
  }
}

/** This thread's exclusive use of a directory. `guard` wraps most writes of small files. */
type Hold = {
  readonly guard: WriteGuard;
  readonly wal: WalDirectory;
  readonly release: () => Promise<void>;
};

function holdDirectory(lock: DirectoryLock, pin: DirectoryPin, wal: WalDirectory): Hold {
  let isReleased = false;
  return {
    wal,
    guard: (write) => {
      // A timer may still fire after the release, when another process may own the files.
      if (isReleased) return;
      // After a move or an unmount, a write by path would go to some other directory.
      pin.check();
      write();
    },
    release: async () => {
      if (isReleased) return;
      isReleased = true;
      pin.release();
      await wal.release();
      await lock.release();
    },
  };
}

/** Reads the small files of a locked directory, and returns the functions that change them. */
function openFiles(
  path: string,
  options: DataDirectoryOptions,
  stored: Identity | undefined,
  { guard, wal, release }: Hold,
): Omit<DataDirectory, 'isOpenToOthers'> {
  const walPath = join(path, 'wal');
  const storePath = join(path, 'store');
  const incarnationFile = openIncarnationFile(path, guard);
  const files = smallFilesOf(path, guard);
  const standingFiles = openStandingFiles(files);
  const identityFile = openIdentityFile(path, stored, options, guard);
  guard(wal.place);
  // `wal/` has a pin of its own, because it can be deleted while the directory stays in place.
  let walPin = pinDirectory(walPath);
  const checkInPlace = (): void => guard(walPin.check);
  // A full disk must not stop a start or a stop. Only a rollback to this run then goes undetected.
  const advancePairing = (): void =>
    ignoreFailure(() => {
      checkInPlace();
      guard(wal.advance);
    });
  advancePairing();
  const { markStart, markStop, ...runFiles } = openRunFiles(path, options, guard, checkInPlace);
  return {
    path,
    walPath,
    storePath,
    checkInPlace,
    // `wasMoving` holds for every opening between `setAside` and the next `confirm`. The WAL is
    // then missing on purpose, so a new one may be created.
    isNew: incarnationFile.wasMoving || (stored === undefined && !hasFiles(storePath)),
    ...standingFiles,
    ...runFiles,
    incarnation: incarnationFile.own,
    saveIncarnation: incarnationFile.save,
    bornId: (stored ?? options).bornId,
    saveBornId: identityFile.saveBornId,
    holdsIncarnations: identityFile.holdsIncarnations,
    // A full disk must not stop the member. The next call writes the format again.
    saveFormat: () => ignoreFailure(identityFile.saveFormat),
    promisedMs: readPromise(path),
    savePromise: (promisedMs) => writePromise(path, promisedMs, guard),
    confirm: () => {
      identityFile.write();
      incarnationFile.endMove();
      markStart();
    },
    setAside: (replacement, wallMs) => incarnationFile.moveData(replacement, asideName(wallMs)),
    setLogAside: (replacement, wallMs) => {
      // The incarnation changes first. Otherwise a crash could leave an empty WAL under the old
      // one, and the member could vote twice in a term.
      incarnationFile.replace(replacement);
      if (!hasFiles(walPath)) return undefined;
      const name = asideName(wallMs);
      moveAside(path, name, ['wal']);
      wal.place();
      walPin.release();
      walPin = pinDirectory(walPath);
      return join(path, name);
    },
    close: async () => {
      markStop();
      advancePairing();
      walPin.release();
      await files.settled();
      await release();
    },
  };
}

/** The files that tell how the previous run ended. */
type RunFiles = Pick<DataDirectory, 'wasStoppedAt' | 'noteStop' | 'acceptReturnedCopy'> & {
  readonly markStart: () => void;
  readonly markStop: () => void;
};

function openRunFiles(
  path: string,
  { volume }: DataDirectoryOptions,
  guard: WriteGuard,
  checkInPlace: () => void,
): RunFiles {
  const running = volume && openRunningFile(path, volume.path);
  const stopped = openStoppedFile(path);
  // A full disk must not stop a start or a stop. Without `running`, only copies go undetected, and
  // without `stopped`, the member only waits for a leader.
  const tryChange = (change: () => void): void =>
    ignoreFailure(() => {
      checkInPlace();
      guard(change);
    });
  return {
    wasStoppedAt: stopped.wasStoppedAt,
    noteStop: stopped.noteStop,
    // The file `running` records its own inode, so it no longer matches in a copy that was put
    // back (running-file.ts). Writing it again clears that mismatch.
    acceptReturnedCopy: running?.isReturnedCopy ? running.write : undefined,
    markStart: () => {
      guard(stopped.remove);
      if (running) tryChange(running.write);
    },
    markStop: () => {
      tryChange(stopped.write);
      if (running) tryChange(running.remove);
    },
  };
}

/**
 * Restricts an empty, pre-created directory to its owner. A directory with files may have other
 * uses and is left unchanged.
 *
 * @returns whether only the owner has access now
 */
function restrictToOwner(path: string): boolean {
  const isOwnerOnly = (): boolean => (fs.statSync(path).mode & 0o077) === 0;
  if (isOwnerOnly() || !fs.readdirSync(path).every(leavesEmpty)) return isOwnerOnly();
  try {
    fs.chmodSync(path, DIRECTORY_MODE);
  } catch {
    // The directory belongs to another user, or its file system does not support modes.
  }
  return isOwnerOnly();
}

/** Reads the promise file. Malformed content counts as the longest possible promise. */
function readPromise(path: string): number {
  const promisePath = join(path, PROMISE_NAME);
  if (!fs.existsSync(promisePath)) return 0;
  const text = fs.readFileSync(promisePath, 'utf8');
  return /^\d{1,6}\n$/.test(text) ? Number(text) : PROMISE_MS_MAX;
}

function writePromise(path: string, promisedMs: number, guard: WriteGuard): void {
  if (promisedMs > 0) {
    guard(() => writeFileAtomically(path, PROMISE_NAME, `${promisedMs}\n`));
  } else {
    // A file that remains only delays the member's first vote after its next start.
    ignoreFailure(() => guard(() => fs.rmSync(join(path, PROMISE_NAME), { force: true })));
  }
}

function ignoreFailure(write: () => void): void {
  try {
    write();
  } catch {
    // Each caller says why the member can go on without its write.
  }
}
