/**
 * Implements Store (include/kvstore.ts): requests, flushes and snapshots.
 *
 * Invariant: a flush persists the state after some applied entry, together with that entry's log
 * position. So a flush never starts between an entry's effects and setApplied, and the state record
 * is written in the same event-loop iteration in which the map freezes the writes to flush.
 */

import {
  type AppliedPosition,
  type BackupOrigin,
  type BulkLoad,
  type ByteMapSnapshot,
  FetchFor,
  type FinishedDeletion,
  FLUSH_BYTES,
  FLUSH_MS,
  FLUSH_REMOVALS_MAX,
  type SnapshotReader,
  type SnapshotWriter,
  type Store,
  type StoreLocation,
  Table,
} from '../../include/kvstore.ts';
import type { LogIndex } from '../../include/node.ts';
import { assert } from '../base/assert.ts';
import { createAuth } from './auth/store-auth.ts';
import { Halt } from './halt-on-corruption.ts';
import { leaseStages, readStages, runStages } from './prefetch.ts';
import { countLeasesWithin } from './reads/lease-batch.ts';
import { hasRule } from './records/replay-rules.ts';
import { hashState } from './snapshots/hash.ts';
import { SnapshotImport } from './snapshots/import.ts';
import { INDEX_TABLES, SnapshotStream } from './snapshots/stream.ts';
import { findLease, visitLeases } from './state/lease-table.ts';
import { CHANGED_SESSIONS_MAX, saveSessions } from './state/session-table.ts';
import {
  loadState,
  positionOf,
  STORE_LIMITS,
  type StoreAccess,
  type StoreLimits,
  type StoreState,
  saveState,
} from './state/store-state.ts';
import { addStamp } from './state/time-index.ts';
import { createQuotas } from './store-quotas.ts';
import { createReads } from './store-reads.ts';
import { createV2, type StoreV2 } from './store-v2.ts';
import { createWatchHub, type StoreWatches } from './watch/hub.ts';
import { setAlarm } from './writes/alarms.ts';
import {
  awaitSweep,
  bumpRevision,
  compact,
  compactStep,
  isFlushFullOfRemovals,
  isSweepAwaited,
  isSweepHeld,
  isSwept,
  sweepBounds,
  sweptRevision,
} from './writes/compaction.ts';
import { createCopy } from './writes/copy.ts';
import { deleteRange, deleteStep, touches, touchesLease } from './writes/deletions.ts';
import { downgrade, inferDowngrade, raiseClusterVersion } from './writes/downgrade.ts';
import { checkpointLeases, expire, grantLease, revokeLease } from './writes/leases.ts';
import {
  createSessionReads,
  endNamedSession,
  hasCachedResponse,
  once,
  openSession,
} from './writes/sessions.ts';
import { skipRevisions } from './writes/skip-revisions.ts';
import { checkPutQuotas } from './writes/txn.ts';
import { TxnPlanner } from './writes/txn-planner.ts';
import { putKey } from './writes/write-transaction.ts';

export type { SnapshotReader, SnapshotWriter, Store } from '../../include/kvstore.ts';

/**
 * Opens the store at `location` (createLmdbLocation, or an in-memory disk in tests).
 * A new store is empty.
 * @param limits overridden by tests
 */
