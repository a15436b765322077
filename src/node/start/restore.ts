/**
 * Restores a snapshot into a data directory for a member of a new cluster. Every member is restored
 * on its own machine, from the same snapshot and the same member list.
 *
 * The files are built in a draft directory and then renamed, so that a crash leaves nothing that a
 * node could start from. If the destination exists, it may be a mount point, so the draft is inside
 * it. The WAL and the store continue from the snapshot's index and term.
 */

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { SnapshotChanges, StoreLocation } from '../../../include/kvstore.ts';
import {
  type Configuration,
  FaultKind,
  NO_NODE,
  NodeFault,
  type NodeId,
} from '../../../include/node.ts';
import { type Clock, createSystemClock } from '../../base/clock.ts';
import { createRandom, generateSeed, type Random } from '../../base/random.ts';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import { createLmdbLocation } from '../../kvstore/lmdb/store-directory.ts';
import {
  type FillStore,
  type RestoredStore,
  restoreStore,
} from '../../kvstore/snapshots/restore.ts';
import { isAlone } from '../../model/configuration.ts';
import { createSystemDisk, type Disk } from '../disk/disk.ts';
import { generateIncarnation, generateReplacement } from '../standing/own-incarnation.ts';
import { openWal } from '../wal/wal.ts';
import { type DataDirectory, openDataDirectory } from './data-directory.ts';
import { DIRECTORY_MODE, makeDirectory } from './directory-files.ts';
import { DRAFT_NAME, leavesEmpty } from './empty-directory.ts';
import { IDENTITY_NAME, rewriteIdentity } from './identity-file.ts';
import { AUTOMATIC_ORIGIN } from './standing-files.ts';
import { checkWalDirectoryUsable } from './wal-directory.ts';

/** The source, destination and member identity of a restore. */
export type RestoreOptions = {
  /** The destination, which must be empty or not exist. */
  readonly dataDir: string;
  /** Where to keep the WAL. No other data directory may own it. */
  readonly walDir?: string | undefined;
  /** Creates subdirectories in the destination, and returns the one for the node's files. */
  readonly createLayout?: ((root: string) => string) | undefined;
  /** Returns true for an entry that may remain in a destination that is otherwise empty. */
  readonly mayRemain?: ((path: string) => boolean) | undefined;
  readonly nodeId: NodeId;
  /** The id derived from the member list. `clusterId` is the id of the new cluster. */
  readonly bornId: bigint;
  readonly clusterId: bigint;
  readonly configuration: Configuration;
  /** Fills the new store. */
  readonly fill: FillStore;
  /** A description of the source, saved in the file `origin`. */
  readonly origin?: string;
  /** The backup timeline that is restored, saved in the file `timeline`. */
  readonly timeline?: string;
} & Pick<SnapshotChanges, 'bumpRevision' | 'marksCompacted' | 'isCopy'>;

/** The machine resources that a restore uses. A simulator replaces them. */
export type RestoreMachine = {
  readonly random: Random;
  readonly openDirectory: typeof openDataDirectory;
  readonly disk: Disk;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly createLocation: (path: string) => StoreLocation;
  readonly rewriteIdentity: typeof rewriteIdentity;
};

function createRestoreMachine(): RestoreMachine {
  return {
    random: createRandom(generateSeed()),
    openDirectory: openDataDirectory,
    disk: createSystemDisk(),
    clock: createSystemClock(),
    createLocation: createLmdbLocation,
    rewriteIdentity,
  };
}

/**
 * Returns the id of a restored cluster. It is the same for all members that restore with the same
 * inputs, and differs from that of any other cluster.
 *
 * @param bornId the id derived from the member list
 * @param sha256 the hash of the snapshot
 * @param token distinguishes clusters that are restored from the same snapshot and member list
 * @param bumpRevision what the restore adds to the revision, or BUMP_BY_CLOCK
 */
export function restoredClusterId(
  bornId: bigint,
  sha256: Buffer,
  token: string,
  bumpRevision = 0,
): bigint {
  const hash = createHash('sha1').update(`${bornId} ${token} `).update(sha256);
  // Members that skip differently would diverge. The text must match the previous release's.
  if (bumpRevision !== 0) hash.update(` minimum ${bumpRevision}`);
  return hash.digest().readBigUInt64BE(0);
}

/**
 * Turns the directory of a stopped member that has nothing to lose into that of a rejoining member
 * of another cluster with the same member list.
 *
 * @param ownId the cluster id with which the member was started
 * @throws NodeFault (as rejection)
 */
export async function adoptRestoredCluster(
  path: string,
  nodeId: NodeId,
  ownId: bigint,
  clusterId: bigint,
  machine: RestoreMachine = createRestoreMachine(),
): Promise<void> {
  const directory = await machine.openDirectory({ path, nodeId, clusterId: ownId });
  try {
    // The log's segments carry the cluster id, so the log must start again.
    directory.setAside(generateReplacement(machine.random), machine.clock.wallMs());
    const bornId = directory.bornId ?? ownId;
    machine.rewriteIdentity(directory, {
      nodeId,
      clusterId,
      ...(bornId !== clusterId && { bornId }),
    });
  } finally {
    await directory.close();
  }
}

