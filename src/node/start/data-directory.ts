/**
 * The data directory, which holds a member's identity, WAL and store. Only one process or thread
 * may hold it at a time.
 *
 *   identity   format version, cluster id and node id, as text; first written once WAL and store
 *              exist; a restored directory also has the cluster id derived from its member list
 *   incarnation  see incarnation-file.ts
 *   conflict, ancestors  see standing-files.ts
 *   lock       see disk/directory-lock.ts
 *   running    see running-file.ts
 *   promise    for how many milliseconds the member may have promised its leader not to elect
 *              another (read-lease-options.ts); absent if it makes no such promise
 *   wal/       the write-ahead log (docs/internals/storage.md#write-ahead-log)
 *   store/     the applied state
 *   set-aside-TIME/  a discarded WAL, with or without its store; kvorum never deletes them
 *   events     the server's recent log events (server/log/kept-events.ts)
 *
 * Invariant: an identity file or a store means that the member has run, so its WAL must exist,
 * because the WAL is created before both. A member that lost its WAL has forgotten its vote (Raft
 * thesis 3.8), so it may start empty only as a new incarnation.
 */

import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import {
  DATA_DIRECTORY_FORMAT_VERSION,
  FaultKind,
  NodeFault,
  type NodeId,
  PROMISE_MS_MAX,
} from '../../../include/node.ts';
import { codeOf } from '../../base/errors.ts';
import { type DirectoryLock, lockDirectory } from '../disk/directory-lock.ts';
import { type DirectoryPin, pinDirectory } from '../disk/directory-pin.ts';
import type { IncarnationStorage, OwnIncarnation } from '../standing/own-incarnation.ts';
import {
  DIRECTORY_MODE,
  hasFiles,
  makeDirectory,
  unusableFault,
  writeFileAtomically,
} from './directory-files.ts';
import {
  asideName,
  moveAside,
  readIncarnationFile,
  writeIncarnationFile,
} from './incarnation-file.ts';
import { openRunningFile, type RunningFile } from './running-file.ts';
import { openStandingFiles } from './standing-files.ts';

/** The path of a data directory, and the identity of the member that opens it. */
export type DataDirectoryOptions = {
  readonly path: string;
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  /** For a restored directory, the cluster id derived from the member list alone. */
  readonly bornId?: bigint;
  readonly volume?: EtcdVolume | undefined;
};

/** The directory around `member/` in etcd's layout, which tools for etcd copy and put back. */
export type EtcdVolume = {
  readonly path: string;
  /** Whether to do without the lock's socket file, which some of those tools cannot copy. */
  readonly hasOnlyRegularFiles: boolean;
};

/** A data directory in use by this thread. */
export type DataDirectory = IncarnationStorage & {
  readonly path: string;
  readonly walPath: string;
  readonly storePath: string;
  /** No identity and no store yet, or the old data was moved aside: the log may be created. */
  readonly isNew: boolean;
  /** Other OS users can list the directory. They see file names and sizes, but no content. */
  readonly isOpenToOthers: boolean;
  /** Whether the directory had format 3 when it was opened. */
  readonly holdsIncarnations: boolean;
  /** For how long an earlier run may have promised not to elect another leader, or 0. */
  readonly promisedMs: number;
  /** Persists that duration; 0 removes it. Synchronous. Does nothing after `close`. */
  readonly savePromise: (promisedMs: number) => void;
  /** Set if the files are a running member's copy that was put back. Call it to use them. */
  readonly acceptReturnedCopy?: (() => void) | undefined;
  /** Writes the identity file if needed. Call it once the WAL and the store exist. Synchronous. */
  readonly confirm: () => void;
  /**
   * Moves the closed log and store aside. The directory must then be closed and opened again.
   *
   * @returns where they are now
   * @throws NodeFault DirectoryUnusable
   */
  readonly setAside: (replacement: OwnIncarnation, wallMs: number) => string;
  /**
   * Moves the WAL aside, which must not be open, and keeps the store. A new WAL may then be
   * created.
   *
   * @returns where the WAL is now, or undefined if it had no files
   * @throws NodeFault DirectoryUnusable
   */
  readonly setLogAside: (replacement: OwnIncarnation, wallMs: number) => string | undefined;
  /** Unlocks the directory. */
  readonly close: () => Promise<void>;
};

/** The cluster and node that a directory belongs to. */
export type Identity = Pick<DataDirectoryOptions, 'clusterId' | 'nodeId' | 'bornId'>;

const IDENTITY_NAME = 'identity';
const INCARNATIONS_FORMAT = 'format 3';
const PROMISE_NAME = 'promise';
const IDENTITY_BYTES_MAX = 4096;
const IDENTITY_PATTERN =
  /^format (\d{1,9})\ncluster ([0-9a-f]{16})\nnode (\d{1,10})\n(?:born ([0-9a-f]{16})\n)?$/;
const FORMAT_PATTERN = /^format (\d{1,9})$/m;

