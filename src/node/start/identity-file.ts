/**
 * A data directory's `identity` file, which names the member that owns the directory. It keeps a
 * member from starting on the log and the votes of another.
 *
 *   format 3                    the format of the whole directory
 *   cluster 5f0c2a1e9b3d4c78
 *   node 2
 *   born 91d2c07a6e5b3f14       only after a restore or a move (ClusterIds in include/standing.ts)
 *
 * While the WAL moves to another disk (wal-directory.ts), the line `format 4` precedes these.
 */

import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import {
  DATA_DIRECTORY_FORMAT_VERSION,
  FaultKind,
  NodeFault,
  type NodeId,
} from '../../../include/node.ts';
import { codeOf } from '../../base/errors.ts';
import { unusableFault, type WriteGuard, writeFileAtomically } from './directory-files.ts';

/** The cluster and node that a directory belongs to. */
export type Identity = {
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  /** The cluster id that the member list implies, if a restore or a move left another. */
  readonly bornId?: bigint;
};

/** The identity file of an open directory. Each function throws NodeFault if its write fails. */
export type IdentityFile = {
  /** Whether the file had format 3 when it was opened. */
  readonly holdsIncarnations: boolean;
  /** Creates the file, or updates it. Until it exists, the two functions below write nothing. */
  readonly write: () => void;
  readonly saveFormat: () => void;
  readonly saveBornId: (bornId: bigint) => void;
};

/** The name of the file. */
export const IDENTITY_NAME = 'identity';

const INCARNATIONS_FORMAT = 'format 3';
const MOVING_WAL_LINE = 'format 4\n';
const IDENTITY_BYTES_MAX = 4096;
const IDENTITY_PATTERN =
  /^format (\d{1,9})\ncluster ([0-9a-f]{16})\nnode (\d{1,10})\n(?:born ([0-9a-f]{16})\n)?$/;
const FORMAT_PATTERN = /^format (\d{1,9})$/m;

/**
 * Opens the identity file of a directory that the caller has locked.
 *
 * @param stored the result of checkIdentity
 * @param given the identity to write if none is stored
 */
export function openIdentityFile(
  path: string,
  stored: Identity | undefined,
  given: Identity,
  guard: WriteGuard,
): IdentityFile {
  let written = stored && fs.readFileSync(join(path, IDENTITY_NAME), 'utf8');
  let holdsIncarnations = written?.startsWith(INCARNATIONS_FORMAT) ?? false;
  let identity = stored ?? given;
  const write = (): void => {
    const text = identityText(identity, holdsIncarnations);
    if (text !== written) guard(() => writeFileAtomically(path, IDENTITY_NAME, text));
    written = text;
  };
  // If the file existed before the WAL, a crash would leave a directory that seems to have lost it.
  const update = (): void => {
    if (written !== undefined) write();
  };
  return {
    holdsIncarnations,
    write,
    saveFormat: () => {
      holdsIncarnations = true;
      update();
    },
    saveBornId: (bornId) => {
      identity = { ...identity, bornId };
      update();
    },
  };
}

/** Replaces the identity of a locked directory whose data was set aside. @throws NodeFault */
export function rewriteIdentity({ path }: { readonly path: string }, identity: Identity): void {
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
    return parseIdentity(readText(path), identityPath);
  } catch (error) {
    if (error instanceof NodeFault) throw error;
    if (codeOf(error) === 'ENOENT') return undefined;
    throw unusableFault(path, error);
  }
}

/** Returns what `DataDirectory.holdsIncarnations` would be. @throws file system errors */
export function hasIncarnationsFormat(path: string): boolean {
  return startsWith(path, INCARNATIONS_FORMAT);
}

/** Returns whether a move of the WAL has begun and not ended. @throws file system errors */
export function isMovingWal(path: string): boolean {
  return startsWith(path, MOVING_WAL_LINE);
}

/** Records that in a locked directory that has an identity. @throws NodeFault; system errors */
export function saveMovingWal(path: string, isMoving: boolean): void {
  writeFileAtomically(path, IDENTITY_NAME, `${isMoving ? MOVING_WAL_LINE : ''}${readText(path)}`);
}

function startsWith(path: string, text: string): boolean {
  const file = join(path, IDENTITY_NAME);
  return fs.existsSync(file) && fs.readFileSync(file, 'utf8').startsWith(text);
}

/** Reads the file without the line that marks a move. */
function readText(path: string): string {
  const text = fs.readFileSync(join(path, IDENTITY_NAME), 'utf8');
  return text.startsWith(MOVING_WAL_LINE) ? text.slice(MOVING_WAL_LINE.length) : text;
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
  // Format 1 has no `born` line, format 2 has one, and format 3 may have one.
  if (match === null || (format !== 3 && format !== (born === undefined ? 1 : 2))) {
    throw new NodeFault(FaultKind.DirectoryCorrupt, 'the identity file cannot be parsed', {
      path,
      remedy: 'restore the file, which has three lines: format, cluster and node',
    });
  }
  const identity = { clusterId: BigInt(`0x${cluster}`), nodeId: Number(node) };
  return born === undefined ? identity : { ...identity, bornId: BigInt(`0x${born}`) };
}

/** Names the oldest format that fits. Format 3 marks data that holds incarnations. */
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
