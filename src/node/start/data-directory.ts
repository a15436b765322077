/**
 * The directory that holds all a member has: who it is, its log, its store. Held by one process or
 * thread at a time.
 *
 *   identity   format version, cluster and node id; text; first written when log and store exist;
 *              of one made from a snapshot also the list of members that it is started with
 *   incarnation  see incarnation-file.ts
 *   lock       see disk/directory-lock.ts
 *   promise    for how many milliseconds the member may have promised its leader to elect nobody
 *              else (read-lease-options.ts); not there if it promises nothing
 *   wal/       the log (docs/STORAGE.md)
 *   store/     the applied state
 *   set-aside-TIME/  a log and a store that were given up; kvorum never deletes them
 *   events     what a server remembers of its log (commands/server/kept-events.ts)
 *
 * Invariant: an identity file or a store means that the member has run, so its log must exist: it
 * is made before both. A member that lost its log has forgotten its vote (thesis 3.8), so it may
 * start from nothing only as a new incarnation.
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
import { type DirectoryLock, lockDirectory } from '../disk/directory-lock.ts';
import type { IncarnationKeeper, OwnIncarnation } from '../incarnation/own-incarnation.ts';
import {
  DIRECTORY_MODE,
  hasFiles,
  makeDirectory,
  unusable,
  writeWhole,
} from './directory-files.ts';
import {
  asideName,
  moveAside,
  readIncarnationFile,
  writeIncarnationFile,
} from './incarnation-file.ts';

/** Who the member is that opens a directory. */
export type DataDirectoryOptions = {
  readonly path: string;
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  /**
   * Of a directory made from a snapshot: the id that the list of members alone would give its
   * cluster.
   */
  readonly bornId?: bigint;
};

/** A data directory in use by this thread. */
export type DataDirectory = IncarnationKeeper & {
  readonly path: string;
  readonly walPath: string;
  readonly storePath: string;
  /** No identity and no store yet, or the old data was moved aside: the log may be created. */
  readonly isNew: boolean;
  /** Other users may look into it. Its files are not for them, but their names and sizes are. */
  readonly isOpenToOthers: boolean;
  /** For how long a member that ran here may have promised to elect nobody; 0 if it did not. */
  readonly promisedMs: number;
  /** Writes that down, 0 to forget it. Synchronous. Does nothing once the directory is free. */
  readonly notePromise: (promisedMs: number) => void;
  /** Writes the identity, once log and store exist. Does nothing when it is there. Synchronous. */
  readonly confirm: () => void;
  /**
   * Moves the closed log and store aside. The directory must then be closed and opened again.
   *
   * @returns where they are now
   * @throws NodeFault DirectoryUnusable
   */
  readonly setAside: (replacement: OwnIncarnation, wallMs: number) => string;
  /** Gives the directory free. */
  readonly close: () => Promise<void>;
};

/** Whose a directory is. */
export type Identity = Pick<DataDirectoryOptions, 'clusterId' | 'nodeId' | 'bornId'>;

const IDENTITY_NAME = 'identity';
const PROMISE_NAME = 'promise';
const IDENTITY_BYTES_MAX = 4096;
const IDENTITY_PATTERN =
  /^format (\d{1,9})\ncluster ([0-9a-f]{16})\nnode (\d{1,10})\n(?:born ([0-9a-f]{16})\n)?$/;
const FORMAT_PATTERN = /^format (\d{1,9})$/m;