export async function openStore(location: StoreLocation, limits = STORE_LIMITS): Promise<Store> {
  const store = new OpenStore(location, await openState(location, limits));
  const { change, entry } = store.access;
  return {
    put: entry((state, request) => checkPutQuotas(state, request) || putKey(state, request)),
    deleteRange: entry(deleteRange),
    compact: entry(compact),
    bumpRevision: entry(bumpRevision),
    skipRevisions: entry(skipRevisions),
    isSkipPending: () => store.state.isSkipPending,
    prepareTxn: (request) => change(() => store.planner.prepare(store.state, request)),
    txn: entry((state, request) => store.planner.apply(state, request)),
    leaseGrant: entry(grantLease),
    leaseRevoke: entry(revokeLease),
    raiseClusterVersion: entry(raiseClusterVersion),
    clusterVersion: () => store.state.clusterVersion,
    downgrade: entry(downgrade),
    isDowngrading: () => store.state.isDowngrading,
    leaseCheckpoint: entry(checkpointLeases),
    expire: entry(expire),
    setAlarm: entry(setAlarm),
    sessionOpen: entry(openSession),
    sessionEnd: entry(endNamedSession),
    once: (sessionHeader, apply) => change(() => once(store.state, sessionHeader, apply)),
    ...createReads(() => store.state),
    stamp: entry(stamp),
    lease: (id) => findLease(store.state, id),
    visitLeases: (visit, from) => visitLeases(store.state, visit, from),
    countLeasesWithin: (ids, keysMax) => countLeasesWithin(store.state, ids, keysMax),
    ...createSessionReads(() => store.state),
    deletions: deletionOperations(store),
    auth: createAuth(store.access),
    quotas: createQuotas(store.access),
    copy: createCopy(store.access, store.planner),
    v2: store.v2,
    watches: store.watches,
    setApplied: (position) => store.setApplied(position),
    applied: () => store.state.applied,
    durableApplied: () => store.durableIndex,
    revision: () => store.state.revision,
    compactRevision: () => store.state.compactRevision,
    sweepPosition: () => ({ table: Table.Revisions, ...sweepBounds(store.state) }),
    compactStep: () => store.compactStep(),
    isFlushFullOfRemovals: () => isFlushFullOfRemovals(store.state),
    compactedCount: () => store.compactedCount,
    sweptBytes: () => store.state.sweptBytes,
    compactedPhysically: () => sweptRevision(store.state),
    durableCompacted: () => store.durableCompacted,
    isSweepHeld: () => isSweepHeld(store.state),
    expireHolds: (nowMs, quotaBytes) => expireHolds(store.state, nowMs, quotaBytes),
    isCompactionAwaited: () => isSweepAwaited(store.state),
    hurryCompaction: () => awaitSweep(store.state),
    flushIfDue: (nowMs, dueBytes = FLUSH_BYTES, dueMs = FLUSH_MS) =>
      store.flushIfDue(nowMs, dueBytes, dueMs),
    flush: () => store.flush(),
    unflushedBytes: () => store.state.map.unflushedBytes(),
    exportSnapshot: (...parameters) => store.exportSnapshot(...parameters),
    importSnapshot: () => store.importSnapshot(),
    installSnapshot: () => store.installSnapshot(),
    ...fileOperations(store),
    isHalted: () => store.halt.isHalted,
    keyCount: () => store.state.keyCount,
    hash: () => store.hash(),
    close: () => store.close(),
  };
}

/** Opens the map and reads its state. On failure, the map is closed again. */
async function openState(location: StoreLocation, limits: StoreLimits): Promise<StoreState> {
  const map = await location.open();
  try {
    return loadState(map, location.path, limits);
  } catch (cause) {
    await map.close();
    // Intact records of different times need not make sense together.
    throw map.corruption() ?? cause;
  }
}

function stamp(state: StoreState, timeMs: number): void {
  const { clusterVersion, revision } = state;
  if (hasRule(clusterVersion, 'stamps')) addStamp(state, { revision, timeMs });
  if (state.isSkipPending) skipRevisions(state, timeMs);
}

function expireHolds(state: StoreState, nowMs: number, quotaBytes: number): void {
  const { holds, compactRevision, map, alarms } = state;
  // An alarm may be waiting for free space.
  const allowedBytes = alarms.length > 0 ? 0 : quotaBytes;
  holds.expire(nowMs, compactRevision, () => map.size().dbSizeInUseBytes, allowedBytes);
}

function deletionOperations(store: OpenStore): Store['deletions'] {
  return {
    count: () => store.state.deletions.length + Number(store.v2.isRemoving()),
    has: (revision) => store.state.deletions.some(({ main }) => main === revision),
    touches: (keys) => touches(store.state, keys),
    touchesLease: (id) => touchesLease(store.state, id),
    hasCachedResponse: (sessionHeader) => hasCachedResponse(store.state, sessionHeader),
    step: () => store.deleteStep(),
    takeFinished: () => store.takeEndedDeletions(),
  };
}

/** Returns the operations that concern the store's file, and not its contents. */
function fileOperations(store: OpenStore) {
  return {
    size: () => store.state.map.size(),
    storedChangeCount: () => store.state.map.tableSizes()[Table.Revisions]!.pairCount,
    cachedBytes: () => store.state.valueCache.value.sizeBytes,
    lastCommitMs: () => store.state.map.lastCommitMs(),
    defragment: (control) => store.state.map.defragment(control),
    corruption: () => store.state.map.corruption(),
    scrub: (bytesMax) => store.state.map.scrub(bytesMax),
    isVerified: () => store.state.map.isVerified(),
    readAhead: (...range) => store.state.map.readAhead(...range),
    prefetchKeys: (keys) => store.state.map.prefetch(Table.Keys, keys, FetchFor.Write),
    prefetchRanges: (ranges) => runStages(store.state, readStages(store.state, ranges)),
    prefetchLeases: (ids) => runStages(store.state, leaseStages(store.state, ids)),
    isReadingFromDisk: () => store.state.map.isReadingFromDisk(),
  } satisfies Partial<Store>;
}

