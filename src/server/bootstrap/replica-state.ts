/**
 * The `replica` file in the data directory of a server that runs with `--replicas`.
 *
 *   member    it has joined its cluster, or has finished founding it
 *   removed   its member was removed; the data stays until the replica is a member again
 */

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { lockDirectory } from '../../node/disk/directory-lock.ts';
import {
  makeDirectory,
  syncDirectory,
  unusableFault,
  writeFileAtomically,
} from '../../node/start/directory-files.ts';

/** The content of the file. */
export type ReplicaState = 'member' | 'removed';

const NAME = 'replica';

/** What a member leaves in its directory. Anything else there is not deleted. */
const MEMBER_FILES = [
  'identity',
  'incarnation',
  'promise',
  'origin',
  'timeline',
  'events',
  'wal',
  'store',
  'store.incoming',
];

/** Returns undefined if there is no file. Data is never deleted because of a corrupt one. */
export function readReplicaState(dataDir: string): ReplicaState | undefined {
  const path = join(dataDir, NAME);
  if (!existsSync(path)) return undefined;
  return readFileSync(path, 'utf8') === 'removed\n' ? 'removed' : 'member';
}

/** Writes the file. @throws NodeFault DirectoryUnusable */
export function writeReplicaState(dataDir: string, state: ReplicaState): void {
  try {
    makeDirectory(dataDir);
  } catch (cause) {
    throw unusableFault(dataDir, cause);
  }
  writeFileAtomically(dataDir, NAME, `${state}\n`);
}

/** Records the removal if that is why the node stopped or did not start. @throws NodeFault */
export function recordRemoval(dataDir: string, cause: unknown): void {
  const isRemoved = cause instanceof NodeFault && cause.kind === FaultKind.MemberRemoved;
  if (isRemoved) writeReplicaState(dataDir, 'removed');
}

/**
 * Deletes a removed member's data, and then the file, so that a crash in between repeats it.
 *
 * @throws NodeFault DirectoryLocked (as rejection)
 */
export async function resetReplica(dataDir: string): Promise<void> {
  const state = readReplicaState(dataDir);
  if (state === undefined) return;
  const lock = await lockDirectory(dataDir);
  try {
    for (const name of state === 'removed' ? [...MEMBER_FILES, NAME] : [NAME]) {
      rmSync(join(dataDir, name), { recursive: true, force: true });
      syncDirectory(dataDir);
    }
  } finally {
    await lock.release();
  }
}