/**
 * Opens a data directory, or makes it, and locks it.
 *
 * @throws NodeFault DirectoryUnusable, DirectoryLocked, DirectoryDamaged, DirectoryForeign,
 *   DirectoryNewer
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const path = resolve(options.path);
  let lock: DirectoryLock | undefined;
  try {
    makeDirectory(path);
    const isOpenToOthers = !closeToOthers(path);
    lock = await lockDirectory(path);
    return { ...openLocked(path, options, lock), isOpenToOthers };
  } catch (error) {
    await lock?.release();
    if (error instanceof NodeFault) throw error;
    throw unusable(path, error);
  }
}

function openLocked(
  path: string,
  options: DataDirectoryOptions,
  lock: DirectoryLock,
): Omit<DataDirectory, 'isOpenToOthers'> {
  const walPath = join(path, 'wal');
  const storePath = join(path, 'store');
  const known = checkIdentity(path, options);
  let written = known && fs.readFileSync(join(path, IDENTITY_NAME), 'utf8');
  let holdsIncarnations = written?.startsWith('format 3') ?? false;
  let file = readIncarnationFile(path);
  if (file?.moving !== undefined) moveAside(path, file.moving);
  makeDirectory(walPath);
  let isFree = false;
  const writeIdentity = (): void => {
    const text = identityText(known ?? options, holdsIncarnations);
    if (text !== written) writeWhole(path, IDENTITY_NAME, text);
    written = text;
  };
  const note = (own: OwnIncarnation, moving: string | undefined): void => {
    if (!isFree) writeIncarnationFile(path, { own, moving });
    file = { own, moving };
  };
  return {
    path,
    walPath,
    storePath,
    isNew: file?.moving !== undefined || (known === undefined && !hasFiles(storePath)),
    promisedMs: readPromise(path),
    notePromise: (promisedMs) => {
      if (!isFree) writePromise(path, promisedMs);
    },
    incarnation: () => file?.own,
    noteIncarnation: (own) => note(own, file?.moving),
    noteFormat: (holds) => {
      holdsIncarnations = holds;
      try {
        if (!isFree && written !== undefined) writeIdentity();
      } catch {
        // The next call tries again. Until then an older release refuses with a vaguer message.
      }
    },
    confirm: () => {
      writeIdentity();
      if (file?.moving !== undefined) note(file.own, undefined);
    },
    setAside: (replacement, wallMs) => {
      const name = asideName(wallMs);
      note(replacement, name);
      moveAside(path, name);
      return join(path, name);
    },
    close: () => {
      isFree = true;
      return lock.release();
    },
  };
}

/**
 * Whose directory this is; undefined when no member has run in it, or there is none.
 *
 * @throws NodeFault DirectoryUnusable, DirectoryDamaged, DirectoryNewer
 */
export function readIdentity(path: string): Identity | undefined {
  const identityPath = join(resolve(path), IDENTITY_NAME);
  try {
    return parseIdentity(fs.readFileSync(identityPath, 'utf8'), identityPath);
  } catch (error) {
    if (error instanceof NodeFault) throw error;
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    throw unusable(path, error);
  }
}

/**
 * Closes a directory that somebody made for this member. One with files in it may serve others, and
 * stays as it is.
 *
 * @returns whether it is closed now
 */
function closeToOthers(path: string): boolean {
  const isClosed = (): boolean => (fs.statSync(path).mode & 0o077) === 0;
  if (isClosed() || hasFiles(path)) return isClosed();
  try {
    fs.chmodSync(path, DIRECTORY_MODE);
  } catch {
    // It belongs to another user, or its file system knows no modes.
  }
  return isClosed();
}

/** Returns the directory's identity, if it has one. Throws if that is another member's. */
function checkIdentity(path: string, options: DataDirectoryOptions): Identity | undefined {
  const identity = readIdentity(path);
  if (identity === undefined) return undefined;
  if (identity.clusterId !== options.clusterId || identity.nodeId !== options.nodeId) {
    const what = `the directory of ${nameOf(identity)}, this is ${nameOf(options)}`;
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
    const what = `format ${format}, this kvorum knows ${DATA_DIRECTORY_FORMAT_VERSION}`;
    const remedy = 'run the kvorum that wrote it, or a newer one';
    throw new NodeFault(FaultKind.DirectoryNewer, what, { path, remedy });
  }
  const match = IDENTITY_PATTERN.exec(text);
  const [, , cluster = '', node = '', born] = match ?? [];
  if (match === null || (format !== 3 && format !== (born === undefined ? 1 : 2))) {
    throw new NodeFault(FaultKind.DirectoryDamaged, 'the identity cannot be understood', {
      path,
      remedy: 'restore the file: three lines, format, cluster and node',
    });
  }
  const identity = { clusterId: BigInt(`0x${cluster}`), nodeId: Number(node) };
  return born === undefined ? identity : { ...identity, bornId: BigInt(`0x${born}`) };
}

/** What cannot be understood is taken for the longest promise that there may be. */
function readPromise(path: string): number {
  const promisePath = join(path, PROMISE_NAME);
  if (!fs.existsSync(promisePath)) return 0;
  const text = fs.readFileSync(promisePath, 'utf8');
  return /^\d{1,6}\n$/.test(text) ? Number(text) : PROMISE_MS_MAX;
}

function writePromise(path: string, promisedMs: number): void {
  if (promisedMs > 0) writeWhole(path, PROMISE_NAME, `${promisedMs}\n`);
  else removePromise(path);
}

/** Where it cannot be removed it costs the next start as long, and nothing else. */
function removePromise(path: string): void {
  try {
    fs.rmSync(join(path, PROMISE_NAME), { force: true });
  } catch {
    // See above.
  }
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

function nameOf(who: { clusterId: bigint; nodeId: NodeId }): string {
  return `node ${who.nodeId} of cluster ${clusterName(who.clusterId)}`;
}
