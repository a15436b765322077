/**
 * Keeps a member's WAL on a disk of its own, in kvorum's subdirectory of `--wal-dir`:
 *
 *   kvorum-wal/owner                 pairs it with one data directory (wal-pairing.ts)
 *   kvorum-wal/lock                  keeps other processes out
 *   kvorum-wal/log-5f0c2a1e9b3d4c78/ the segments of one WAL
 *   kvorum-wal/draft/                a WAL that is being copied here
 *
 * The data directory's `wal` is then a symbolic link to its WAL. All other code uses that path.
 * Setting a WAL aside moves only the link, and the next WAL gets another name.
 *
 * Invariant: a link that leads nowhere stops the start. Only an operator removes it.
 */

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, dirname, join, resolve, sep } from 'node:path';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { isDiskFullError, messageOf } from '../../base/errors.ts';
import { reportStartProgress } from '../../base/start-progress.ts';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import { type DirectoryLock, lockDirectory } from '../disk/directory-lock.ts';
import { segmentSequence } from '../wal/segment-header.ts';
import { checkCreatable, hasFiles, isExisting, makeDirectory } from './directory-files.ts';
import { isMovingWal, readIdentity, saveMovingWal } from './identity-file.ts';
import {
  checkPairing,
  giveUpRemedy,
  OWNER_NAME,
  PAIRING_NAME,
  type PairingFacts,
  readPairing,
  writePairing,
} from './wal-pairing.ts';

/** Where an open data directory keeps its WAL. */
export type WalDirectory = {
  /** Makes `wal` lead to a directory in the right place. The WAL must be closed. */
  readonly place: () => void;
  /** Raises the count in both directories, so that earlier copies of either no longer match. */
  readonly advance: () => void;
  readonly release: () => Promise<void>;
};

/** kvorum's subdirectory of `--wal-dir`. */
export const HOME_NAME = 'kvorum-wal';

const DRAFT_NAME = 'draft';

/**
 * Where the original of a WAL is while a link takes its place. Every opening deletes it, so it has
 * a name that no operator would choose.
 */
const MOVED_NAME = 'wal.moved-7c1e94b0';

/** A link of any other form is an operator's, and counts as a plain directory. */
const TARGET_PATTERN = new RegExp(`/${HOME_NAME}/log-[0-9a-f]{16}$`);

/** Returns the `--wal-dir` that a data directory links to, if any. @throws file system errors */
export function linkedWalDir(dataDir: string): string | undefined {
  const target = linkTargetOf(dataDir);
  return target && dirname(dirname(target));
}

/**
 * Checks that a data directory, which need not exist, may start with its WAL. Changes nothing.
 *
 * @param walDir the flag; without it, the directory that the link names
 * @returns undefined if the WAL is in the data directory, and stays there
 * @throws NodeFault
 */
function checkWalDirectory(dataDir: string, walDir?: string): PairingFacts | undefined {
  // The flag can correct only kvorum's own link.
  if (linkTargetOf(dataDir) === undefined) checkWalLink(dataDir);
  const home = homeOf(dataDir, walDir);
  if (home === undefined) return undefined;
  return inHome(home, () => {
    // The opening undoes a move whose link leads nowhere yet.
    const target = isMovingWal(dataDir) ? undefined : linkTargetOf(dataDir);
    const isPresent = target !== undefined && isExisting(join(home, basename(target)));
    const facts: PairingFacts = {
      dataDir,
      home,
      own: readPairing(join(dataDir, PAIRING_NAME)),
      owner: readPairing(join(home, OWNER_NAME)),
      log: target === undefined ? 'unlinked' : isPresent ? 'present' : 'missing',
    };
    checkPairing(facts);
    checkNotShared(facts);
    return facts;
  });
}

/** Refuses a `wal` that is a link to nothing. @throws NodeFault LogMissing; file system errors */
export function checkWalLink(dataDir: string): void {
  const path = join(dataDir, 'wal');
  if (isExisting(path) || !fs.lstatSync(path, { throwIfNoEntry: false })) return;
  const what = `the WAL of ${dataDir} is missing`;
  const remedy = `mount its disk, or correct the link with ln -sfn. ${giveUpRemedy(dataDir)}`;
  const target = resolve(dataDir, fs.readlinkSync(path));
  throw new NodeFault(FaultKind.LogMissing, what, { path: target, remedy });
}

