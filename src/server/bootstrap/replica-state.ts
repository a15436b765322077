/**
 * The `replica` file in the data directory of a server that runs with `--replicas`.
 *
 *   member    it has joined its cluster, or has finished founding it
 *   removed   its member was removed; the data stays until the replica is a member again
 *
 * While that data is being moved aside, a second line names the target: `moving set-aside-TIME`.
 * A format line comes first (versioned-file.ts).
 */

import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { createSystemClock } from '../../base/clock.ts';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import { lockDirectory } from '../../node/disk/directory-lock.ts';
import {
  makeDirectory,
  unusableFault,
  writeFileAtomically,
} from '../../node/start/directory-files.ts';
import { MEMBER_FILES } from '../../node/start/directory-table.ts';
import { asideName } from '../../node/start/incarnation-file.ts';
import { formatLine, readVersionedFile, type VersionedFile } from './versioned-file.ts';

/** The content of the file. */
export type ReplicaState = 'member' | 'removed';

const FILE: VersionedFile = { name: 'replica', version: 1 };
const REMOVED_PATTERN = /^removed\n(?:moving (set-aside-[0-9TZ-]+)\n)?$/;

/**
 * Returns undefined if there is no file. Data is never moved because of a corrupt one.
 *
 * @throws NodeFault DirectoryNewer
 */
export function readReplicaState(dataDir: string): ReplicaState | undefined {
  const text = readVersionedFile(dataDir, FILE);
  if (text === undefined) return undefined;
  return REMOVED_PATTERN.test(text) ? 'removed' : 'member';
}

/** Writes the file. @throws NodeFault DirectoryUnusable */
export function writeReplicaState(dataDir: string, state: ReplicaState): void {
  try {
    makeDirectory(dataDir);
  } catch (cause) {
    throw unusableFault(dataDir, cause);
  }
  writeFileAtomically(dataDir, FILE.name, `${formatLine(FILE)}${state}\n`);
}

/** Records the removal if that is why the node stopped or did not start. @throws NodeFault */
export function recordRemoval(dataDir: string, cause: unknown): void {
  const isRemoved = cause instanceof NodeFault && cause.kind === FaultKind.MemberRemoved;
  if (isRemoved) writeReplicaState(dataDir, 'removed');
}

/**
 * Moves a removed member's data aside, and then deletes the file, so that the next start finishes
 * the move after a crash.
 *
 * @returns where the data is now, or undefined if there was none
 * @throws NodeFault DirectoryLocked, DirectoryUnusable (as rejection)
 */
export async function resetReplica(dataDir: string): Promise<string | undefined> {
  const state = readReplicaState(dataDir);
  if (state === undefined) return undefined;
  const lock = await lockDirectory(dataDir);
  try {
    const target = state === 'removed' ? moveMemberAside(dataDir) : undefined;
    rmSync(join(dataDir, FILE.name));
    syncDirectoryNow(dataDir);
    return target;
  } catch (cause) {
    throw cause instanceof NodeFault ? cause : unusableFault(dataDir, cause);
  } finally {
    await lock.release();
  }
}

function moveMemberAside(dataDir: string): string {
  const begun = REMOVED_PATTERN.exec(readVersionedFile(dataDir, FILE) ?? '')?.[1];
  const name = begun ?? asideName(createSystemClock().wallMs());
  writeFileAtomically(dataDir, FILE.name, `${formatLine(FILE)}removed\nmoving ${name}\n`);
  const target = join(dataDir, name);
  makeDirectory(target);
  for (const file of MEMBER_FILES) {
    if (existsSync(join(dataDir, file))) renameSync(join(dataDir, file), join(target, file));
  }
  syncDirectoryNow(target);
  syncDirectoryNow(dataDir);
  return target;
}
