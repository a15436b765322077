/**
 * Compacts the Raft log in memory and on disk (Raft thesis 5.1). Memory keeps a short tail, and the
 * WAL a longer one for lagging followers. Both keep all that the store has not made durable.
 *
 * A downgrade discards all earlier entries, because members of the previous release could not read
 * them. Until that is done, those members are refused.
 */

import type { Limits } from '../../../include/limits.ts';
import {
  LOG_MEMORY_ENTRIES_MAX,
  LOG_TAIL_BYTES_MAX,
  type LogIndex,
  type LogRetention,
  type SnapshotMeta,
  TRIM_INTERVAL_MS,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { memoryBudget } from '../../base/memory.ts';
import type { Store } from '../../kvstore/store.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import { lowestRetainedIndex } from '../raft/compact.ts';
import * as core from '../raft/raft.ts';
import type { Wal } from '../wal/wal.ts';

/** The entries from `firstIndex` to `index`, which have the same term and configuration. */
type Run = SnapshotMeta & { readonly firstIndex: LogIndex };

/** What a LogTrim needs from its member. */
export type LogTrimOptions = {
  readonly raft: core.Raft;
  readonly wal: Wal;
  readonly store: Store;
  readonly logKept: LogRetention;
  readonly space: Pick<DiskSpace, 'logBytesMax'>;
  /** With little memory, fewer bytes are kept than `logKept` allows. */
  readonly limits: Pick<Limits, 'memoryBytes'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** This member's protocol version. */
  readonly protocolVersion: number;
};

/** Periodically compacts a member's Raft log. */
export class LogTrim {
  readonly #options: LogTrimOptions;
  readonly #limits: core.CompactionLimits;
  /**
   * The indexes that the WAL can be compacted to, in order. Its marker needs the term and the
   * configuration at that index, and the Raft core forgets the configurations that leave memory.
   */
  #runs: Run[] = [];
  /** Entries up to here are no longer read from the WAL, because a read has failed. */
  #givenUpIndex: LogIndex = 0;
  readonly #walBytesMax: number;
  #trimmedMs = 0;
  /** During a downgrade, the index up to which all entries must be discarded. Otherwise 0. */
  #barrierIndex: LogIndex = 0;
  /** The backup has yet to read the entries after this index. See holdAfter. */
  #heldIndex: LogIndex = 0;
  #heldUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: LogTrimOptions) {
    this.#options = options;
    const { entriesMax, bytesMax } = options.logKept;
    const { logKeptBytesMax, walKeptBytesMax } = memoryBudget(options.limits);
    this.#walBytesMax = Math.min(options.logKept.walBytesMax ?? 0, walKeptBytesMax);
    this.#limits = {
      entriesMax: Math.min(entriesMax, LOG_MEMORY_ENTRIES_MAX),
      bytesMax: Math.min(bytesMax, logKeptBytesMax),
      catchUpBytesMax: logKeptBytesMax,
    };
    core.setDiskStart(options.raft, this.walStartIndex);
  }

  /**
   * Compacts the log to its limits, at most once per TRIM_INTERVAL_MS. Call it only when the WAL
   * has everything that the Raft core has handed out, because the core knows of a newly accepted
   * snapshot before the WAL does.
   */
  run(): void {
    const { raft, wal, store, space, clock } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#trimmedMs < TRIM_INTERVAL_MS) return;
    this.#trimmedMs = nowMs;
    wal.limitSegments(space.logBytesMax);
    const bytesMax = Math.min(this.#limits.bytesMax, space.logBytesMax);
    // The hold expires, so that a backup that falls behind cannot make the log grow without limit.
    const heldIndex = nowMs < this.#heldUntilMs ? this.#heldIndex : Number.POSITIVE_INFINITY;
    // A restart replays the entries that the store has not flushed, and a backup must have no gap.
    const indexMax = Math.min(store.durableApplied(), heldIndex);
    core.compactTo(raft, { ...this.#limits, bytesMax }, indexMax);
    this.#trimToTail(indexMax);
    this.#trimToBarrier(indexMax);
    this.#trimWal();
    core.setDiskStart(raft, this.walStartIndex);
  }

  /** The index after which entries may be read from the WAL. */
  get walStartIndex(): LogIndex {
    return Math.max(this.#options.wal.baseIndex, this.#givenUpIndex);
  }

  /** Gives up the entries that only the WAL holds. The next run removes them. */
  giveUpWalEntries(): void {
    this.#givenUpIndex = core.startIndex(this.#options.raft);
  }

  /** Keeps the entries after `index` for a short time, for a reader that follows the log. */
  holdAfter(index: LogIndex, forMs: number): void {
    this.#heldIndex = index;
    this.#heldUntilMs = this.#options.clock.nowMs() + forMs;
  }

  /** The lowest protocol version that a peer needs to receive the entries in the log. */
  get versionMin(): number {
    const { wal, store, protocolVersion } = this.#options;
    // The WAL's start counts, not memory's, because a lagging follower is served from the WAL.
    const isReadable = this.#barrierIndex > 0 && wal.baseIndex >= this.#barrierIndex;
    return store.isDowngrading() && !isReadable ? protocolVersion : store.clusterVersion();
  }

  /** A follower that is connected keeps its entries in memory, which spares reading them again. */
  #trimToTail(indexMax: LogIndex): void {
    const { raft, logKept } = this.#options;
    const entriesMax = logKept.tailEntriesMax;
    if (entriesMax === undefined) return;
    const connected = core.isLeader(raft) ? raft.others.filter(({ isActive }) => isActive) : [];
    const unneededIndex = Math.min(indexMax, ...connected.map(({ match }) => match));
    core.compactTo(
      raft,
      { ...this.#limits, entriesMax, bytesMax: LOG_TAIL_BYTES_MAX },
      unneededIndex,
    );
  }

  #trimWal(): void {
    const { raft, wal, store } = this.#options;
    const memoryStartIndex = core.startIndex(raft);
    if (memoryStartIndex <= wal.baseIndex) return;
    this.#recordRun(memoryStartIndex);
    // The WAL keeps all that memory does. That includes the entries that the store has not flushed,
    // which a crash would otherwise lose.
    const wantedIndex = Math.min(memoryStartIndex, this.#walExcessIndex());
    if (wantedIndex <= wal.baseIndex) return;
    this.#runs = this.#runs.filter((run) => run.index >= wantedIndex);
    const run = this.#runs[0]!;
    // Between two runs the term or the configuration changed at an unknown index. A marker there
    // could restart the member with the wrong one, so the trim goes on to the next run.
    const index = Math.max(wantedIndex, run.firstIndex);
    assert(
      index <= store.durableApplied(),
      "the WAL is trimmed only up to the store's flushed index",
      index,
    );
    wal.markCompacted({ index, term: run.term, configuration: run.configuration });
  }

  /** Records the term and the configuration at the start of the log in memory. */
  #recordRun(index: LogIndex): void {
    const { raft } = this.#options;
    const term = core.startTerm(raft);
    const configuration = core.configurationAt(raft, index);
    const newest = this.#runs.at(-1);
    const isSame = newest?.term === term && newest.configuration === configuration;
    const firstIndex = isSame ? this.#runs.pop()!.firstIndex : index;
    this.#runs.push({ firstIndex, index, term, configuration });
  }

  /** Returns the last index that the WAL should drop for any reason, if memory has dropped it. */
  #walExcessIndex(): LogIndex {
    const { raft, wal, store, space, logKept } = this.#options;
    const startWithin = (bytesMax: number): LogIndex =>
      wal.startWithin(Math.min(bytesMax, space.logBytesMax));
    let index = Math.max(wal.lastIndex - logKept.entriesMax, startWithin(this.#walBytesMax));
    // A follower that receives a snapshot needs all later entries. Without them it would need
    // another snapshot, and under load might never catch up. They may take as much space as the
    // store, and no more, so that a slow follower cannot fill the leader's disk.
    const retainedIndex = lowestRetainedIndex(raft);
    if (retainedIndex < index) {
      const bytesMax = Math.max(this.#walBytesMax, store.size().dbSizeInUseBytes);
      index = Math.max(retainedIndex, startWithin(bytesMax));
    }
    return Math.max(index, this.#barrierIndex, this.#givenUpIndex);
  }

  /** During a downgrade, drops the entries that the previous release may be unable to read. */
  #trimToBarrier(indexMax: LogIndex): void {
    const { raft, store } = this.#options;
    if (!store.isDowngrading()) this.#barrierIndex = 0;
    else if (this.#barrierIndex === 0) {
      // Set once: a barrier that followed the applied index would never be reached under load.
      this.#barrierIndex = store.applied().index;
    }
    if (core.startIndex(raft) >= this.#barrierIndex) return;
    core.compact(raft, Math.min(this.#barrierIndex, indexMax));
  }
}
