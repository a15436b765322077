/**
 * Frees a thread's pools, caches and ballast once its load has ended.
 *
 * V8's memory reducer shrinks the heap by itself. But it starts only when the heap has grown, and
 * buffers are outside the heap, so a load of large values or lists would stay in memory.
 *
 * A forced collection pauses the thread and discards compiled code. While clients are served, it
 * therefore runs only if memory is short.
 */

import { getHeapStatistics } from 'node:v8';
import { MEMORY_LOW_BYTES } from '../../../include/memory.ts';
import type { Clock } from '../../base/clock.ts';
import { dropMemory } from '../../base/droppable-memory.ts';
import { collectGarbage } from '../../base/garbage.ts';
import { freeMemoryBytes } from '../../base/memory.ts';
import { anonymousBytes } from '../../base/memory-use.ts';
import { servedCount } from '../../base/served-count.ts';

/** Milliseconds between two checks. A thread releases after one whole period of idling. */
export const IDLE_CHECK_MS = 20_000;

/** A thread has no load while its event loop works for less than this share of the time. */
const IDLE_FRACTION = 0.1;

/** Requests per check that are taken for monitoring. The member's own probes are not counted. */
const PROBES_MAX = 20;

/** Growth of a thread's buffers that is worth the pause of a full collection. */
export const RELEASE_BYTES_MIN: number = 16 * 1024 * 1024;

/** The thread that releaseWhenIdle measures and releases. */
export type ReleasedThread = {
  /** Returns the time for which the event loop has worked so far. */
  readonly activeMs: () => number;
  readonly bufferBytes: () => number;
  readonly servedCount: () => number;
  /** Returns the memory of the whole process. */
  readonly processBytes: () => number;
  readonly dropMemory: () => void;
  readonly collectGarbage: () => void;
};

const THIS_THREAD: ReleasedThread = {
  activeMs: () => performance.eventLoopUtilization().active,
  bufferBytes: () => getHeapStatistics().external_memory,
  servedCount,
  processBytes: anonymousBytes,
  dropMemory,
  collectGarbage,
};

/** Releases when the thread is idle, if it has been busy or its buffers have grown since. */
export function releaseWhenIdle(
  clock: Pick<Clock, 'every'>,
  limitBytes: number,
  thread: ReleasedThread = THIS_THREAD,
): void {
  let last = { activeMs: thread.activeMs(), count: thread.servedCount(), isBusy: false };
  let leastBytes = thread.bufferBytes();
  // V8 does not count shared memory, so the slabs that writes leave behind show only as work.
  let hasBeenBusy = false;
  clock.every(IDLE_CHECK_MS, () => {
    const [activeMs, count, bytes] = [
      thread.activeMs(),
      thread.servedCount(),
      thread.bufferBytes(),
    ];
    const isBusy = activeMs - last.activeMs >= IDLE_FRACTION * IDLE_CHECK_MS;
    const isServing = count - last.count > PROBES_MAX;
    if (last.isBusy && !isBusy) thread.dropMemory();
    last = { activeMs, count, isBusy };
    leastBytes = Math.min(leastBytes, bytes);
    hasBeenBusy ||= isBusy;
    if (isBusy || !(hasBeenBusy || bytes - leastBytes >= RELEASE_BYTES_MIN)) return;
    if (isServing && freeMemoryBytes(limitBytes, thread.processBytes()) >= MEMORY_LOW_BYTES) return;
    thread.dropMemory();
    thread.collectGarbage();
    hasBeenBusy = false;
    leastBytes = thread.bufferBytes();
  });
}
