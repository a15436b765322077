/**
 * How V8 keeps the heap of a thread that serves.
 *
 * - The part where new objects are made would grow to 128 MiB. A node makes little that lives on,
 *   so an eighth of that is collected as cheaply, and by one thread: others take longer to wake.
 *   That size can be set at a start only: the binary has NODE_FLAGS built in. To stop its growth
 *   later would stop that of all threads, and a gateway with a small one costs twice as much.
 * - Buffers count for nothing there: those of lists would gather until the whole heap is marked.
 *   New objects are collected whenever there are YOUNG_BYTES_MAX of new buffers, too.
 * - Once many requests were under way at a collection, their objects would be made among the old
 *   ones for good (pretenuring), and keep all they point at until the heap is marked. None is.
 * - Whenever buffers have taken some more memory, most of it garbage in a moment, the whole heap
 *   would be marked, in steps of 5 to 10 ms. They count like other objects instead.
 * - The heap would grow to four times what lives before it is marked, and what buffers took once
 *   the process keeps. It grows by GROWTH_PERCENT.
 * - Where little lives, that share is used up at once. A ballast, which counts and is never
 *   touched, so that it takes no memory, adds a fixed amount to it. The garbage that it allows does
 *   take memory, so it shrinks with the cgroup's limit.
 */

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { memoryBudget } from '../../memory.ts';

const MIB = 1024 * 1024;

/** Bytes of ballast. In a node's thread the log weighs as well; in those beside it nothing does. */
export const Ballast = { Node: 32 * MIB, BesideNode: 160 * MIB } as const;
/** One of the values of Ballast. */
export type Ballast = (typeof Ballast)[keyof typeof Ballast];

const GROWTH_PERCENT = 35;

/** Bytes of the young generation at most, both halves of it. */
export const YOUNG_BYTES_MAX = 16 * MIB;

/** What Node is to be started with. */
export const NODE_FLAGS: readonly string[] = [`--max-semi-space-size=${YOUNG_BYTES_MAX / 2 / MIB}`];

/** V8 lets new buffers take four times this. In a thread that runs it changes nothing else. */
const SCAVENGER_MIB = YOUNG_BYTES_MAX / 4 / MIB;

/** A thread has work once its young generation has so many bytes, or was collected so often. */
const YOUNG_BYTES_AT_WORK = 8 * MIB;
const COLLECTIONS_AT_WORK = 50;

/** Whether V8 can count buffers like other objects: an older one complains on the terminal. */
const KNOWS_BUFFERS = Number.parseInt(process.versions.node, 10) >= 24;

const kept: { ballast?: ArrayBuffer } = {};

/**
 * Sets what can be set, once the thread has work.
 *
 * Not before: what V8 has compiled earlier, Node's own code and that of the binary, is good for the
 * flags that it was compiled under. A thread that starts later compiles anew.
 */
export function tuneHeap(ballast: Ballast): void {
  settleGlobals();
  if (!KNOWS_BUFFERS) return;
  let collectionCount = 0;
  const observer = new PerformanceObserver(() => {
    collectionCount += 1;
    if (youngBytes() < YOUNG_BYTES_AT_WORK && collectionCount < COLLECTIONS_AT_WORK) return;
    observer.disconnect();
    setFlagsFromString('--no-parallel-scavenge');
    setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${SCAVENGER_MIB}`);
    setFlagsFromString('--no-allocation-site-pretenuring');
    setFlagsFromString('--external-memory-accounted-in-global-limit');
    setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
    kept.ballast = new ArrayBuffer(Math.min(ballast, memoryBudget(undefined).responseBytesMax));
  });
  observer.observe({ entryTypes: ['gc'] });
}

/** Bytes of both halves of the young generation, whether the empty one takes memory or not. */
function youngBytes(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
  if (young === undefined) return YOUNG_BYTES_MAX;
  return 2 * MIB * Math.round((young.space_used_size + young.space_available_size) / MIB);
}

/** Node has these as getters: a call wherever they are named, past which nothing is compiled. */
function settleGlobals(): void {
  for (const name of ['Buffer', 'performance'] as const) {
    Object.defineProperty(globalThis, name, { value: globalThis[name], writable: true });
  }
}
