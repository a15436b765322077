/**
 * Tells a member that its process is near the limit at which the kernel kills or throttles it.
 *
 * The member then keeps few writes in flight and flushes them in small batches, and runs its
 * snapshots and defragmentations one after the other. Nothing is stopped altogether: the allocator
 * may keep freed memory, so the pressure may never end.
 */

import type { Log } from '../../../include/log.ts';
import {
  LARGE_TASK_WAIT_MS_MAX,
  MEMORY_CHECK_MS,
  MEMORY_LOW_BYTES,
} from '../../../include/memory.ts';
import { type Clock, sleep } from '../../base/clock.ts';
import { checkMemory } from '../../base/garbage.ts';

/** Milliseconds between two warnings. */
const WARNING_MS = 600_000;

/** The longest time between two measurements, in milliseconds. */
const CHECK_MS_MAX = 2_000;

/** A process is assumed to grow no faster than this, so one far from its limit measures rarely. */
const GROWTH_BYTES_PER_MS_MAX = 1024 * 1024;

/** Watches the free memory of one member's process. */
export class MemoryPressure {
  readonly #measureFreeBytes: () => number;
  readonly #clock: Pick<Clock, 'nowMs' | 'after'>;
  readonly #log: Log;
  #isHigh = false;
  #dueMs = Number.NEGATIVE_INFINITY;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #runningCount = 0;

  constructor(measureFreeBytes: () => number, clock: Pick<Clock, 'nowMs' | 'after'>, log: Log) {
    this.#measureFreeBytes = measureFreeBytes;
    this.#clock = clock;
    this.#log = log;
  }

  /** Whether less than MEMORY_LOW_BYTES is left. */
  get isHigh(): boolean {
    this.check();
    return this.#isHigh;
  }

  /** Measures, at most every MEMORY_CHECK_MS. Call it regularly, because reads take memory too. */
  check(): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs < this.#dueMs) return;
    const freeBytes = this.#measureFreeBytes();
    const safeMs = (freeBytes - MEMORY_LOW_BYTES) / GROWTH_BYTES_PER_MS_MAX;
    this.#dueMs = nowMs + Math.min(Math.max(MEMORY_CHECK_MS, safeMs), CHECK_MS_MAX);
    this.#isHigh = freeBytes < MEMORY_LOW_BYTES;
    if (!this.#isHigh) return;
    checkMemory();
    if (nowMs - this.#warnedMs < WARNING_MS) return;
    this.#warnedMs = nowMs;
    const remedy = 'raise the memory limit; until then, heavy writes and maintenance are slower';
    this.#log.warn('memory low', { spareBytes: freeBytes, remedy });
  }

  /** Runs a snapshot or a defragmentation. Under pressure, it first waits for the others to end. */
  async runLargeTask<T>(task: () => Promise<T>): Promise<T> {
    const clock = this.#clock;
    // A snapshot lasts as long as its client wants, and must not hold up the others for ever.
    const dueMs = clock.nowMs() + LARGE_TASK_WAIT_MS_MAX;
    while (this.#runningCount > 0 && this.isHigh && clock.nowMs() < dueMs) {
      await sleep(clock, MEMORY_CHECK_MS);
    }
    this.#runningCount += 1;
    try {
      return await task();
    } finally {
      this.#runningCount -= 1;
    }
  }
}
