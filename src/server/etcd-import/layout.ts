/**
 * The data directory of `kvorum etcd`. Runbooks move, delete and replace etcd's subdirectory
 * `member/`, so that is where all state is stored:
 *
 *   member/kvorum/        the node's data directory
 *   member/snap           a text file in the place of etcd's directory
 *   member/snap.etcd/     that directory, with etcd's database, if etcd has run here
 *   member/wal/           RKE2 takes it as the sign of a started member
 *   member/wal/etcd.wal/  the segments of etcd's WAL, if etcd has run here; or this in `--wal-dir`
 *
 * etcd exits if it cannot create `member/snap/`, before it reads its WAL, wherever that is. So the
 * text file keeps etcd from serving old data or none, and a copy of `member/snap/db` fails.
 *
 * If `member/snap/` cannot be renamed, as when it is a mount point, its `db` becomes `db.etcd`. A
 * link that leads nowhere takes its place, through which etcd can neither open nor create a file.
 *
 * Segments that stayed in place would be replayed over a database that is restored later. etcd
 * takes any name that ends with `.wal` for a WAL. So if only its database is put back, it fails on
 * `etcd.wal/`, instead of bootstrapping a new cluster on that database.
 *
 * Releases before 0.3 stored the node's files in the data directory itself or, after an import, in
 * `kvorum/`. They stay there. Two anchor files, one with them and one in `member/`,
 * reveal that `member/` has been removed or replaced.
 *
 * Otherwise nothing is stored outside `member/`, because some runbooks require an empty directory
 * once that is gone.
 */

import { existsSync, lstatSync, readlinkSync, renameSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ServerError } from '../../../include/server.ts';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import { listSegments } from '../../etcd/wal/segments.ts';
import { makeDirectory, writeFileAtomically } from '../../node/start/directory-files.ts';
import { HOME_NAME } from '../../node/start/wal-directory.ts';

const ANCHOR_NAME = 'anchor';

const SNAP_NAME = 'snap';
const ASIDE_SUFFIX = '.etcd';

/** Where the first takeover puts etcd's WAL, within the directory of that WAL. */
export const WAL_ASIDE_NAME = 'etcd.wal';

/** The target of the link in the place of etcd's database. Its directory does not exist. */
const DEAD_END = 'taken-over-by-kvorum/db';

const SNAP_TEXT =
  "kvorum keeps this member's data. This file stops etcd, which would serve old data or none.\n" +
  'To back up, or to go back to etcd, run `etcdctl snapshot save`.\n' +
  `If etcd has run here, its last database is in snap${ASIDE_SUFFIX}/, and lacks later writes.\n`;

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
  return join(memberDirOf(dataDir), SNAP_NAME, 'db');
}

/** Returns the default directory of etcd's WAL. */
export function walDirOf(dataDir: string): string {
  return join(memberDirOf(dataDir), 'wal');
}

/** Returns where kvorum keeps its own WAL in a `--wal-dir`. */
export function ownWalDirOf(walDir: string): string {
  return join(walDir, HOME_NAME);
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

/** Returns true if the path is the link to the node's data directory that releases to 0.9 made. */
export function isDowngradeLink(path: string): boolean {
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return isLink && readlinkSync(path) === LINK_TARGET;
}

/**
 * Moves etcd's `member/snap/`, or else its database, aside, and blocks that path. After a crash
 * between the two steps, the next call takes the second.
 *
 * @returns where etcd's files are now, if this call has moved them
 * @throws file system errors, NodeFault
 */
export function shutOutEtcd(dataDir: string): string | undefined {
  const memberDir = memberDirOf(dataDir);
  const snap = join(memberDir, SNAP_NAME);
  const found = lstatSync(snap, { throwIfNoEntry: false });
  if (found?.isFile() === true) return undefined;
  makeDirectory(memberDir);
  const aside = found && asidesOf(snap).next;
  try {
    if (aside !== undefined) renameSync(snap, aside);
  } catch {
    return blockDatabase(databaseOf(dataDir));
  }
  writeFileAtomically(memberDir, SNAP_NAME, SNAP_TEXT);
  return aside;
}

function blockDatabase(path: string): string | undefined {
  const aside = existsSync(path) ? asidesOf(path).next : undefined;
  if (aside !== undefined) renameSync(path, aside);
  if (lstatSync(path, { throwIfNoEntry: false }) === undefined) symlinkSync(DEAD_END, path);
  syncDirectoryNow(dirname(path));
  return aside;
}

/**
 * Moves the segments of etcd's WAL into a subdirectory, because `walDir` may be a mount point.
 * After a crash, the next call moves the rest.
 *
 * @returns where they are now, if this call has moved any
 * @throws file system errors
 */
export function moveWalAside(walDir: string): string | undefined {
  const draft = join(walDir, 'moving.wal');
  const segments = listSegments(walDir, -1);
  if (segments.length === 0 && !existsSync(draft)) return undefined;
  makeDirectory(draft);
  for (const path of segments) renameSync(path, join(draft, basename(path)));
  syncDirectoryNow(draft);
  let aside = join(walDir, WAL_ASIDE_NAME);
  for (let count = 2; existsSync(aside); count += 1) aside = join(walDir, `etcd-${count}.wal`);
  renameSync(draft, aside);
  syncDirectoryNow(walDir);
  return aside;
}

/** What a takeover has moved aside: `member/snap/` or only the database. */
export type Aside = {
  /** Where it was. */
  readonly from: string;
  /** Where it is. */
  readonly path: string;
  readonly database: string;
};

/** Returns what the latest takeover has moved aside, if that is still there. */
export function findAside(dataDir: string): Aside | undefined {
  const database = databaseOf(dataDir);
  const file = asidesOf(database).last;
  if (file !== undefined) return { from: database, path: file, database: file };
  const from = dirname(database);
  const path = asidesOf(from).last;
  return path === undefined ? undefined : { from, path, database: join(path, 'db') };
}

/** Returns where a path was last moved to, and where it would be moved next. */
function asidesOf(path: string): { last: string | undefined; next: string } {
  let last: string | undefined;
  let next = `${path}${ASIDE_SUFFIX}`;
  for (let count = 2; existsSync(next); count += 1) {
    last = next;
    next = `${path}${ASIDE_SUFFIX}-${count}`;
  }
  return { last, next };
}

/** Returns true if etcd or kvorum has stored a member here. */
export function hasMemberData(dataDir: string): boolean {
  const hasNode = isNodeDir(nodeDirOf(dataDir)) || findOldNodeDir(dataDir) !== undefined;
  return hasNode || existsSync(databaseOf(dataDir));
}

/** Creates `member/`, and returns the node's data directory in it. @throws file system errors */
export function createLayout(dataDir: string): string {
  makeDirectory(walDirOf(dataDir));
  shutOutEtcd(dataDir);
  return nodeDirOf(dataDir);
}

/** Completes the layout once the member has started in `nodeDir`. @throws file system errors */
export function completeLayout(dataDir: string, nodeDir: string): void {
  makeDirectory(walDirOf(dataDir));
  if (nodeDirOf(dataDir) === nodeDir || existsSync(join(nodeDir, ANCHOR_NAME))) return;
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
