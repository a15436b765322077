/** Opens and closes a node's files: the data directory, the WAL and the store. */

import { LOG_RETENTION, LOG_START_READ_SHARE } from '../../include/node.ts';
import type { Random } from '../base/random.ts';
import type { Store } from '../kvstore/store.ts';
import { withPlaceCheck } from './disk/directory-pin.ts';
import { ShortageRetry, withShortageRetry } from './disk/shortage-retry.ts';
import type { NodeMachine, NodeOptions } from './options.ts';
import { firstConfiguration } from './peers/roster.ts';
import { generateReplacement } from './standing/own-incarnation.ts';
import type { DataDirectory } from './start/data-directory.ts';
import { checkLeftoverFlag, isForceDue, startForced } from './start/forced-start.ts';
import { ensureIncarnation, isLostLog, isReplaceable, renewIfEmpty } from './start/incarnation.ts';
import { reconcile } from './start/reconcile.ts';
import { checkStart, checkTermUsable, RETURNED_COPY_REASON } from './start/start-checks.ts';
import type { Recovered } from './wal/recover.ts';
import { openWal, type Wal, type WalOptions } from './wal/wal.ts';

/** The open files of a node, and what was recovered from them. */
export type NodeStorage = {
  directory: DataDirectory;
  diskRetry: ShortageRetry;
  wal: Wal;
  recovered: Recovered;
  store: Store;
  /** This start has forced the directory. */
  isJustForced: boolean;
};

/** Locks the directory and recovers the WAL and the store. @throws NodeFault (as rejection) */
export async function openStorage(
  given: NodeOptions,
  machine: NodeMachine,
  onSynced: (ticket: number) => void,
  onFatal: (cause: unknown) => void,
  isJustForced = false,
): Promise<NodeStorage> {
  const { id: nodeId, cluster, volume, hasRunBefore = false } = given;
  const { clusterId } = cluster;
  const { random } = machine;
  const directory = await machine.openDirectory({
    path: given.dataDir,
    walDir: given.walDir,
    clusterId,
    nodeId,
    volume,
  });
  const diskRetry = new ShortageRetry(given.clock, given.log);
  let store: Store | undefined;
  try {
    const options = { ...given, forcesNewCluster: !isJustForced && isForceDue(given, directory) };
    ensureIncarnation(directory, random, hasRunBefore);
    store = withStoreCheck(await machine.openStore(directory.path, diskRetry), directory, onFatal);
    directory.checkInPlace();
    const disk = withShortageRetry(withPlaceCheck(machine.disk, directory.checkInPlace), diskRetry);
    const files = { directory, store };
    const isReturnedCopy = directory.acceptReturnedCopy !== undefined;
    checkStart(options, { ...directory, isReturnedCopy }, store);
    demoteReturnedCopy(options, random, directory);
    const opened = openOrReplaceWal(options, { ...machine, disk }, files, { onSynced, onFatal });
    const { wal } = opened;
    let recovered: Recovered;
    try {
      recovered = reconcile(wal, opened.recovered, store, directory);
    } catch (cause) {
      // The process may go on, and move the WAL aside (unusable-store.ts).
      await new Promise<void>((resolve) => wal.close(resolve));
      throw cause;
    }
    renewIfEmpty(directory, random, wal);
    const storage = { directory, diskRetry, wal, recovered, store, isJustForced };
    const hasFlag = given.forcesNewCluster === true && !isJustForced;
    if (!hasFlag || (!options.forcesNewCluster && !checkLeftoverFlag(options, storage))) {
      checkTermUsable(recovered, directory.walPath);
      return storage;
    }
    await startForced(options, storage, random);
  } catch (cause) {
    await store?.close();
    await directory.close();
    throw cause;
  }
  // The member was forced. Close everything and reopen from disk.
  try {
    diskRetry.close();
    await store.close();
  } finally {
    await directory.close();
  }
  return openStorage(given, machine, onSynced, onFatal, true);
}

