/**
 * Starts the store's flushes, and decides how much may be written while one is in progress.
 *
 * The cost of a flush depends on the pages that it dirties, so writes can arrive faster than the
 * store flushes them. Unchecked, they would fill the memory for unflushed data and then all stop
 * until the flush ends. The pacer keeps a budget: the bytes that the store can flush in
 * FLUSH_TARGET_MS, judging by the last flush. During a flush, the next one may grow to
 *
 *   allowance = budget * sqrt(elapsed / FLUSH_TARGET_MS)
 *
 * A burst early in a flush is thus not delayed. If the flush is late, writers slow down gradually
 * and never stop. Under sustained load, every flush takes about FLUSH_TARGET_MS.
 */

import {
  FLUSH_BUDGET_BYTES_MIN,
  FLUSH_BUDGET_BYTES_START,
  FLUSH_BYTES,
  FLUSH_TARGET_MS,
  type Store,
  UNFLUSHED_BYTES_MAX,
} from '../../../include/kvstore.ts';
import type { Clock } from '../../base/clock.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { FlushInterval } from './flush-interval.ts';

/** The budget is at most this many times the last flush, because the workload may change. */
const GROWTH_MAX = 2;

/** The part of the allowance that background removal may add, however much clients write. */
const REMOVAL_SHARE = 0.25;

/**
 * The multiple of the allowance at which applying pauses, which delays reads. A leader stays below
 * it by holding client writes back.
 */
const APPLY_SHARE = 2;

/** Between flushes, held writes of this part of the budget may always be on their way. */
const PENDING_SHARE = 1 / 16;

/** Milliseconds after which one write proceeds anyway. One large write can exceed an allowance. */
const PAUSE_MS_MAX = 50;

/** Milliseconds between pumps while something waits for the allowance to grow. */
const RETRY_MS = 2;

/** Milliseconds after which a flush that delays writes counts as a stalled disk. */
const OVERDUE_MS = 10_000;