/**
 * Creates the restored data directory.
 *
 * @throws NodeFault, StoreError, KvorumError (as rejection), leaving no incomplete directory
 */
export async function restoreDirectory(options: RestoreOptions): Promise<RestoredStore> {
  const path = resolve(options.dataDir);
  const exists = fs.existsSync(path);
  if (exists) checkEmpty(path, options.mayRemain);
  const { walDir, clusterId, nodeId } = options;
  checkWalDirectoryUsable(path, walDir);
  const draft = exists ? join(path, DRAFT_NAME) : `${path}${DRAFT_NAME}`;
  try {
    fs.rmSync(draft, { recursive: true, force: true });
    const restored = await fillDirectory(options.createLayout?.(draft) ?? draft, options);
    if (exists) moveContent(draft, path);
    else fs.renameSync(draft, path);
    syncDirectoryNow(exists ? path : dirname(path));
    if (walDir === undefined) return restored;
    // In etcd's layout, only the first start knows whether `--regular-files-only` forbids a link.
    // Runbooks give the directory to the service's user before that.
    if (options.createLayout !== undefined) makeDirectory(resolve(walDir));
    // Opening moves the WAL. After a crash before that, the member's first start does.
    else await (await openDataDirectory({ path, walDir, clusterId, nodeId })).close();
    return restored;
  } catch (cause) {
    if (fs.existsSync(draft)) fs.rmSync(draft, { recursive: true, force: true });
    if (cause instanceof Error && 'syscall' in cause) throw unwritable(path, cause);
    throw cause;
  }
}

/**
 * Moves a draft's content up. The WAL goes first and the identity last: in between, a node refuses
 * to start, because the WAL belongs to a cluster that it does not know.
 */
function moveContent(draft: string, path: string): void {
  const rank = (name: string): number => Number(name === IDENTITY_NAME) - Number(name === 'wal');
  for (const name of fs.readdirSync(draft).sort((a, b) => rank(a) - rank(b))) {
    fs.renameSync(join(draft, name), join(path, name));
    syncDirectoryNow(path);
  }
  fs.rmdirSync(draft);
  try {
    fs.chmodSync(path, DIRECTORY_MODE);
  } catch {
    // A volume may belong to another user. The files in it are private anyway.
  }
}

/** Creates the store, the WAL and the identity in the temporary directory. */
export async function fillDirectory(
  path: string,
  options: RestoreOptions,
  machine: RestoreMachine = createRestoreMachine(),
): Promise<RestoredStore> {
  const { clusterId, nodeId, bornId } = options;
  const directory = await machine.openDirectory({ path, clusterId, nodeId, bornId });
  try {
    const restored = await restoreStore(machine.createLocation(path), options.fill, options);
    await beginLog(directory, options, restored, machine);
    directory.saveSource(options);
    const incarnation = generateIncarnation(machine.random);
    directory.saveIncarnation({ incarnation, isRejoining: false, isUpgraded: false });
    const origin = options.origin === AUTOMATIC_ORIGIN ? 'auto-restored' : 'restored';
    // Without its ancestors, peers and `kvorum diagnose` cannot tell that this data is later.
    directory.saveHistory({ origin, ageMs: 0 }, restored.ancestors);
    if (origin === 'restored') directory.saveManual();
    if (!isAlone(options.configuration, nodeId)) directory.saveForceUse({ kind: 'restored' });
    directory.confirm();
    return restored;
  } finally {
    await directory.close();
  }
}

/** Creates a WAL that starts after the snapshot. The old cluster's vote in that term is dropped. */
async function beginLog(
  { walPath: directory }: DataDirectory,
  { clusterId, nodeId }: RestoreOptions,
  { applied }: RestoredStore,
  { disk, random }: RestoreMachine,
): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const { wal } = openWal({
      clusterId,
      nodeId,
      directory,
      disk,
      mayCreate: true,
      initial: applied,
      randomBelow: random.below,
      onSynced: () => {},
      onFatal: reject,
    });
    wal.append({ term: applied.term, vote: NO_NODE, commit: applied.index }, [], true);
    wal.close(resolve);
  });
}

function checkEmpty(path: string, mayRemain: RestoreOptions['mayRemain']): void {
  const isIgnored = (name: string): boolean =>
    leavesEmpty(name) || mayRemain?.(join(path, name)) === true;
  if (fs.statSync(path).isDirectory() && fs.readdirSync(path).every(isIgnored)) return;
  throw new NodeFault(FaultKind.DirectoryUnusable, 'the restore target is not an empty directory', {
    path,
    remedy: 'restore to another --data-dir, or move this one away',
  });
}

function unwritable(path: string, cause: Error): NodeFault {
  return new NodeFault(
    FaultKind.DirectoryUnusable,
    `cannot restore to this directory: ${cause.message}`,
    {
      path,
      remedy: 'set --data-dir to a directory that this user can create or write to',
      cause,
    },
  );
}