/** Takes the vote from a running member's copy that was put back, until it is readmitted. */
function demoteReturnedCopy({ log }: NodeOptions, random: Random, directory: DataDirectory): void {
  if (directory.acceptReturnedCopy === undefined) return;
  log.warn('data directory was rolled back', { reason: RETURNED_COPY_REASON });
  directory.saveIncarnation(generateReplacement(random));
  directory.acceptReturnedCopy();
}

/**
 * Opens the WAL. A lost one is replaced by an empty one under a new incarnation, if the other
 * members can readmit this one or the operator accepts the loss. The store stays, because it is a
 * committed prefix of the history.
 *
 * @throws NodeFault
 */
function openOrReplaceWal(
  options: NodeOptions,
  { disk, random, segmentBytes }: NodeMachine,
  { directory, store }: Pick<NodeStorage, 'directory' | 'store'>,
  callbacks: Pick<WalOptions, 'onSynced' | 'onFatal'>,
): ReturnType<typeof openWal> {
  const { id: nodeId, cluster, logKept = LOG_RETENTION, clock, log } = options;
  const walOptions: WalOptions = {
    ...callbacks,
    onRemovalFailed: (path, { message: reason }) =>
      log.warn('old WAL segment not removed', { path, reason }),
    clusterId: cluster.clusterId,
    nodeId,
    disk,
    directory: directory.walPath,
    mayCreate: directory.isNew,
    applied: store.applied(),
    syncedIndex: directory.syncedIndex(),
    readBytesMin: logKept.bytesMax * LOG_START_READ_SHARE,
    initial: { index: 0, term: 0, configuration: firstConfiguration(cluster.nodes) },
    randomBelow: random.below,
    ...(segmentBytes === undefined ? {} : { segmentBytes }),
  };
  try {
    return openWal(walOptions);
  } catch (cause) {
    const isAllowed = options.forcesNewCluster
      ? options.acceptsDataLoss === true && store.applied().index > 0
      : isReplaceable(options, directory, store);
    if (!isLostLog(cause) || !isAllowed) throw cause;
    const path = directory.setLogAside(generateReplacement(random), clock.wallMs());
    // After a crash, the new WAL would look like an older copy of the lost one.
    directory.forgetSynced();
    const { index: appliedIndex } = store.applied();
    log.error('WAL lost, continuing from the store', { reason: cause.message, appliedIndex });
    if (path !== undefined) logSetAside(log, cause.message, path);
    return openWal({ ...walOptions, mayCreate: true });
  }
}

/** Keeps a store from building a replacement of its file in a directory that has changed. */
function withStoreCheck(
  store: Store,
  directory: DataDirectory,
  onFatal: (cause: unknown) => void,
): Store {
  const ifInPlace = async <T>(run: () => Promise<T>): Promise<T> => {
    try {
      directory.checkInPlace();
    } catch (cause) {
      onFatal(cause);
      throw cause;
    }
    return run();
  };
  return {
    ...store,
    importSnapshot: () => ifInPlace(() => store.importSnapshot()),
    defragment: (control) => ifInPlace(() => store.defragment(control)),
  };
}

/** Moves the closed WAL and store aside, so that the next start rejoins the cluster. */
export function setAside(
  { clock, log }: NodeOptions,
  { random }: Pick<NodeMachine, 'random'>,
  directory: DataDirectory,
  reason: string,
): void {
  logSetAside(log, reason, directory.setAside(generateReplacement(random), clock.wallMs()));
}

function logSetAside(log: NodeOptions['log'], reason: string, path: string): void {
  const remedy = 'keep it until kvorum diagnose shows that the cluster has all of its data';
  log.error('data moved aside', { reason, path, remedy });
}

/**
 * Closes the node's files. The store closes first, because the WAL already holds what it flushes.
 *
 * @param onClosed called when both are closed, before the directory is unlocked
 */
export async function closeStorage(
  { directory, diskRetry, wal, store }: NodeStorage,
  onClosed?: () => void,
): Promise<void> {
  diskRetry.close();
  await store.close();
  await new Promise<void>((resolve) => wal.close(resolve));
  try {
    onClosed?.();
  } finally {
    await directory.close();
  }
}
