/**
 * Tells a member that its process is near the memory limit at which the kernel would kill it.
 *
 * The member then keeps few writes in flight and flushes them in small batches, and runs its
 * snapshots and defragmentations one after the other. Nothing is stopped altogether: the allocator
 * may keep freed memory, so the pressure may never end.
 */

import type { Log } from '../../../include/log.ts';
import {
  LARGE_TASK_WAIT_MS_MAX,
  MEMORY_CHECK_MS,
  MEMORY_SPARE_BYTES,
} from '../../../include/memory.ts';
import type { Clock } from '../../base/clock.ts';

/** Milliseconds between two warnings. */
const WARNING_MS = 600_000;

/** Watches the spare memory of one member's process. */
export class MemoryPressure {
  readonly #measureSpareBytes: () => number;
  readonly #clock: Pick<Clock, 'nowMs' | 'after'>;
  readonly #log: Log;
  #isHigh = false;
  #checkedMs = Number.NEGATIVE_INFINITY;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #runningCount = 0;

  constructor(measureSpareBytes: () => number, clock: Pick<Clock, 'nowMs' | 'after'>, log: Log) {
    this.#measureSpareBytes = measureSpareBytes;
    this.#clock = clock;
    this.#log = log;
  }

  /** Whether less than MEMORY_SPARE_BYTES is left. An idle member never measures. */
  get isHigh(): boolean {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#checkedMs < MEMORY_CHECK_MS) return this.#isHigh;
    this.#checkedMs = nowMs;
    const spareBytes = this.#measureSpareBytes();
    this.#isHigh = spareBytes < MEMORY_SPARE_BYTES;
    if (this.#isHigh && nowMs - this.#warnedMs >= WARNING_MS) {
      this.#warnedMs = nowMs;
      const remedy = 'raise the memory limit; until then, heavy writes and maintenance are slower';
      this.#log.warn('memory low', { spareBytes, remedy });
    }
    return this.#isHigh;
  }

  /** Runs a snapshot or a defragmentation. Under pressure, it first waits for the others to end. */
  async runLargeTask<T>(task: () => Promise<T>): Promise<T> {
    const clock = this.#clock;
    // A snapshot lasts as long as its client wants, and must not hold up the others for ever.
    const dueMs = clock.nowMs() + LARGE_TASK_WAIT_MS_MAX;
    while (this.#runningCount > 0 && this.isHigh && clock.nowMs() < dueMs) {
      await new Promise<void>((resolve) => void clock.after(MEMORY_CHECK_MS, resolve));
    }
    this.#runningCount += 1;
    try {
      return await task();
    } finally {
      this.#runningCount -= 1;
    }
  }
}