/**
 * Opens or creates a data directory, and locks it.
 *
 * @throws NodeFault DirectoryUnusable, DirectoryLocked, DirectoryCorrupt, DirectoryForeign,
 *   DirectoryNewer
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const path = resolve(options.path);
  let pin: DirectoryPin | undefined;
  let lock: DirectoryLock | undefined;
  try {
    makeDirectory(path);
    pin = pinDirectory(path);
    const isOpenToOthers = !restrictToOwner(path);
    lock = await lockDirectory(path, options.volume?.hasOnlyRegularFiles !== true);
    pin.check();
    const running = options.volume && openRunningFile(path, options.volume.path);
    const directory = { ...openLocked(path, options, lock, pin), isOpenToOthers };
    return running === undefined ? directory : withRunningFile(directory, running);
  } catch (error) {
    pin?.release();
    await lock?.release();
    if (error instanceof NodeFault) throw error;
    throw unusableFault(path, error);
  }
}

function withRunningFile(directory: DataDirectory, running: RunningFile): DataDirectory {
  const ifInPlace = (change: () => void): void =>
    tryTo(() => {
      directory.checkInPlace();
      change();
    });
  return {
    ...directory,
    acceptReturnedCopy: running.isReturnedCopy ? running.write : undefined,
    confirm: () => {
      directory.confirm();
      ifInPlace(running.write);
    },
    close: () => {
      ifInPlace(running.remove);
      return directory.close();
    },
  };
}

function openLocked(
  path: string,
  options: DataDirectoryOptions,
  lock: DirectoryLock,
  pin: DirectoryPin,
): Omit<DataDirectory, 'isOpenToOthers'> {
  const walPath = join(path, 'wal');
  const storePath = join(path, 'store');
  const known = checkIdentity(path, options);
  let file = readIncarnationFile(path);
  if (file?.moving !== undefined) moveAside(path, file.moving);
  let isUnlocked = false;
  /** Changes the directory's files, unless this member no longer holds it. */
  const change = (write: () => void): void => {
    if (isUnlocked) return;
    pin.check();
    write();
  };
  const standing = openStandingFiles(path, change);
  const { writeIdentity, ...format } = openIdentityFile(path, known, options, change);
  makeDirectory(walPath);
  let walPin = pinDirectory(walPath);
  const save = (own: OwnIncarnation, moving: string | undefined): void => {
    change(() => writeIncarnationFile(path, { own, moving }));
    file = { own, moving };
  };
  return {
    ...standing,
    ...format,
    path,
    bornId: (known ?? options).bornId,
    walPath,
    storePath,
    isNew: file?.moving !== undefined || (known === undefined && !hasFiles(storePath)),
    promisedMs: readPromise(path),
    savePromise: (ms) => writePromise(path, ms, change),
    incarnation: () => file?.own,
    saveIncarnation: (own) => save(own, file?.moving),
    checkInPlace: () => change(walPin.check),
    confirm: () => {
      writeIdentity();
      if (file?.moving !== undefined) save(file.own, undefined);
    },
    setAside: (replacement, wallMs) => {
      const name = asideName(wallMs);
      save(replacement, name);
      moveAside(path, name);
      return join(path, name);
    },
    setLogAside: (replacement, wallMs) => {
      // The incarnation changes first, so after a crash the next start repeats the rest.
      save(replacement, undefined);
      if (!hasFiles(walPath)) return undefined;
      const name = asideName(wallMs);
      moveAside(path, name, ['wal']);
      makeDirectory(walPath);
      walPin.release();
      walPin = pinDirectory(walPath);
      return join(path, name);
    },
    close: () => {
      isUnlocked = true;
      for (const held of [pin, walPin]) held.release();
      return lock.release();
    },
  };
}

/** Keeps the identity file of a held directory in step with its format. */
function openIdentityFile(
  path: string,
  known: Identity | undefined,
  given: Identity,
  change: (write: () => void) => void,
): Pick<DataDirectory, 'holdsIncarnations' | 'saveFormat' | 'saveBornId'> & {
  readonly writeIdentity: () => void;
} {
  let written = known && fs.readFileSync(join(path, IDENTITY_NAME), 'utf8');
  let holdsIncarnations = written?.startsWith(INCARNATIONS_FORMAT) ?? false;
  let identity = known ?? given;
  const writeIdentity = (): void => {
    const text = identityText(identity, holdsIncarnations);
    if (text !== written) change(() => writeFileAtomically(path, IDENTITY_NAME, text));
    written = text;
  };
  const saveFormat = (holds: boolean): void => {
    holdsIncarnations = holds;
    if (written !== undefined) tryTo(writeIdentity);
  };
  const saveBornId = (bornId: bigint): void => {
    identity = { ...identity, bornId };
    if (written !== undefined) writeIdentity();
  };
  return { holdsIncarnations, saveFormat, saveBornId, writeIdentity };
}

/**
 * Makes a change whose failure must not stop the member: a promise that remains delays the next
 * start, the next saveFormat writes the identity again, and a full disk cannot take `running`.
 */
function tryTo(write: () => void): void {
  try {
    write();
  } catch {
    // See above.
  }
}

