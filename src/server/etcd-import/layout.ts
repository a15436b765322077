/**
 * The data directory of `kvorum etcd`. Runbooks move, delete and replace etcd's subdirectory
 * `member/`, so that is where all state is stored:
 *
 *   member/kvorum/    the node's data directory
 *   member/snap/      etcd's database, if etcd has run here
 *   member/wal/       etcd's WAL, or else empty: RKE2 takes it as the sign of a started member
 *
 * Releases before 0.3 stored the node's files in the data directory itself or, after an import, in
 * `kvorum/`. They stay there, so that a downgrade finds them. Two anchor files, one with them and
 * one in `member/`, reveal that `member/` has been removed or replaced.
 *
 * Release 0.2 does not look in `member/kvorum/`. It refuses to start on a `member/` without etcd's
 * database, but would import that database again and serve old data. While the database exists,
 * `kvorum` is therefore a symbolic link to `member/kvorum/`. Otherwise nothing is stored outside
 * `member/`, because some runbooks require an empty directory once that is gone.
 */

import { existsSync, lstatSync, readlinkSync, symlinkSync, unlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ServerError } from '../../../include/server.ts';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import { makeDirectory, writeFileAtomically } from '../../node/start/directory-files.ts';

const ANCHOR_NAME = 'anchor';

/** Where release 0.2 stores an imported member. */
const OLD_IMPORT_NAME = 'kvorum';

const LINK_TARGET = 'member/kvorum';

/** Returns etcd's subdirectory. */
export function memberDirOf(dataDir: string): string {
  return join(dataDir, 'member');
}

/** Returns the node's data directory in the current layout. */
export function nodeDirOf(dataDir: string): string {
  return join(memberDirOf(dataDir), 'kvorum');
}

/** Returns the data directory around a node's, if that has the current layout. */
export function dataDirAround(nodeDir: string): string | undefined {
  const dataDir = dirname(dirname(nodeDir));
  return nodeDirOf(dataDir) === nodeDir ? dataDir : undefined;
}

/** Returns the path of etcd's database. */
export function databaseOf(dataDir: string): string {
  return join(memberDirOf(dataDir), 'snap', 'db');
}

/** Returns the default directory of etcd's WAL. */
export function walDirOf(dataDir: string): string {
  return join(memberDirOf(dataDir), 'wal');
}

/** Returns true if a node has run in exactly this directory. */
export function isNodeDir(path: string): boolean {
  return existsSync(join(path, 'identity')) || existsSync(join(path, 'store', 'store.lmdb'));
}

/** Returns the node's data directory if it has the layout of a release before 0.3. */
export function findOldNodeDir(dataDir: string): string | undefined {
  const paths = [dataDir, join(dataDir, OLD_IMPORT_NAME)];
  return paths.find((path) => isNodeDir(path) && !isDowngradeLink(path));
}

/** Returns true if the path is the link that leads release 0.2 to the node's data directory. */
export function isDowngradeLink(path: string): boolean {
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return isLink && readlinkSync(path) === LINK_TARGET;
}

/** Creates that link if etcd's database exists, or else removes it. @throws file system errors */
export function updateDowngradeLink(dataDir: string, isAllowed: boolean): void {
  const link = join(dataDir, OLD_IMPORT_NAME);
  const isNeeded = isAllowed && existsSync(databaseOf(dataDir));
  if (isNeeded === isDowngradeLink(link)) return;
  if (isNeeded) symlinkSync(LINK_TARGET, link);
  else unlinkSync(link);
  syncDirectoryNow(dataDir);
}

/** Returns true if etcd or kvorum has stored a member here. */
export function hasMemberData(dataDir: string): boolean {
  const hasNode = isNodeDir(nodeDirOf(dataDir)) || findOldNodeDir(dataDir) !== undefined;
  return hasNode || existsSync(databaseOf(dataDir));
}

/** Creates `member/`, and returns the node's data directory in it. @throws file system errors */
export function createLayout(dataDir: string): string {
  makeDirectory(walDirOf(dataDir));
  return nodeDirOf(dataDir);
}

/** Completes the layout once the member has started in `nodeDir`. @throws file system errors */
export function completeLayout(dataDir: string, nodeDir: string): void {
  if (createLayout(dataDir) === nodeDir || existsSync(join(nodeDir, ANCHOR_NAME))) return;
  const text = 'kvorum uses this file to notice that member/ has been removed or replaced.\n';
  writeFileAtomically(memberDirOf(dataDir), ANCHOR_NAME, text);
  writeFileAtomically(nodeDir, ANCHOR_NAME, text);
}

/** Refuses to serve data outside `member/` if that has been removed or replaced. */
export function checkAnchor(dataDir: string, oldNodeDir: string): void {
  const memberDir = memberDirOf(dataDir);
  const anchor = join(oldNodeDir, ANCHOR_NAME);
  const isDetached = existsSync(anchor) && !existsSync(join(memberDir, ANCHOR_NAME));
  if (!isDetached && !isNodeDir(nodeDirOf(dataDir))) return;
  const what = `${memberDir} was removed or replaced, but this member's data is in ${oldNodeDir}`;
  const discard = `move everything but member/ out of ${dataDir} to start without that data`;
  throw new ServerError(`${what}: ${discard}, or move ${memberDir} and ${anchor} away to keep it`);
}
