/**
 * Reads the WAL and the store of one directory, and changes nothing. The entries that the store
 * lacks are applied in memory, which gives the revision that the member would reach.
 */

import { join } from 'node:path';
import type { Store } from '../../include/kvstore.ts';
import { type Entry, FaultKind, NodeFault, type SnapshotMeta } from '../../include/node.ts';
import { applyEntry } from '../backup/restore/replay.ts';
import { CorruptPageError } from '../kvstore/lmdb/pages.ts';
import { openReadOnly, type ReadOnlyStore } from '../kvstore/lmdb/read-only.ts';
import { storeFileOf } from '../kvstore/lmdb/store-directory.ts';
import { NOTHING_APPLIED } from '../kvstore/state/store-state.ts';
import { openStore } from '../kvstore/store.ts';
import type { Disk } from '../node/disk/disk.ts';
import { createConfigurations, latestConfiguration } from '../node/raft/configurations.ts';
import { isStoreBlank } from '../node/standing/client-data.ts';
import { isLostLog } from '../node/start/incarnation.ts';
import { holdsEntry } from '../node/start/reconcile.ts';
import { checkStart, checkTermUsable, type DirectoryFacts } from '../node/start/start-checks.ts';
import { inspectLog } from '../node/wal/inspect.ts';
import type { ExpectedLog, Recovered } from '../node/wal/recover.ts';
import type { LogOwner } from '../node/wal/segment-header.ts';
import { historyText, type Source } from './facts.ts';

/** Memory for the effects of unapplied entries. Beyond it, the revision is a lower bound. */
const REPLAY_BYTES_MAX = 256 * 1024 * 1024;

/** The facts that come from a WAL and a store. */
export type StoredState = Pick<
  Source,
  | 'history'
  | 'configuration'
  | 'lastIndex'
  | 'lastTerm'
  | 'commitIndex'
  | 'revision'
  | 'isRevisionExact'
  | 'hasData'
  | 'walFault'
  | 'storeFault'
  | 'startFault'
>;

/** What a directory's small files say about its WAL and its store. */
type SmallFacts = DirectoryFacts & { readonly syncedIndex: number };

/** A part of a directory, or why it cannot be used. */
type Part<T> = { readonly value?: T; readonly fault: string };

/**
 * Reads a directory in which a member has run.
 *
 * @param isInUse skips verifying the whole store, which its member keeps changing
 * @throws NodeFault or StoreError for a newer format; system errors (as rejection)
 */
export async function readState(
  nodeDir: string,
  owner: LogOwner,
  isInUse: boolean,
  directory: SmallFacts,
): Promise<StoredState> {
  let file: ReadOnlyStore | undefined;
  try {
    let store: Part<Store>;
    try {
      file = openReadOnly(storeFileOf(nodeDir));
      if (!isInUse) file.verify();
      store = { value: await openStore(file.location), fault: '' };
    } catch (cause) {
      if (!(cause instanceof CorruptPageError)) throw cause;
      store = { fault: `the store is corrupt: ${cause.message}` };
    }
    return stateOf(store, nodeDir, owner, undefined, directory);
  } finally {
    file?.close();
  }
}

/**
 * Reads the WAL that continues an open store, and applies it to that store in memory.
 *
 * @param disk holds the WAL; by default the file system
 */
export function stateOf(
  store: Part<Store>,
  nodeDir: string,
  owner: LogOwner,
  disk?: Disk,
  directory: SmallFacts = { holdsIncarnations: false, isReturnedCopy: false, syncedIndex: 0 },
): StoredState {
  const applied = store.value?.applied() ?? NOTHING_APPLIED;
  const log = readLog(nodeDir, { ...owner, syncedIndex: directory.syncedIndex }, applied, disk);
  // Only a returned copy's check reads the list, and kvorum etcd passes none either once the
  // directory has an identity (findIdentity). The checks precede the replay, as in a start.
  const start = { id: owner.nodeId, dataDir: nodeDir, cluster: { nodes: [] } };
  let startFault = '';
  try {
    if (store.value !== undefined) checkStart(start, directory, store.value);
    if (log.value !== undefined) checkTermUsable(log.value, nodeDir);
  } catch (cause) {
    // This release cannot advise on the data of a newer one.
    if (!(cause instanceof NodeFault) || cause.kind === FaultKind.DirectoryNewer) throw cause;
    startFault = describeFault(cause, nodeDir);
  }
  return { ...combine(store, applied, log), startFault };
}

/** Omits the directory and the remedy, for which the report has its own places. */
function describeFault({ message, remedy }: NodeFault, nodeDir: string): string {
  return message.replace(`; ${remedy}`, '').replace(`${nodeDir}: `, '').replace(`${nodeDir}/`, '');
}

function readLog(
  nodeDir: string,
  owner: ExpectedLog,
  applied: SnapshotMeta,
  disk?: Disk,
): Part<Recovered> {
  try {
    const value = inspectLog(join(nodeDir, 'wal'), owner, applied, disk);
    return value === undefined ? { fault: 'the WAL is missing' } : { value, fault: '' };
  } catch (cause) {
    if (!isLostLog(cause)) throw cause;
    return { fault: describeFault(cause, nodeDir) };
  }
}

function combine(
  store: Part<Store>,
  applied: SnapshotMeta,
  log: Part<Recovered>,
): Omit<StoredState, 'startFault'> {
  const { snapshot = applied, entries = [], hardState } = log.value ?? {};
  const hasGap = snapshot.index > applied.index;
  const start = hasGap || applied.index === 0 ? snapshot : applied;
  const isContinued = log.value !== undefined && holdsEntry(log.value, start);
  const unapplied = isContinued ? entries.filter(({ index }) => index > start.index) : [];
  const last = unapplied.at(-1) ?? start;
  const { configuration } = latestConfiguration(
    createConfigurations(start.index, start.configuration, unapplied),
  );
  const gap = `the store ends at entry ${applied.index}, but the WAL starts after ${start.index}`;
  const isReplayed = store.value !== undefined && !hasGap && replay(store.value, unapplied);
  return {
    history: historyText(configuration.incarnations?.cluster),
    configuration: configuration.roster && configuration,
    lastIndex: last.index,
    lastTerm: last.term,
    commitIndex: Math.max(start.index, hardState?.commit ?? 0),
    revision: store.value?.revision() ?? 1,
    isRevisionExact: isReplayed,
    hasData: !isReplayed || !isStoreBlank(store.value!),
    walFault: log.fault,
    storeFault: store.fault || (hasGap ? gap : ''),
  };
}

/** Applies entries in memory. Returns whether all of them fit. */
function replay(store: Store, entries: readonly Entry[]): boolean {
  const fits = (): boolean => store.unflushedBytes() < REPLAY_BYTES_MAX;
  for (const entry of entries) {
    while (store.deletions.count() > 0 && fits()) {
      store.deletions.step();
      store.deletions.takeFinished();
    }
    if (!fits()) return false;
    applyEntry(store, entry);
  }
  return true;
}