class OpenStore {
  state: StoreState;
  durableIndex: LogIndex;
  durableCompacted: number;
  readonly watches: StoreWatches;
  readonly halt = new Halt();
  readonly planner = new TxnPlanner();
  compactedCount = 0;
  readonly v2: StoreV2;
  readonly access: StoreAccess = {
    state: () => this.state,
    change: (run) => this.halt.change(run),
    entry: (apply) => (request) => {
      this.state.hasOpenEffects = true;
      return this.halt.change(() => apply(this.state, request));
    },
  };
  readonly #location: StoreLocation;
  /** The flush in flight. A failed flush is never cleared. */
  #flushing: Promise<void> | undefined;
  /** The most recent snapshot installation, finished or in progress. */
  #installing: Promise<void> | undefined;
  /** When flushIfDue first saw unflushed changes; undefined if it has seen none. */
  #dirtySinceMs: number | undefined;
  /** Whether a deletion or compaction step has run since the last flush began. */
  #hasStepped = false;
  readonly #exports = new Set<SnapshotStream>();
  /** The map of a snapshot being received, or received and waiting to be installed. */
  #incoming: BulkLoad | undefined;
  #isIncomingComplete = false;
  #importSteps: Promise<unknown> = Promise.resolve();

  constructor(location: StoreLocation, state: StoreState) {
    this.#location = location;
    this.state = state;
    this.durableIndex = state.applied.index;
    this.durableCompacted = sweptRevision(state);
    this.halt.isHalted = state.map.corruption() !== undefined;
    this.watches = createWatchHub(() => this.state);
    this.v2 = createV2(this.access);
  }

  setApplied(position: AppliedPosition): void {
    const { index } = this.state.applied;
    assert(position.index === index + 1, 'entries are applied one by one', position.index, index);
    this.state.applied = position;
    this.state.hasOpenEffects = false;
    this.planner.clear();
  }

  deleteStep(): boolean {
    if (this.halt.isHalted) return false;
    if (this.v2.isRemoving()) return this.v2.removalStep() || this.state.deletions.length > 0;
    if (this.state.deletions.length === 0) return false;
    this.#hasStepped = true;
    return this.halt.change(() => deleteStep(this.state));
  }

  takeEndedDeletions(): readonly FinishedDeletion[] {
    const ended = this.state.endedDeletions;
    this.state.endedDeletions = [];
    return ended;
  }

  compactStep(): boolean {
    if (!this.#hasCompactable()) return false;
    // Synced watches must receive the applied events before compaction removes any of them.
    if (!this.watches.notify()) return true;
    this.#hasStepped = true;
    this.compactedCount += this.halt.change(() => compactStep(this.state));
    return !isSwept(this.state);
  }

  hash(): number {
    while (this.v2.isRemoving()) this.v2.removalStep();
    this.#hasStepped ||= this.state.deletions.length > 0;
    return hashState(this.state);
  }

  flushIfDue(nowMs: number, dueBytes: number, dueMs: number): Promise<void> | undefined {
    if (this.halt.isHalted) return undefined;
    const { sessions, map, arena } = this.state;
    this.halt.change(() => saveSessions(sessions, map, arena, CHANGED_SESSIONS_MAX));
    if (this.#flushing !== undefined || !this.#isDirty()) return undefined;
    this.#dirtySinceMs ??= nowMs;
    const isFull = map.unflushedBytes() >= dueBytes || isFlushFullOfRemovals(this.state);
    return isFull || nowMs - this.#dirtySinceMs >= dueMs ? this.flush() : undefined;
  }

  flush(): Promise<void> {
    if (this.#flushing !== undefined) return this.#flushing.then(() => this.flush());
    if (this.halt.isHalted || !this.#isDirty()) return Promise.resolve();
    return this.#beginFlush(() => this.state.map.flush());
  }

  async exportSnapshot(
    waitFor?: () => Promise<void> | undefined,
    omitsIndexes = false,
    backup?: BackupOrigin,
  ): Promise<SnapshotReader> {
    for (;;) {
      const pending = this.#flushing ?? waitFor?.();
      if (pending === undefined) break;
      await pending;
    }
    const corruption = this.state.map.corruption();
    if (corruption !== undefined) throw corruption;
    const views: ByteMapSnapshot[] = [];
    await this.#beginFlush(async () => {
      views.push(await this.state.map.snapshot());
    });
    const [view] = views;
    if (view === undefined) throw this.state.map.corruption();
    const stream = new SnapshotStream(view, omitsIndexes ? INDEX_TABLES : [], backup);
    this.#exports.add(stream);
    return {
      ...positionOf(view),
      sizes: view.sizes,
      position: () => stream.position(),
      next: (buffer) => stream.next(buffer),
      checksum: () => stream.checksum(),
      progress: () => stream.progress(),
      rewind: () => stream.rewind(),
      close: () => {
        stream.close();
        this.#exports.delete(stream);
      },
    };
  }

  importSnapshot(): Promise<SnapshotWriter> {
    return this.#serialize(() => this.#beginImport());
  }

  /** Imports share one directory, so discarding one must end before the next one is created. */
  #serialize<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#importSteps.then(step);
    this.#importSteps = result.catch(() => {});
    return result;
  }

  async #beginImport(): Promise<SnapshotWriter> {
    await this.#dropIncoming();
    const fill = await this.#location.createIncoming();
    this.#incoming = fill;
    const stream = new SnapshotImport(fill);
    return {
      write: (chunk) => stream.write(chunk),
      checksum: () => stream.checksum(),
      progress: (sizes) => stream.progress(sizes),
      finish: async () => {
        const { state } = await stream.finish();
        assert(this.#incoming === fill, 'one snapshot is received at a time');
        this.#isIncomingComplete = true;
        return state.applied;
      },
      abort: () =>
        this.#serialize(async () => {
          if (this.#incoming === fill) await this.#dropIncoming();
        }),
    };
  }

