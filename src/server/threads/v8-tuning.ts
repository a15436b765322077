/**
 * Tunes V8's garbage collector and compilers for server threads.
 *
 * - The young generation would grow to 128 MiB. Few of a node's objects survive, so an eighth of
 *   that is as cheap to collect, and on one thread, because waking helpers takes longer. The size
 *   can only be set at start-up, so the binary has NODE_FLAGS built in. Stopping its growth later
 *   would affect all threads, and a gateway with a small young generation costs twice as much.
 * - Buffers do not count towards the young generation, so those of list responses would pile up
 *   until a full GC. A scavenge therefore also runs after YOUNG_BYTES_MAX of new buffers.
 * - After a collection with many requests in flight, V8 would permanently allocate their objects in
 *   the old generation (pretenuring), where they retain everything they reference until a full GC.
 *   Pretenuring is disabled.
 * - Growth in buffer memory, mostly short-lived, would trigger a full GC in marking steps of 5 to
 *   10 ms. Buffers are counted like other objects instead.
 * - The heap would grow to four times its live size before a full GC, and the process never returns
 *   memory that buffers once used. Growth is limited to GROWTH_PERCENT.
 * - With a small live heap, that percentage is used up at once. A ballast adds a fixed amount: it
 *   counts as live but is never touched, so it uses no physical memory. The garbage that it allows
 *   does use memory, so the ballast shrinks with the cgroup's limit.
 * - With a single client, most functions run once per request, and V8 would optimise them only
 *   after tens of thousands of requests. COMPILER_FLAGS lower its thresholds.
 */

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { type Clock, createSystemClock } from '../../base/clock.ts';
import { memoryBudget } from '../../base/memory.ts';

const MIB = 1024 * 1024;

/** Ballast sizes in bytes. A node's thread needs less, as its Raft log also counts as live. */
export const Ballast = { Node: 32 * MIB, Frontend: 160 * MIB } as const;
/** One of the values of Ballast. */
export type Ballast = (typeof Ballast)[keyof typeof Ballast];

const GROWTH_PERCENT = 35;

/** Maximum size of the young generation in bytes, counting both semi-spaces. */
export const YOUNG_BYTES_MAX = 16 * MIB;

/** Flags that Node.js must be started with. */
export const NODE_FLAGS: readonly string[] = [`--max-semi-space-size=${YOUNG_BYTES_MAX / 2 / MIB}`];

/**
 * Calls after which V8 optimises a function. Its defaults are 400, 3,000 and 500. Turbofan is the
 * expensive compiler: with a lower threshold, it slows down the first half minute of heavy load.
 */
const COMPILER_FLAGS = [
  '--invocation-count-for-maglev=30',
  '--invocation-count-for-turbofan=1000',
  '--minimum-invocations-after-ic-update=100',
];

/**
 * Milliseconds from the first load until COMPILER_FLAGS apply. That load is often a burst of
 * clients that connect, and compiling all code at once would compete with their TLS handshakes.
 */
const COMPILER_DELAY_MS = 3_000;

/** A worker's young generation size, in case Node lacks NODE_FLAGS. V8 uses 1.5 times this. */
export const WORKER_LIMITS = { maxYoungGenerationSizeMb: 24 } as const;

/** V8 allows new buffers four times this size. In a running thread it has no other effect. */
const SCAVENGER_MIB = YOUNG_BYTES_MAX / 4 / MIB;

/** A thread counts as busy once its young generation reaches this size, or after this many GCs. */
const BUSY_YOUNG_BYTES = 8 * MIB;
const BUSY_COLLECTIONS = 50;

/** Whether V8 can count buffers like other objects. Older versions print an error for the flag. */
const HAS_EXTERNAL_MEMORY_FLAG = Number.parseInt(process.versions.node, 10) >= 24;

const kept: { ballast?: ArrayBuffer } = {};

/**
 * Sets the V8 flags that can change at run time, once the thread is busy.
 *
 * Setting them earlier would invalidate the cached compiled code of Node.js and of the binary,
 * which is only valid for the flags it was compiled with. Threads started later would recompile.
 */
export function tuneV8(ballast: Ballast, clock: Pick<Clock, 'after'> = createSystemClock()): void {
  inlineGlobalGetters();
  if (!HAS_EXTERNAL_MEMORY_FLAG) return;
  let collectionCount = 0;
  const observer = new PerformanceObserver(() => {
    collectionCount += 1;
    if (youngBytes() < BUSY_YOUNG_BYTES && collectionCount < BUSY_COLLECTIONS) return;
    observer.disconnect();
    setFlagsFromString('--no-parallel-scavenge');
    setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${SCAVENGER_MIB}`);
    setFlagsFromString('--no-allocation-site-pretenuring');
    setFlagsFromString('--external-memory-accounted-in-global-limit');
    setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
    clock.after(COMPILER_DELAY_MS, () => {
      for (const flag of COMPILER_FLAGS) setFlagsFromString(flag);
    });
    kept.ballast = new ArrayBuffer(Math.min(ballast, memoryBudget(undefined).responseBytesMax));
  });
  observer.observe({ entryTypes: ['gc'] });
}

/** Returns the size of both semi-spaces in bytes, whether or not the empty one uses memory. */
function youngBytes(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
  if (young === undefined) return YOUNG_BYTES_MAX;
  return 2 * MIB * Math.round((young.space_used_size + young.space_available_size) / MIB);
}

/** Replaces Node's getters for these globals with values. A getter call blocks optimisation. */
function inlineGlobalGetters(): void {
  for (const name of ['Buffer', 'performance'] as const) {
    Object.defineProperty(globalThis, name, { value: globalThis[name], writable: true });
  }
}
