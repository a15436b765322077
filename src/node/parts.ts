/** Opens and closes a node's files: the data directory, the WAL and the store. */

import { LOG_START_READ_SHARE } from '../../include/node.ts';
import type { Store } from '../kvstore/store.ts';
import { DiskRoom, withRoom } from './disk/room.ts';
import { drawReplacement } from './incarnation/own-incarnation.ts';
import { LOG_KEPT } from './member/log-trim.ts';
import { hasIncarnations, type NodeMachine, type NodeOptions } from './options.ts';
import { firstConfiguration } from './peers/roster.ts';
import type { DataDirectory } from './start/data-directory.ts';
import { startForced } from './start/forced-start.ts';
import { forgetEmptyUpgrade, isReplaceable, settleIncarnation } from './start/incarnation.ts';
import { reconcile } from './start/reconcile.ts';
import { refuseSpentTerm } from './start/usable-term.ts';
import type { Recovered } from './wal/recover.ts';
import { openWal, type Wal } from './wal/wal.ts';

/** The open files of a node, and what was recovered from them. */
export type Parts = {
  directory: DataDirectory;
  room: DiskRoom;
  wal: Wal;
  recovered: Recovered;
  store: Store;
};

/** Locks the directory and recovers the WAL and the store. @throws NodeFault (as rejection) */
export async function openParts(
  options: NodeOptions,
  machine: NodeMachine,
  onSynced: (ticket: number) => void,
  onFatal: (cause: unknown) => void,
): Promise<Parts> {
  const { id: nodeId, cluster, logKept = LOG_KEPT } = options;
  const { clusterId } = cluster;
  const { random, disk, segmentBytes } = machine;
  const directory = await machine.openDirectory({ path: options.dataDir, clusterId, nodeId });
  const room = new DiskRoom(options.clock, options.log);
  const isForced = options.forcesNewCluster === true;
  let store: Store | undefined;
  let damage: string | undefined;
  try {
    if (hasIncarnations(options)) settleIncarnation(directory, random, options);
    store = await machine.openStore(directory.path, room);
    const { wal, recovered } = openWal({
      clusterId,
      nodeId,
      disk: withRoom(disk, room),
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
    const agreed = reconcile(wal, recovered, store, directory);
    forgetEmptyUpgrade(directory, wal);
    if (!isForced) {
      refuseSpentTerm(agreed, directory.walPath);
      return { directory, room, wal, recovered: agreed, store };
    }
    const forced = await startForced(options, agreed, wal, store);
    if (forced !== undefined) return { directory, room, wal, recovered: forced, store };
  } catch (cause) {
    if (store === undefined || isForced || !isReplaceable(cause, options, directory, store)) {
      await store?.close();
      await directory.close();
      throw cause;
    }
    damage = cause.message;
  }
  // The revision was bumped or the WAL is corrupt. Close everything and reopen from disk.
  try {
    room.close();
    await store.close();
    if (damage !== undefined) setAside(options, machine, directory, damage);
  } finally {
    await directory.close();
  }
  return openParts({ ...options, forcesNewCluster: false }, machine, onSynced, onFatal);
}

/** Moves the closed WAL and store aside, so that the next start rejoins the cluster. */
export function setAside(
  { clock, log }: NodeOptions,
  { random }: NodeMachine,
  directory: DataDirectory,
  reason: string,
): void {
  const path = directory.setAside(drawReplacement(random), clock.wallMs());
  log.error('data moved aside', { reason, path, remedy: 'delete it when it is no longer needed' });
}

/**
 * Closes the node's files. The store closes first, because the WAL already holds what it flushes.
 *
 * @param onFlushed called when the store is closed and the WAL is still open
 * @param onClosed called when both are closed, before the directory is unlocked
 */
export async function closeParts(
  { directory, room, wal, store }: Parts,
  onFlushed?: () => void,
  onClosed?: () => void,
): Promise<void> {
  room.close();
  await store.close();
  onFlushed?.();
  await new Promise<void>((resolve) => wal.close(resolve));
  try {
    onClosed?.();
  } finally {
    await directory.close();
  }
}
