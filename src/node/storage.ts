/** Opens and closes a node's files: the data directory, the WAL and the store. */

import { LOG_START_READ_SHARE } from '../../include/node.ts';
import type { Store } from '../kvstore/store.ts';
import { DiskFullRetry, withDiskFullRetry } from './disk/disk-full-retry.ts';
import { generateReplacement } from './incarnation/own-incarnation.ts';
import { LOG_RETENTION } from './member/log-trim.ts';
import { hasIncarnations, type NodeMachine, type NodeOptions } from './options.ts';
import { firstConfiguration } from './peers/roster.ts';
import type { DataDirectory } from './start/data-directory.ts';
import { startForced } from './start/forced-start.ts';
import { ensureIncarnation, forgetEmptyUpgrade, isReplaceable } from './start/incarnation.ts';
import { reconcile } from './start/reconcile.ts';
import { checkTermUsable } from './start/start-checks.ts';
import type { Recovered } from './wal/recover.ts';
import { openWal, type Wal } from './wal/wal.ts';

/** The open files of a node, and what was recovered from them. */
export type NodeStorage = {
  directory: DataDirectory;
  diskRetry: DiskFullRetry;
  wal: Wal;
  recovered: Recovered;
  store: Store;
};

/** Locks the directory and recovers the WAL and the store. @throws NodeFault (as rejection) */
export async function openStorage(
  options: NodeOptions,
  machine: NodeMachine,
  onSynced: (ticket: number) => void,
  onFatal: (cause: unknown) => void,
): Promise<NodeStorage> {
  const { id: nodeId, cluster, logKept = LOG_RETENTION } = options;
  const { clusterId } = cluster;
  const { random, disk, segmentBytes } = machine;
  const directory = await machine.openDirectory({ path: options.dataDir, clusterId, nodeId });
  const diskRetry = new DiskFullRetry(options.clock, options.log);
  const isForced = options.forcesNewCluster === true;
  let store: Store | undefined;
  let corruption: string | undefined;
  try {
    if (hasIncarnations(options)) ensureIncarnation(directory, random, options);
    store = await machine.openStore(directory.path, diskRetry);
    const { wal, recovered } = openWal({
      clusterId,
      nodeId,
      disk: withDiskFullRetry(disk, diskRetry),
      directory: directory.walPath,
      mayCreate: directory.isNew,
      applied: store.applied(),
      readBytesMin: logKept.bytesMax * LOG_START_READ_SHARE,
      initial: { index: 0, term: 0, configuration: firstConfiguration(cluster.nodes) },
      randomBelow: random.below,
      onSynced,
      onFatal,
      ...(segmentBytes === undefined ? {} : { segmentBytes }),
    });
    const reconciled = reconcile(wal, recovered, store, directory);
    forgetEmptyUpgrade(directory, wal);
    if (!isForced) {
      checkTermUsable(reconciled, directory.walPath);
      return { directory, diskRetry, wal, recovered: reconciled, store };
    }
    const forced = await startForced(options, reconciled, wal, store);
    if (forced !== undefined) return { directory, diskRetry, wal, recovered: forced, store };
  } catch (cause) {
    if (store === undefined || isForced || !isReplaceable(cause, options, directory, store)) {
      await store?.close();
      await directory.close();
      throw cause;
    }
    corruption = cause.message;
  }
  // The revision was bumped or the WAL is corrupt. Close everything and reopen from disk.
  try {
    diskRetry.close();
    await store.close();
    if (corruption !== undefined) setAside(options, machine, directory, corruption);
  } finally {
    await directory.close();
  }
  return openStorage({ ...options, forcesNewCluster: false }, machine, onSynced, onFatal);
}

/** Moves the closed WAL and store aside, so that the next start rejoins the cluster. */
export function setAside(
  { clock, log }: NodeOptions,
  { random }: NodeMachine,
  directory: DataDirectory,
  reason: string,
): void {
  const path = directory.setAside(generateReplacement(random), clock.wallMs());
  log.error('data moved aside', { reason, path, remedy: 'delete it when it is no longer needed' });
}

/**
 * Closes the node's files. The store closes first, because the WAL already holds what it flushes.
 *
 * @param onFlushed called when the store is closed and the WAL is still open
 * @param onClosed called when both are closed, before the directory is unlocked
 */
export async function closeStorage(
  { directory, diskRetry, wal, store }: NodeStorage,
  onFlushed?: () => void,
  onClosed?: () => void,
): Promise<void> {
  diskRetry.close();
  await store.close();
  onFlushed?.();
  await new Promise<void>((resolve) => wal.close(resolve));
  try {
    onClosed?.();
  } finally {
    await directory.close();
  }
}