  installSnapshot(): Promise<void> {
    this.#installing = this.#install();
    return this.#installing;
  }

  async #install(): Promise<void> {
    const incoming = this.#incoming;
    assert(incoming !== undefined, 'a snapshot was received before it is installed');
    assert(this.#isIncomingComplete, 'a snapshot is complete before it is installed');
    this.#incoming = undefined;
    this.#isIncomingComplete = false;
    await this.#flushing;
    this.#closeExports();
    await incoming.close();
    await this.state.map.close();
    await this.#location.installIncoming();
    this.planner.clear();
    const replaced = this.state;
    this.state = loadState(await this.#location.open(), this.#location.path, replaced.limits);
    inferDowngrade(this.state, replaced);
    this.durableIndex = this.state.applied.index;
    this.durableCompacted = sweptRevision(this.state);
    this.#dirtySinceMs = undefined;
    this.#hasStepped = false;
    this.halt.isHalted = false;
    this.v2.storeReplaced();
  }

  async close(): Promise<void> {
    // There is no map to close while a snapshot is being installed.
    if (this.#installing !== undefined) await this.#installing;
    try {
      await this.flush();
    } finally {
      this.#closeExports();
      await this.#serialize(async () => this.#incoming?.close());
      await this.state.map.close();
    }
  }

  /** Compaction waits for deletions in progress: it would miss revisions not yet written. */
  #hasCompactable(): boolean {
    const { deletions } = this.state;
    if (this.halt.isHalted || deletions.length > 0) return false;
    return !isSwept(this.state) && !isSweepHeld(this.state);
  }

  /** A new applied index alone needs a flush too, because the log is truncated up to it. */
  #isDirty(): boolean {
    const { map, applied } = this.state;
    return applied.index !== this.durableIndex || this.#hasStepped || map.unflushedBytes() > 0;
  }

  /** Saves the state record and starts the flush, within one event-loop iteration. */
  #beginFlush(run: () => Promise<void>): Promise<void> {
    const { index } = this.state.applied;
    const compacted = sweptRevision(this.state);
    this.halt.change(() => saveState(this.state));
    this.#dirtySinceMs = undefined;
    this.#hasStepped = false;
    this.state.removalsLeft = FLUSH_REMOVALS_MAX;
    this.#flushing = this.halt.flush(run).then((isDurable) => {
      if (isDurable) [this.durableIndex, this.durableCompacted] = [index, compacted];
      this.#flushing = undefined;
    });
    return this.#flushing;
  }

  #closeExports(): void {
    for (const stream of this.#exports) stream.close();
    this.#exports.clear();
  }

  async #dropIncoming(): Promise<void> {
    const incoming = this.#incoming;
    if (incoming === undefined) return;
    this.#incoming = undefined;
    this.#isIncomingComplete = false;
    await incoming.close();
    await this.#location.discardIncoming();
  }
}