/**
 * Checks that `wal` leads to the WAL that belongs to a directory's store. A directory that was kept
 * after a restore passes, although its successor owns the WAL directory: that has another WAL.
 *
 * @throws NodeFault; file system errors
 */
export function checkWalReadable(dataDir: string): void {
  checkWalLink(dataDir);
  const home = homeOf(dataDir, undefined);
  if (home === undefined) return;
  const own = readPairing(join(dataDir, PAIRING_NAME));
  if (readPairing(join(home, OWNER_NAME))?.id === own?.id) checkWalDirectory(dataDir);
}

/** Also checks that this user could write to `--wal-dir`. Changes nothing. @throws NodeFault */
export function checkWalDirectoryUsable(dataDir: string, walDir: string | undefined): void {
  const home = checkWalDirectory(dataDir, walDir)?.home;
  if (home !== undefined) inHome(home, () => checkCreatable(home));
}

/**
 * Checks, locks and pairs the WAL directory of a data directory that the caller has locked.
 *
 * @throws NodeFault; file system errors of the data directory (as rejection)
 */
export async function openWalDirectory(
  dataDir: string,
  walDir: string | undefined,
  usesSocketFile: boolean,
): Promise<WalDirectory> {
  settleMove(dataDir);
  // This check comes first, so that nothing is created at the mount point of a missing disk.
  const home = checkWalDirectory(dataDir, walDir)?.home;
  if (home === undefined) {
    const place = (): void => makeDirectory(join(dataDir, 'wal'));
    return { place, advance: () => {}, release: async () => {} };
  }
  const lock = await lockHome(home, usesSocketFile);
  try {
    // Another process may have claimed the directory before the lock was taken.
    const advance = pair(checkWalDirectory(dataDir, walDir)!);
    const target = linkTargetOf(dataDir);
    if (target !== undefined && dirname(target) !== home) {
      link(dataDir, join(home, basename(target)));
    }
    const place = (): void => inHome(home, () => placeWal(dataDir, home));
    return { place, advance, release: lock.release };
  } catch (cause) {
    await lock.release();
    throw cause;
  }
}

function homeOf(dataDir: string, walDir: string | undefined): string | undefined {
  const given = walDir === undefined ? undefined : resolve(walDir);
  if (given === undefined || given === join(dataDir, 'wal')) {
    const target = linkTargetOf(dataDir);
    return target && dirname(target);
  }
  const home = join(given, HOME_NAME);
  if (!['wal', 'store'].some((name) => home.startsWith(join(dataDir, name, sep)))) return home;
  const what = "--wal-dir is inside the data directory's own wal/ or store/";
  const remedy = 'set it to a directory on another disk, or leave it out';
  throw new NodeFault(FaultKind.Configuration, what, { path: given, remedy });
}

