/**
 * Frees a thread's pools, caches and ballast once its load has ended.
 *
 * V8's memory reducer shrinks the heap by itself. But it starts only when the heap has grown, and
 * buffers are outside the heap, so a load of large values or lists would stay in memory.
 */

import { getHeapStatistics } from 'node:v8';
import type { Clock } from '../../base/clock.ts';
import { collectGarbage } from '../../base/collect-garbage.ts';
import { dropSpareMemory } from '../../base/spare-memory.ts';

/** Milliseconds between two checks. A thread releases after one whole period of idling. */
export const IDLE_CHECK_MS = 20_000;

/** A thread is idle while its event loop works for less than this fraction of the time. */
const IDLE_FRACTION = 0.1;

/** Growth of a thread's buffers that is worth the pause of a full collection. */
export const RELEASE_BYTES_MIN: number = 16 * 1024 * 1024;

/** The thread that releaseWhenIdle measures and releases. */
export type ReleasedThread = {
  /** Returns the time for which the event loop has worked so far. */
  readonly activeMs: () => number;
  readonly bufferBytes: () => number;
  readonly release: () => void;
};

const THIS_THREAD: ReleasedThread = {
  activeMs: () => performance.eventLoopUtilization().active,
  bufferBytes: () => getHeapStatistics().external_memory,
  release: () => {
    dropSpareMemory();
    collectGarbage();
  },
};

/** Releases when the thread is idle, if it has been busy or its buffers have grown since. */
export function releaseWhenIdle(
  clock: Pick<Clock, 'every'>,
  thread: ReleasedThread = THIS_THREAD,
): void {
  let lastActiveMs = thread.activeMs();
  let leastBytes = thread.bufferBytes();
  // V8 does not count shared memory, so the slabs that writes leave behind show only as work.
  let wasBusy = false;
  clock.every(IDLE_CHECK_MS, () => {
    const [activeMs, bytes] = [thread.activeMs(), thread.bufferBytes()];
    const isIdle = activeMs - lastActiveMs < IDLE_FRACTION * IDLE_CHECK_MS;
    lastActiveMs = activeMs;
    leastBytes = Math.min(leastBytes, bytes);
    const isDue = isIdle && (wasBusy || bytes - leastBytes >= RELEASE_BYTES_MIN);
    wasBusy = !isIdle;
    if (!isDue) return;
    thread.release();
    leastBytes = thread.bufferBytes();
  });
}