/** Replaces the identity of a directory that the caller holds. @throws NodeFault */
export function rewriteIdentity({ path }: DataDirectory, identity: Identity): void {
  writeFileAtomically(path, IDENTITY_NAME, identityText(identity, false));
}

/**
 * Returns a directory's identity, or undefined if it is missing or no member has run in it.
 *
 * @throws NodeFault DirectoryUnusable, DirectoryCorrupt, DirectoryNewer
 */
export function readIdentity(path: string): Identity | undefined {
  const identityPath = join(resolve(path), IDENTITY_NAME);
  try {
    return parseIdentity(fs.readFileSync(identityPath, 'utf8'), identityPath);
  } catch (error) {
    if (error instanceof NodeFault) throw error;
    if (codeOf(error) === 'ENOENT') return undefined;
    throw unusableFault(path, error);
  }
}

/** Returns what `DataDirectory.holdsIncarnations` would be. @throws file system errors */
export function hasIncarnationsFormat(path: string): boolean {
  const file = join(path, IDENTITY_NAME);
  return fs.existsSync(file) && fs.readFileSync(file, 'utf8').startsWith(INCARNATIONS_FORMAT);
}

/**
 * Restricts an empty, pre-created directory to its owner. A directory with files may have other
 * uses and is left unchanged.
 *
 * @returns whether only the owner has access now
 */
function restrictToOwner(path: string): boolean {
  const isClosed = (): boolean => (fs.statSync(path).mode & 0o077) === 0;
  if (isClosed() || hasFiles(path)) return isClosed();
  try {
    fs.chmodSync(path, DIRECTORY_MODE);
  } catch {
    // The directory belongs to another user, or its file system does not support modes.
  }
  return isClosed();
}

/** Returns the directory's identity, if it has one. Throws if that is another member's. */
export function checkIdentity(path: string, options: Identity): Identity | undefined {
  const identity = readIdentity(path);
  if (identity === undefined) return undefined;
  if (identity.clusterId !== options.clusterId || identity.nodeId !== options.nodeId) {
    const what =
      `the data directory belongs to ${nameOf(identity)}, ` + `but this is ${nameOf(options)}`;
    throw new NodeFault(FaultKind.DirectoryForeign, what, {
      path: join(path, IDENTITY_NAME),
      remedy:
        'give each node its own data directory, and keep nodes.conf as it was at its first start',
    });
  }
  return identity;
}

function parseIdentity(text: string, path: string): Identity {
  const format = Number(FORMAT_PATTERN.exec(text.slice(0, IDENTITY_BYTES_MAX))?.[1] ?? 0);
  if (format > DATA_DIRECTORY_FORMAT_VERSION) {
    const what =
      `the data directory has format ${format}, but this release supports up to format ` +
      `${DATA_DIRECTORY_FORMAT_VERSION}`;
    const remedy = 'run the release that wrote it, or a newer one';
    throw new NodeFault(FaultKind.DirectoryNewer, what, { path, remedy });
  }
  const match = IDENTITY_PATTERN.exec(text);
  const [, , cluster = '', node = '', born] = match ?? [];
  if (match === null || (format !== 3 && format !== (born === undefined ? 1 : 2))) {
    throw new NodeFault(FaultKind.DirectoryCorrupt, 'the identity file cannot be parsed', {
      path,
      remedy: 'restore the file, which has three lines: format, cluster and node',
    });
  }
  const identity = { clusterId: BigInt(`0x${cluster}`), nodeId: Number(node) };
  return born === undefined ? identity : { ...identity, bornId: BigInt(`0x${born}`) };
}

/** Reads the promise file. Malformed content counts as the longest possible promise. */
function readPromise(path: string): number {
  const promisePath = join(path, PROMISE_NAME);
  if (!fs.existsSync(promisePath)) return 0;
  const text = fs.readFileSync(promisePath, 'utf8');
  return /^\d{1,6}\n$/.test(text) ? Number(text) : PROMISE_MS_MAX;
}

function writePromise(path: string, promisedMs: number, change: (write: () => void) => void): void {
  if (promisedMs > 0) change(() => writeFileAtomically(path, PROMISE_NAME, `${promisedMs}\n`));
  else tryTo(() => change(() => fs.rmSync(join(path, PROMISE_NAME), { force: true })));
}

/** Names the oldest format that fits, so that older releases refuse only what they cannot read. */
function identityText({ clusterId, nodeId, bornId }: Identity, holdsIncarnations: boolean): string {
  const oldFormat = bornId === undefined ? 1 : 2;
  const lines = [
    `format ${holdsIncarnations ? 3 : oldFormat}`,
    `cluster ${clusterName(clusterId)}`,
    `node ${nodeId}`,
    ...(bornId === undefined ? [] : [`born ${clusterName(bornId)}`]),
  ];
  return `${lines.join('\n')}\n`;
}

function clusterName(id: bigint): string {
  return id.toString(16).padStart(16, '0');
}

function nameOf(owner: { clusterId: bigint; nodeId: NodeId }): string {
  return `node ${owner.nodeId} of cluster ${clusterName(owner.clusterId)}`;
}