function linkTargetOf(dataDir: string): string | undefined {
  const path = join(dataDir, 'wal');
  if (!fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return undefined;
  const target = resolve(dataDir, fs.readlinkSync(path));
  return TARGET_PATTERN.test(target) ? target : undefined;
}

/** A copy of the data directory has the same record and link, and would write to the same WAL. */
function checkNotShared({ dataDir, home, owner }: PairingFacts): void {
  if (owner === undefined || isSameDirectory(owner.dataDir, dataDir)) return;
  if (!isSameDirectory(`${owner.dataDir}/wal/..`, home)) return;
  const what = `this is a copy of ${owner.dataDir}, which still uses the WAL in ${home}`;
  const remedy =
    'copy the WAL directory too and set --wal-dir to that copy, or move the original away';
  throw new NodeFault(FaultKind.LogForeign, what, { path: dataDir, remedy });
}

function isSameDirectory(one: string, other: string): boolean {
  if (!fs.existsSync(one) || !fs.existsSync(other)) return false;
  const [a, b] = [fs.statSync(one, { bigint: true }), fs.statSync(other, { bigint: true })];
  return a.dev === b.dev && a.ino === b.ino;
}

async function lockHome(home: string, usesSocketFile: boolean): Promise<DirectoryLock> {
  try {
    makeDirectory(home);
    return await lockDirectory(home, usesSocketFile);
  } catch (cause) {
    if (!(cause instanceof NodeFault)) throw unusableHomeFault(home, cause);
    const remedy = 'stop that process, or give this member its own --wal-dir';
    const what = 'another kvorum process is using this WAL directory';
    throw new NodeFault(cause.kind, what, { path: home, remedy, cause });
  }
}

/** Claims a free WAL directory, and returns `advance`. @throws NodeFault DirectoryUnusable */
function pair({ dataDir, home, own, owner }: PairingFacts): WalDirectory['advance'] {
  const [ownFile, ownerFile] = [join(dataDir, PAIRING_NAME), join(home, OWNER_NAME)];
  let pairing = owner === undefined ? { id: generateId(), count: 0, dataDir } : own!;
  if (owner === undefined) {
    // In the other order, a crash would leave a WAL directory that seems to be another's.
    writePairing(ownFile, pairing);
    inHome(home, () => writePairing(ownerFile, pairing));
  }
  return () => {
    const next = { id: pairing.id, count: pairing.count + 1, dataDir };
    writePairing(ownerFile, next);
    writePairing(ownFile, next);
    pairing = next;
  };
}

function placeWal(dataDir: string, home: string): void {
  if (linkTargetOf(dataDir) !== undefined) return;
  const path = join(dataDir, 'wal');
  const target = join(home, `log-${generateId()}`);
  if (!hasFiles(path)) {
    makeDirectory(target);
    fs.rmSync(path, { recursive: true, force: true });
    link(dataDir, target);
  } else if (readIdentity(dataDir) !== undefined) {
    // Without an identity file nothing could mark the move, so it waits for the next start.
    moveWal(dataDir, target);
  }
}

/**
 * Moves the WAL out of the data directory. No rename can replace a directory with a link, and
 * the gap would look like a lost WAL, so the identity file marks the move.
 */
function moveWal(dataDir: string, target: string): void {
  const path = join(dataDir, 'wal');
  const draft = join(dirname(target), DRAFT_NAME);
  copySegments(path, draft);
  saveMovingWal(dataDir, true);
  fs.renameSync(path, join(dataDir, MOVED_NAME));
  link(dataDir, target);
  fs.renameSync(draft, target);
  settleMove(dataDir);
}

/** Completes a move whose link leads to the copy, and undoes any other. */
function settleMove(dataDir: string): void {
  const path = join(dataDir, 'wal');
  const moved = join(dataDir, MOVED_NAME);
  if (isMovingWal(dataDir)) {
    if (fs.existsSync(path)) {
      // The copy's name must be durable before the original goes.
      syncDirectoryNow(`${path}/..`);
    } else {
      fs.rmSync(path, { force: true });
      fs.renameSync(moved, path);
    }
    syncDirectoryNow(dataDir);
    saveMovingWal(dataDir, false);
  }
  fs.rmSync(moved, { recursive: true, force: true });
}

function copySegments(from: string, to: string): void {
  fs.rmSync(to, { recursive: true, force: true });
  makeDirectory(to);
  for (const name of fs.readdirSync(from).filter((each) => segmentSequence(each) > 0)) {
    const bytes = fs.readFileSync(join(from, name));
    fs.writeFileSync(join(to, name), bytes, { mode: 0o600, flush: true });
    reportStartProgress();
  }
  syncDirectoryNow(to);
}

/** Creates or replaces the link, atomically and durably. */
function link(dataDir: string, target: string): void {
  const draft = join(dataDir, 'wal.tmp');
  fs.rmSync(draft, { force: true });
  fs.symlinkSync(target, draft);
  fs.renameSync(draft, join(dataDir, 'wal'));
  syncDirectoryNow(dataDir);
}

function generateId(): string {
  return randomBytes(8).toString('hex');
}

/** Runs a step, and reports a system error as one of the WAL directory. */
function inHome<T>(home: string, step: () => T): T {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof NodeFault)) throw unusableHomeFault(home, error);
    const isOfHome = error.kind === FaultKind.DirectoryUnusable && error.path === home;
    throw isOfHome ? unusableHomeFault(home, error.cause) : error;
  }
}

function unusableHomeFault(home: string, cause: unknown): NodeFault {
  const remedy = isDiskFullError(cause)
    ? 'free space on its disk, and start the member again'
    : 'give it to this user with chown -R, or set --wal-dir to a directory that it can write to';
  const what = `the WAL directory cannot be used: ${messageOf(cause)}`;
  return new NodeFault(FaultKind.DirectoryUnusable, what, { path: home, remedy, cause });
}