/** What a FlushPacer needs from its member. */
export type FlushPacerOptions = {
  readonly store: Pick<Store, 'flushIfDue' | 'unflushedBytes' | 'lastCommitMs'>;
  readonly clock: Pick<Clock, 'nowMs' | 'after'>;
  readonly interval: Pick<FlushInterval, 'dueMs' | 'flushBegan' | 'dataRemoved'>;
  /** While memory is low, the budget stays at its minimum. */
  readonly pressure: { readonly isHigh: boolean };
  readonly metrics: Pick<NodeMetrics, 'flushes' | 'commits'>;
  /** Replaces both FLUSH_BUDGET_BYTES_MIN and FLUSH_BUDGET_BYTES_START. */
  readonly flushBudgetBytesMin?: number | undefined;
  readonly onFlushed: () => void;
  readonly schedulePump: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/** The flushes of one member. A check that fails schedules a pump for when it may succeed. */
export class FlushPacer {
  readonly #options: FlushPacerOptions;
  readonly #budgetBytesMin: number;
  readonly #budgetBytesStart: number;
  #budgetBytes: number;
  /** When the flush in progress began; undefined if there is none. */
  #beganMs: number | undefined;
  /** The unflushed bytes that background removal has written. */
  #removedBytes = 0;
  /** When a client write last passed the allowance. */
  #admittedMs = Number.NEGATIVE_INFINITY;
  /** The unflushed bytes at which applying last paused, and when it did. */
  #pause = { sizeBytes: -1, sinceMs: 0 };
  /** Whether a write has had to wait for the flush in progress. */
  #hasDelayedWrite = false;
  #isRetryDue = false;

  constructor(options: FlushPacerOptions) {
    this.#options = options;
    this.#budgetBytesMin = options.flushBudgetBytesMin ?? FLUSH_BUDGET_BYTES_MIN;
    this.#budgetBytesStart = options.flushBudgetBytesMin ?? FLUSH_BUDGET_BYTES_START;
    this.#budgetBytes = this.#budgetBytesStart;
  }

  /** Starts a flush if one is due. Call it in every pump. */
  run(): void {
    const { store, clock, interval, metrics, onFlushed, schedulePump, onFatal } = this.#options;
    const beganMs = clock.nowMs();
    const sizeBytes = store.unflushedBytes();
    const flushing = store.flushIfDue(beganMs, this.#dueBytes, interval.dueMs(beganMs));
    if (flushing === undefined) return;
    interval.flushBegan();
    this.#beganMs = beganMs;
    this.#removedBytes = 0;
    this.#hasDelayedWrite = false;
    const grownBytes = Math.max(GROWTH_MAX * sizeBytes, this.#budgetBytesStart);
    this.#setBudget(Math.min(this.#budgetBytes, grownBytes));
    flushing.then(() => {
      const tookMs = clock.nowMs() - beganMs;
      this.#beganMs = undefined;
      const speedUp = FLUSH_TARGET_MS / tookMs;
      this.#setBudget(speedUp < GROWTH_MAX ? sizeBytes * speedUp : grownBytes);
      metrics.flushes.observe(tookMs / 1_000);
      metrics.commits.observe(store.lastCommitMs() / 1_000);
      onFlushed();
      schedulePump();
    }, onFatal);
  }

  /**
   * Returns whether a client write may enter the log now.
   *
   * @param pendingBytes estimated size of the writes that are in the log and not yet applied
   * @param isHeld whether it has been waiting. The end of a flush must not release all such writes.
   */
  admit(pendingBytes: number, isHeld: boolean): boolean {
    if (this.#beganMs === undefined && !isHeld) return true;
    const nowMs = this.#options.clock.nowMs();
    const sizeBytes = this.#options.store.unflushedBytes() - this.#removedBytes + pendingBytes;
    const hasRoom =
      this.#beganMs === undefined
        ? sizeBytes < this.#dueBytes || pendingBytes < PENDING_SHARE * this.#dueBytes
        : sizeBytes < this.#allowanceAt(nowMs);
    if (!hasRoom && nowMs - this.#admittedMs < PAUSE_MS_MAX) return this.#delayWrite();
    this.#admittedMs = nowMs;
    return true;
  }

  /** Returns whether another entry may be applied now. */
  mayApply(): boolean {
    const sizeBytes = this.#options.store.unflushedBytes();
    if (sizeBytes >= UNFLUSHED_BYTES_MAX) return false;
    if (this.#beganMs === undefined) return true;
    const nowMs = this.#options.clock.nowMs();
    if (sizeBytes < APPLY_SHARE * this.#allowanceAt(nowMs)) return true;
    // Callers also ask without applying, so a pause ends only when the store has grown.
    if (sizeBytes !== this.#pause.sizeBytes) this.#pause = { sizeBytes, sinceMs: nowMs };
    return nowMs - this.#pause.sinceMs >= PAUSE_MS_MAX || this.#delayWrite();
  }

  /** Returns whether background removal may take another step now. */
  mayRemove(): boolean {
    const sizeBytes = this.#options.store.unflushedBytes();
    if (sizeBytes >= UNFLUSHED_BYTES_MAX) return false;
    if (this.#beganMs === undefined) return sizeBytes < FLUSH_BYTES;
    const allowance = this.#allowanceAt(this.#options.clock.nowMs());
    return sizeBytes < allowance || this.#removedBytes < REMOVAL_SHARE * allowance || this.#retry();
  }

  /** Runs a step of background removal, and keeps its writes from counting against clients. */
  remove<T>(step: () => T): T {
    const { store, clock, interval } = this.#options;
    const beforeBytes = store.unflushedBytes();
    const result = step();
    const writtenBytes = store.unflushedBytes() - beforeBytes;
    this.#removedBytes += writtenBytes;
    if (writtenBytes > 0) interval.dataRemoved(clock.nowMs());
    return result;
  }

  /** Whether the flush in progress is far too late and has delayed a write. */
  get isOverdue(): boolean {
    if (this.#beganMs === undefined || !this.#hasDelayedWrite) return false;
    return this.#options.clock.nowMs() - this.#beganMs >= OVERDUE_MS;
  }

  /** Unflushed bytes that start a flush. */
  get #dueBytes(): number {
    return Math.min(this.#budgetBytes, FLUSH_BYTES);
  }

  #setBudget(sizeBytes: number): void {
    const bytesMax = this.#options.pressure.isHigh ? 0 : UNFLUSHED_BYTES_MAX;
    this.#budgetBytes = Math.max(this.#budgetBytesMin, Math.min(sizeBytes, bytesMax));
  }

  /** The start of a flush does not stop writes: it counts as one retry interval. */
  #allowanceAt(nowMs: number): number {
    return this.#budgetBytes * Math.sqrt((nowMs - this.#beganMs! + RETRY_MS) / FLUSH_TARGET_MS);
  }

  #delayWrite(): false {
    this.#hasDelayedWrite = true;
    return this.#retry();
  }

  #retry(): false {
    if (this.#isRetryDue) return false;
    this.#isRetryDue = true;
    this.#options.clock.after(RETRY_MS, () => {
      this.#isRetryDue = false;
      this.#options.schedulePump();
    });
    return false;
  }
}
