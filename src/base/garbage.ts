/**
 * Collects this thread's garbage where V8 would do so too late. V8 does not know the process's
 * limit, and it collects by the number of small objects, so hundreds of megabytes of buffers can
 * die unnoticed within one event-loop iteration.
 *
 * The bytes are therefore counted where they enter and leave a thread: at its sockets, its store
 * and its frames. Only a server that owns its process acts on them (release-near-limit.ts).
 */

import { runInNewContext } from 'node:vm';

/** The bytes that may pass between two collections of the young generation. */
export const PASSED_BYTES_STEP: number = 8 * 1024 * 1024;

type MemoryListener = (haveBytesPassed: boolean, neededBytes: number) => void;

let gc: NodeJS.GCFunction | undefined;
let passedBytes = 0;
let check: MemoryListener | undefined;

/**
 * Collects garbage, and blocks the thread meanwhile. Does nothing without `--expose-gc`.
 *
 * @param extent only `pages` shrinks the heap, and takes about twice as long as `all`. Otherwise V8
 *   keeps the freed pages in a pool, where they can amount to over 100 MiB after a burst
 */
export function collectGarbage(extent: 'young' | 'all' | 'pages' = 'all'): void {
  // A server sets the flag while it runs, which affects only new contexts.
  gc ??= runInNewContext('globalThis.gc') as NodeJS.GCFunction | undefined;
  if (extent === 'all') gc?.();
  if (extent === 'pages') gc?.({ type: 'major', flavor: 'last-resort' });
  // V8 frees dead buffers in the background, and the next collection waits for that.
  gc?.({ type: 'minor' });
}

/** Counts bytes that were received, read or sent. It may collect garbage. */
export function countPassedBytes(bytes: number): void {
  passedBytes += bytes;
  if (passedBytes < PASSED_BYTES_STEP) return;
  passedBytes = 0;
  check?.(true, 0);
}

/**
 * Has this thread release memory if its process is near the limit.
 * @param neededBytes what the caller will soon allocate at once, which counts as used already
 */
export function checkMemory(neededBytes: number = 0): void {
  check?.(false, neededBytes);
}

/** Sets the function behind checkMemory, which also runs after each step of passed bytes. */
export function onMemoryCheck(listener: MemoryListener): void {
  check = listener;
}
