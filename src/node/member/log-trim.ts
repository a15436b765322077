/**
 * What the log may forget, in memory and on disk (Raft thesis 5.1): a tail stays for followers that
 * lag; the file on disk is cut only behind what the store has made durable.
 *
 * Of a cluster that goes back to an older release all goes that stood in the log before: members of
 * that release could not read it. Nor could they read all that was compacted before, so that is to
 * be removed from the tables first. Until then they are kept out.
 */

import type { Limits } from '../../../include/limits.ts';
import {
  LOG_KEPT_BYTES_MAX,
  LOG_KEPT_ENTRIES_MAX,
  type LogIndex,
  TRIM_INTERVAL_MS,
} from '../../../include/node.ts';
import type { Clock } from '../../clock.ts';
import type { Store } from '../../kvstore/store.ts';
import { memoryBudget } from '../../memory.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import * as core from '../raft/raft.ts';
import type { Wal } from '../wal/wal.ts';

/** How much of the log is kept; smaller in tests. */
export type LogKept = { readonly entriesMax: number; readonly bytesMax: number };

/** What a node keeps by default. */
export const LOG_KEPT: LogKept = {
  entriesMax: LOG_KEPT_ENTRIES_MAX,
  bytesMax: LOG_KEPT_BYTES_MAX,
};

/** What the trimming of a member's log needs. */
export type LogTrimOptions = {
  readonly raft: core.Raft;
  readonly wal: Wal;
  readonly store: Store;
  readonly logKept: LogKept;
  readonly space: Pick<DiskSpace, 'logBytesMax'>;
  /** With little memory, fewer bytes are kept than `logKept` allows. */
  readonly limits: Pick<Limits, 'memoryBytes'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** What this member speaks. */
  readonly protocolVersion: number;
};

/** Trims the log of a member now and then. */
export class LogTrim {
  readonly #options: LogTrimOptions;
  readonly #limits: core.CompactionLimits;
  #trimmedMs = 0;
  /** Up to where all has to go, since a downgrade; 0 without one. */
  #wallIndex: LogIndex = 0;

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
   * Forgets what the limits say, as far as it may go, if it is time to. Only when the log on disk
   * has all that the core has handed out: of a snapshot that was just accepted the core knows
   * before the disk does.
   */
  run(): void {
    const { raft, wal, store, space, clock } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#trimmedMs < TRIM_INTERVAL_MS) return;
    this.#trimmedMs = nowMs;
    wal.limitSegments(space.logBytesMax);
    const bytesMax = Math.min(this.#limits.bytesMax, space.logBytesMax);
    core.compactTo(raft, { ...this.#limits, bytesMax }, store.durableApplied());
    this.#trimToWall();
    const index = core.startIndex(raft);
    if (index > wal.baseIndex) {
      const term = core.startTerm(raft);
      wal.cutBefore({ index, term, configuration: core.configurationAt(raft, index) });
    }
  }

  /** What others must speak to be sent what is in the log. */
  get versionMin(): number {
    const { raft, store, protocolVersion } = this.#options;
    const isReadable = this.#wallIndex > 0 && core.startIndex(raft) >= this.#wallIndex;
    return store.isDowngrading() && !isReadable ? protocolVersion : store.clusterVersion();
  }

  #trimToWall(): void {
    const { raft, store } = this.#options;
    if (!store.isDowngrading()) this.#wallIndex = 0;
    else if (this.#wallIndex === 0 && isReadableLater(raft, store)) {
      this.#wallIndex = store.applied().index;
    }
    if (core.startIndex(raft) >= this.#wallIndex) return;
    core.compact(raft, Math.min(this.#wallIndex, store.durableApplied()));
  }
}

/** Returns whether an older release can read the store and every entry that is not applied yet. */
function isReadableLater(raft: core.Raft, store: Store): boolean {
  const { configuration } = store.applied();
  if (configuration.incarnations ?? raft.configuration.incarnations) return false;
  return store.compactedPhysically() === store.compactRevision();
}
