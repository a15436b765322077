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
  FLUSH_BYTES,
  FLUSH_TARGET_MS,
  type Store,
  UNFLUSHED_BYTES_MAX,
} from '../../../include/kvstore.ts';
import type { Clock } from '../../base/clock.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';

/** The budget is at most this many times the last flush, because the workload may change. */
const GROWTH_MAX = 2;

/**
 * Multiples of the allowance at which background removal and applying pause. The leader admits
 * client writes up to one allowance, so they neither starve removal nor pause applying, which would
 * delay reads.
 */
const REMOVAL_SHARE = 1.25;
const APPLY_SHARE = 2;

/** Milliseconds between pumps while something waits for the allowance to grow. */
const RETRY_MS = 2;

/** Milliseconds after which a flush that delays writes counts as a stalled disk. */
const OVERDUE_MS = 10_000;

/** What a FlushPacer needs from its member. */
export type FlushPacerOptions = {
  readonly store: Pick<Store, 'flushIfDue' | 'unflushedBytes' | 'lastCommitMs'>;
  readonly clock: Pick<Clock, 'nowMs' | 'after'>;
  readonly metrics: Pick<NodeMetrics, 'flushes' | 'commits'>;
  /** Default: FLUSH_BUDGET_BYTES_MIN. */
  readonly flushBudgetBytesMin?: number | undefined;
  readonly schedulePump: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/** The flushes of one member. A check that fails schedules a pump for when it may succeed. */
export class FlushPacer {
  readonly #options: FlushPacerOptions;
  readonly #budgetBytesMin: number;
  #budgetBytes: number;
  /** When the flush in progress began; undefined if there is none. */
  #beganMs: number | undefined;
  /** Estimated bytes of the client writes admitted since the last flush began. */
  #admittedBytes = 0;
  /** Whether a write has had to wait for the flush in progress. */
  #hasDelayedWrite = false;
  #isRetryDue = false;

  constructor(options: FlushPacerOptions) {
    this.#options = options;
    this.#budgetBytesMin = options.flushBudgetBytesMin ?? FLUSH_BUDGET_BYTES_MIN;
    this.#budgetBytes = this.#budgetBytesMin;
  }

  /** Starts a flush if one is due. Call it in every pump. */
  run(): void {
    const { store, clock, metrics, schedulePump, onFatal } = this.#options;
    const beganMs = clock.nowMs();
    const sizeBytes = store.unflushedBytes();
    const flushing = store.flushIfDue(beganMs, this.#dueBytes);
    if (flushing === undefined) return;
    this.#beganMs = beganMs;
    this.#admittedBytes = 0;
    this.#hasDelayedWrite = false;
    this.#setBudget(Math.min(this.#budgetBytes, GROWTH_MAX * sizeBytes));
    flushing.then(() => {
      const tookMs = clock.nowMs() - beganMs;
      this.#beganMs = undefined;
      this.#setBudget(sizeBytes * Math.min(GROWTH_MAX, FLUSH_TARGET_MS / tookMs));
      metrics.flushes.observe(tookMs / 1_000);
      metrics.commits.observe(store.lastCommitMs() / 1_000);
      schedulePump();
    }, onFatal);
  }

  /** Returns whether the allowance has room for a client write, and counts the write if so. */
  admit(sizeBytes: number): boolean {
    const isAllowed = this.#isBelow(this.#admittedBytes, 1);
    if (isAllowed) this.#admittedBytes += sizeBytes;
    else this.#hasDelayedWrite = true;
    return isAllowed;
  }

  /** Returns whether another entry may be applied now. */
  mayApply(): boolean {
    const sizeBytes = this.#options.store.unflushedBytes();
    const isAllowed = sizeBytes < UNFLUSHED_BYTES_MAX && this.#isBelow(sizeBytes, APPLY_SHARE);
    if (!isAllowed) this.#hasDelayedWrite = true;
    return isAllowed;
  }

  /** Returns whether background removal may take another step now. */
  mayRemove(): boolean {
    const sizeBytes = this.#options.store.unflushedBytes();
    return sizeBytes < this.#dueBytes && this.#isBelow(sizeBytes, REMOVAL_SHARE);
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
    this.#budgetBytes = Math.max(this.#budgetBytesMin, Math.min(sizeBytes, UNFLUSHED_BYTES_MAX));
  }

  #isBelow(sizeBytes: number, share: number): boolean {
    if (this.#beganMs === undefined) return true;
    const { clock } = this.#options;
    // The start of a flush does not stop writes: it counts as one retry interval.
    const elapsedMs = clock.nowMs() - this.#beganMs + RETRY_MS;
    if (sizeBytes < share * this.#budgetBytes * Math.sqrt(elapsedMs / FLUSH_TARGET_MS)) return true;
    if (!this.#isRetryDue) {
      this.#isRetryDue = true;
      clock.after(RETRY_MS, this.#retry);
    }
    return false;
  }

  readonly #retry = (): void => {
    this.#isRetryDue = false;
    this.#options.schedulePump();
  };
}
