/**
 * Compacts the Raft log in memory and on disk (Raft thesis 5.1). A tail is kept for lagging
 * followers. The WAL is truncated only up to the index that the store has made durable.
 *
 * A downgrade discards all earlier entries, because members of the older release could not read
 * them. Nor could they read all data that was compacted earlier, so that must be removed from the
 * tables first. Until both are done, members of the older release are refused.
 */

import type { Limits } from '../../../include/limits.ts';
import {
  LOG_KEPT_BYTES_MAX,
  LOG_KEPT_ENTRIES_MAX,
  type LogIndex,
  TRIM_INTERVAL_MS,
} from '../../../include/node.ts';
import { supports } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { memoryBudget } from '../../base/memory.ts';
import type { Store } from '../../kvstore/store.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import * as core from '../raft/raft.ts';
import type { Wal } from '../wal/wal.ts';

/** How much of the log is kept. Tests use smaller values. */
export type LogRetention = { readonly entriesMax: number; readonly bytesMax: number };

/** What a node keeps by default. */
export const LOG_RETENTION: LogRetention = {
  entriesMax: LOG_KEPT_ENTRIES_MAX,
  bytesMax: LOG_KEPT_BYTES_MAX,
};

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
  #trimmedMs = 0;
  /** During a downgrade, the index up to which all entries must be discarded. Otherwise 0. */
  #barrierIndex: LogIndex = 0;
  #heldIndex: LogIndex = 0;
  #heldUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: LogTrimOptions) {
    this.#options = options;
    const { entriesMax, bytesMax } = options.logKept;
    const memory = memoryBudget(options.limits);
    this.#limits = {
      entriesMax,
      bytesMax: Math.min(bytesMax, memory.logKeptBytesMax),
      catchUpBytesMax: memory.logCatchUpBytesMax,
    };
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
    const heldIndex = nowMs < this.#heldUntilMs ? this.#heldIndex : Number.POSITIVE_INFINITY;
    const indexMax = Math.min(store.durableApplied(), heldIndex);
    core.compactTo(raft, { ...this.#limits, bytesMax }, indexMax);
    this.#trimToBarrier(indexMax);
    const index = core.startIndex(raft);
    if (index > wal.baseIndex) {
      assert(
        index <= store.durableApplied(),
        "the WAL is trimmed only up to the store's flushed index",
        index,
      );
      const term = core.startTerm(raft);
      wal.markCompacted({ index, term, configuration: core.configurationAt(raft, index) });
    }
  }

  /** Keeps the entries after `index` for a short time, for a reader that follows the log. */
  holdAfter(index: LogIndex, forMs: number): void {
    this.#heldIndex = index;
    this.#heldUntilMs = this.#options.clock.nowMs() + forMs;
  }

  /** The lowest protocol version that a peer needs to receive the entries in the log. */
  get versionMin(): number {
    const { raft, store, protocolVersion } = this.#options;
    const isReadable = this.#barrierIndex > 0 && core.startIndex(raft) >= this.#barrierIndex;
    return store.isDowngrading() && !isReadable ? protocolVersion : store.clusterVersion();
  }

  #trimToBarrier(indexMax: LogIndex): void {
    const { raft, store } = this.#options;
    if (!store.isDowngrading()) this.#barrierIndex = 0;
    else if (this.#barrierIndex === 0 && isReadableLater(raft, store)) {
      this.#barrierIndex = store.applied().index;
    }
    if (core.startIndex(raft) >= this.#barrierIndex) return;
    core.compact(raft, Math.min(this.#barrierIndex, indexMax));
  }
}

/** Returns whether an older release can read the store and every entry that is not applied yet. */
function isReadableLater(raft: core.Raft, store: Store): boolean {
  const { configuration } = store.applied();
  const incarnations = configuration.incarnations ?? raft.configuration.incarnations;
  if (incarnations !== undefined && !supports(store.clusterVersion(), 'incarnations')) return false;
  return store.compactedPhysically() === store.compactRevision();
}
