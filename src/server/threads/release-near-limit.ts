/**
 * The one rule for garbage near the memory limit: whenever the process has used up a quarter of its
 * free memory, its serving threads collect their garbage, and the allocator is trimmed.
 *
 * All of them take part, because the garbage may be that of a thread which has become idle, and the
 * allocator gives one thread's free pages to no other.
 *
 * Limit: a collection pauses its thread, and the process may stay near its limit for good. A thread
 * therefore rests between two, and less the nearer the kernel is to killing the process.
 */

import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { BroadcastChannel, isMainThread } from 'node:worker_threads';
import { MEMORY_LOW_BYTES } from '../../../include/memory.ts';
import type { Clock } from '../../base/clock.ts';
import { dropMemory } from '../../base/droppable-memory.ts';
import { collectGarbage, onMemoryCheck, PASSED_BYTES_STEP } from '../../base/garbage.ts';
import { freeMemoryBytes } from '../../base/memory.ts';
import { anonymousBytes } from '../../base/memory-use.ts';
import { trimAllocator } from './trim-allocator.ts';

/** The fraction of the free memory that may be used up between two releases. */
const GROWTH_FRACTION = 1 / 4;

/** Less growth than this, in bytes, is never worth the pause of a full collection. */
const GROWTH_BYTES_MIN = 8 * 1024 * 1024;

/** This near the hard limit, a release has not been enough, so heaps, pools and caches shrink. */
const SHRINK_BELOW_BYTES = MEMORY_LOW_BYTES * (1 - GROWTH_FRACTION);

/** The longest rest, as a multiple of the last collection's duration. */
const REST_FACTOR = 4;

/** This near the hard limit, there is no rest. */
const RESTLESS_BYTES = MEMORY_LOW_BYTES / 2;

/** This near the limit, each step of passed bytes is followed by a collection of young garbage. */
export const WARY_BYTES: number = 4 * MEMORY_LOW_BYTES;

/** Further from the limit, only this much growth of a thread's buffers is. */
export const BUFFER_GROWTH_BYTES: number = 2 * PASSED_BYTES_STEP;

/** The size that a process tries to stay below, and the one at which the kernel kills it. */
export type ProcessLimits = { readonly pacedBytes: number; readonly hardBytes: number };

/**
 * Returns a function that calls `release` if the process is near its limit and has grown. Its
 * argument lowers both limits by the bytes that are about to be allocated.
 */
export function createMemoryCheck(
  limits: ProcessLimits,
  clock: Pick<Clock, 'nowMs'>,
  measureBytes: () => number,
  release: (extent: 'all' | 'pages', neededBytes: number) => void,
): (neededBytes?: number) => void {
  /** The smallest size since the last release. */
  let leastBytes = 0;
  let last = { endMs: 0, durationMs: 0 };
  return (neededBytes = 0) => {
    const pacedBytes = limits.pacedBytes - neededBytes;
    const usedBytes = measureBytes();
    leastBytes = Math.min(leastBytes, usedBytes);
    const growthBytes = Math.max(GROWTH_BYTES_MIN, (pacedBytes - leastBytes) * GROWTH_FRACTION);
    if (usedBytes <= Math.max(pacedBytes - MEMORY_LOW_BYTES, leastBytes + growthBytes)) return;
    const leftBytes = limits.hardBytes - neededBytes - usedBytes;
    const restShare = (leftBytes - RESTLESS_BYTES) / (MEMORY_LOW_BYTES - RESTLESS_BYTES);
    const beganMs = clock.nowMs();
    if (beganMs - last.endMs < REST_FACTOR * Math.min(1, restShare) * last.durationMs) return;
    release(leftBytes < SHRINK_BELOW_BYTES ? 'pages' : 'all', neededBytes);
    const endMs = clock.nowMs();
    last = { endMs, durationMs: endMs - beganMs };
    leastBytes = measureBytes();
  };
}

/**
 * Returns a function that says whether a step of passed bytes needs a young collection. Bytes in
 * reused buffers leave no garbage. A needless collection is not free: if V8 is marking the heap, it
 * finishes that in one pause, and then discards compiled code that it would have kept.
 */
export function createYoungCheck(
  freeBytes: () => number,
  bufferBytes: () => number,
): () => boolean {
  let leastBytes = Number.POSITIVE_INFINITY;
  return () => {
    const bytes = bufferBytes();
    const isDue = bytes - leastBytes >= BUFFER_GROWTH_BYTES || freeBytes() < WARY_BYTES;
    leastBytes = isDue ? bytes : Math.min(leastBytes, bytes);
    return isDue;
  };
}

/** Makes this thread follow the rule. The main thread also trims for all others. */
export function releaseNearLimit(
  limits: ProcessLimits,
  clock: Pick<Clock, 'nowMs' | 'soon'>,
): void {
  const releases = new BroadcastChannel('kvorum-memory-releases').unref();
  const trim = (): void => void (isMainThread && trimAllocator());
  let isExposed = false;
  const collect: typeof collectGarbage = (extent) => {
    // A burst may come before the thread's other flags are set.
    if (!isExposed) setFlagsFromString('--expose-gc');
    isExposed = true;
    collectGarbage(extent);
  };
  const check = createMemoryCheck(limits, clock, anonymousBytes, (extent, neededBytes) => {
    collect(extent);
    // This may be the middle of a request, which uses them. The next collection frees them.
    if (extent === 'pages') clock.soon(dropMemory);
    trim();
    releases.postMessage(neededBytes);
  });
  releases.onmessage = ({ data: neededBytes }) => {
    check(neededBytes);
    trim();
  };
  const isYoungDue = createYoungCheck(
    () => freeMemoryBytes(limits.pacedBytes),
    () => getHeapStatistics().external_memory,
  );
  onMemoryCheck((haveBytesPassed, neededBytes) => {
    if (haveBytesPassed && isYoungDue()) collect('young');
    check(neededBytes);
  });
}
