/**
 * Decides how long applied entries may stay unflushed. The WAL already has them, and each flush
 * rewrites every page that it touches, so rare flushes spare the disk.
 *
 *   a trickle of entries   FLUSH_TRICKLE_MS
 *   many writes            FLUSH_BUSY_MS, if disk space is ample
 *   otherwise              FLUSH_MS
 *
 * Invariant: a trickle has no gap of FLUSH_MS. Each entry brings the commit index of the earlier
 * ones into the WAL, so a restart replays as much as a flush every FLUSH_MS would have kept.
 */

import {
  AuthAction,
  FLUSH_BUSY_MS,
  FLUSH_MS,
  FLUSH_TRICKLE_MS,
  type Store,
} from '../../../include/kvstore.ts';
import { type Entry, EntryType, type LogRetention } from '../../../include/node.ts';
import { FrameType, type LoggedCommand } from '../../../include/rpc.ts';
import { type DiskSpace, FLUSH_FACTOR } from '../disk/disk-space.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';

/** The part of a trickle's largest size from which unflushed writes count as many. */
const BUSY_SHARE = 1 / 8;

/** Milliseconds without an entry after which the store no longer counts as busy. */
const QUIET_MS = 100;

/** Estimated bytes that an entry takes in memory beyond its data. */
const ENTRY_BYTES = 256;

/** What a FlushInterval needs from its member. */
export type FlushIntervalOptions = {
  readonly store: Pick<Store, 'unflushedBytes' | 'size' | 'isDowngrading'>;
  readonly space: Pick<DiskSpace, 'isAmple' | 'isTight'>;
  readonly logKept: Pick<LogRetention, 'entriesMax'>;
  /** Bytes in use above which the store is full. */
  readonly quotaBytes: number;
};

/** The time until a member's next flush. */
export class FlushInterval {
  readonly #options: FlushIntervalOptions;
  readonly #trickleBytesMax: number;
  /** The log keeps unflushed entries in memory, including those that write nothing. */
  #entryBytes = 0;
  #entryCount = 0;
  #changedMs = Number.NEGATIVE_INFINITY;
  #isUrgent = false;

  /** @param trickleBytesMax bounds the memory of a trickle, and its replay after a crash */
  constructor(options: FlushIntervalOptions, trickleBytesMax: number) {
    this.#options = options;
    this.#trickleBytesMax = trickleBytesMax;
  }

  /** Counts an applied entry. */
  entryApplied({ type, data }: Entry, command: LoggedCommand | undefined, nowMs: number): void {
    this.#entryBytes += ENTRY_BYTES + data.length;
    this.#entryCount += 1;
    this.#isUrgent ||= command ? isAdministrative(command) : type === EntryType.Configuration;
    this.#changedMs = nowMs;
  }

  /** Notes a step of background removal, which frees space only when it is flushed. */
  dataRemoved(nowMs: number): void {
    this.#isUrgent = true;
    this.#changedMs = nowMs;
  }

  /** Starts the next interval. */
  flushBegan(): void {
    this.#entryBytes = 0;
    this.#isUrgent = false;
    this.#entryCount = 0;
  }

  /** Returns the age at which the oldest unflushed change is due now. */
  dueMs(nowMs: number): number {
    const { store, space } = this.#options;
    const quietMs = nowMs - this.#changedMs;
    if (quietMs >= FLUSH_MS) return FLUSH_MS;
    const sizeBytes = store.unflushedBytes();
    const isTrickle = Math.max(sizeBytes, this.#entryBytes) < this.#trickleBytesMax;
    if (isTrickle && !this.#isFlushAwaited()) return FLUSH_TRICKLE_MS;
    const isBusy = quietMs < QUIET_MS && sizeBytes >= BUSY_SHARE * this.#trickleBytesMax;
    // Unflushed writes count several times against the free space.
    return isBusy && space.isAmple ? FLUSH_BUSY_MS : FLUSH_MS;
  }

  /** Returns whether something depends on the store's file being current. */
  #isFlushAwaited(): boolean {
    const { store, space, logKept, quotaBytes } = this.#options;
    // The log is trimmed only up to the last flush, and a downgrade waits for a trim.
    if (this.#isUrgent || this.#entryCount > logKept.entriesMax || store.isDowngrading())
      return true;
    // The reserve of disk space and the quota measure the file.
    const leftBytes = quotaBytes - store.size().dbSizeInUseBytes;
    return space.isTight || leftBytes < FLUSH_FACTOR * this.#trickleBytesMax;
  }
}

/** Returns whether a command changes what a member consults before it has replayed its WAL. */
function isAdministrative(logged: LoggedCommand): boolean {
  const command = unwrapCommand(logged);
  switch (command.type) {
    case FrameType.Auth:
      return (
        command.body.action !== AuthAction.TokenGrant && command.body.action !== AuthAction.TokenEnd
      );
    case FrameType.AlarmSet:
    case FrameType.ClusterVersion:
    case FrameType.Copy:
    case FrameType.Downgrade:
      return true;
    default:
      return false;
  }
}
