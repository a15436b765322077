/**
 * A thread's ballast: buffers that V8 counts as live, but that are never touched and so use no
 * physical memory. V8 lets a heap grow by a percentage between full collections, so a ballast makes
 * them rarer, at the cost of the garbage that piles up.
 *
 * The ballast follows the load. It gains a block when full collections come too often, and loses
 * one when they are rare. It is droppable memory, so a quiet server has none.
 */

import { Droppable } from './droppable-memory.ts';

/** The size of a block. */
export const BALLAST_BLOCK_BYTES: number = 64 * 1024 * 1024;

/** Full collections that are closer together than this add a block. */
export const COLLECTION_GAP_MS_MIN = 4_000;

/** Full collections that are further apart than this remove a block. */
export const COLLECTION_GAP_MS_MAX: number = 4 * COLLECTION_GAP_MS_MIN;

const blocks: Droppable<ArrayBuffer[]> = new Droppable(() => []);

/** Returns the size of this thread's ballast. */
export function ballastBytes(): number {
  return blocks.value.length * BALLAST_BLOCK_BYTES;
}

/** Returns a function to call with the time of each full collection of this thread. */
export function createBallastSizer(bytesMax: number): (atMs: number) => void {
  let lastMs: number | undefined;
  return (atMs) => {
    const gapMs = atMs - (lastMs ?? Number.NaN);
    lastMs = atMs;
    if (gapMs > COLLECTION_GAP_MS_MAX) blocks.value.pop();
    if (gapMs < COLLECTION_GAP_MS_MIN && ballastBytes() + BALLAST_BLOCK_BYTES <= bytesMax) {
      addBlock();
      // The new block itself causes the next collection.
      lastMs = undefined;
    }
  };
}

function addBlock(): void {
  try {
    // V8 maps a resizable buffer itself. glibc might reuse free pages, and write zeros to them.
    blocks.value.push(new ArrayBuffer(BALLAST_BLOCK_BYTES, { maxByteLength: BALLAST_BLOCK_BYTES }));
  } catch {
    // The address space is limited. The thread only collects more often.
  }
}
