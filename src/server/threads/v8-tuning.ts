/**
 * Tunes V8's garbage collector and compilers for server threads.
 *
 * - A young generation would grow to 128 MiB. It is limited to YOUNG_BYTES_MAX. V8 fixes the limit
 *   when a thread starts, so the binary has NODE_FLAGS built in. Its flag that stops the growth
 *   later would apply to all threads, and is reset whenever one starts.
 * - After a collection with many requests in flight, V8 would permanently allocate their objects in
 *   the old generation (pretenuring), where they retain everything they reference until a full GC.
 *   Pretenuring is disabled.
 * - Growth in buffer memory, mostly short-lived, would trigger a full GC in marking steps of 5 to
 *   10 ms. Buffers are counted like other objects instead.
 * - The heap would grow to four times its live size before a full GC. Growth is limited to
 *   GROWTH_PERCENT.
 * - With a small live heap, large buffers use up that percentage at once, so a ballast grows with
 *   the load (base/ballast.ts). It allows garbage, so the memory limit caps it.
 * - With a single client, most functions run once per request, and V8 would optimise them only
 *   after tens of thousands of requests. Its thresholds are lowered.
 */

import { constants, PerformanceObserver } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import type { Limits } from '../../../include/limits.ts';
import { YOUNG_BYTES_MAX } from '../../../include/memory.ts';
import { createBallastSizer } from '../../base/ballast.ts';
import { type Clock, createSystemClock } from '../../base/clock.ts';
import { startKeepingShapes } from '../../base/keep-shape.ts';
import { mappableBytes } from '../../base/mappable-bytes.ts';
import { detectMemoryBytes, memoryBudget } from '../../base/memory.ts';
import { collectionKindOf } from '../../base/memory-use.ts';
import { releaseNearLimit } from './release-near-limit.ts';
import { releaseWhenIdle } from './release-when-idle.ts';

const MIB = 1024 * 1024;

/** The largest ballasts in bytes. A node's thread needs less, as its caches also count as live. */
export const Ballast = { Node: 256 * MIB, Frontend: 384 * MIB } as const;
/** One of the values of Ballast. */
export type Ballast = (typeof Ballast)[keyof typeof Ballast];

const GROWTH_PERCENT = 15;

/** The memory limit up to which a server has little memory. */
const SMALL_MEMORY_BYTES = 512 * MIB;

/**
 * Flags that Node.js must be started with. V8 gets one helper thread instead of four, because the
 * allocator keeps several megabytes for each thread that has compiled code.
 */
export const NODE_FLAGS: readonly string[] = [
  `--max-semi-space-size=${YOUNG_BYTES_MAX.main / 2 / MIB}`,
  '--v8-pool-size=1',
];

/**
 * Returns the flags that a running server sets. V8 prints an error for a flag that it does not
 * know, and cannot be asked. A version of Node.js therefore gets only flags that are tested on it.
 */
export function runtimeFlags(
  nodeMajor: number = Number.parseInt(process.versions.node, 10),
): string[] {
  if (nodeMajor !== 26) return [];
  return [
    '--no-allocation-site-pretenuring',
    '--external-memory-accounted-in-global-limit',
    `--heap-growing-percent=${GROWTH_PERCENT}`,
    // The defaults are 400, 3,000 and 500 calls. Turbofan is the expensive compiler: with a lower
    // threshold, it slows down the first half minute of heavy load.
    '--invocation-count-for-maglev=30',
    '--invocation-count-for-turbofan=1000',
    '--minimum-invocations-after-ic-update=100',
    // For collectGarbage.
    '--expose-gc',
  ];
}

/**
 * Milliseconds from the start until those flags apply. They invalidate the cached compiled code
 * of Node.js and of the binary, which the first requests still load. Also, many clients may connect
 * at the start, and compiling all code at once would compete with their TLS handshakes.
 */
const TUNING_DELAY_MS = 3_000;

/** Tunes V8 for a thread that has started to serve. */
export function tuneV8(
  ballast: Ballast,
  limits?: Limits,
  clock: Pick<Clock, 'nowMs' | 'soon' | 'after' | 'every'> = createSystemClock(),
): void {
  const memoryBytes = memoryBudget(limits).pacedBytes;
  const hardBytes = detectMemoryBytes();
  const limitBytes = Math.min(memoryBytes, hardBytes);
  releaseNearLimit({ pacedBytes: limitBytes, hardBytes }, clock);
  // With less memory, the garbage of a burst right after the start could kill the server.
  const delayMs = limitBytes < SMALL_MEMORY_BYTES ? 0 : TUNING_DELAY_MS;
  clock.after(delayMs, () => {
    const { responseBytesMax } = memoryBudget({ memoryBytes });
    const flags = runtimeFlags();
    if (flags.length === 0) return;
    // In one call, V8 would ignore all flags after an unknown one.
    for (const flag of flags) setFlagsFromString(flag);
    // Under `ulimit -v`, the store needs most of the spare address space.
    keepBallast(Math.min(ballast, 2 * responseBytesMax, mappableBytes() / 16));
    startKeepingShapes();
    releaseWhenIdle(clock, limitBytes);
  });
}

/** Sizes the ballast by the pace of full collections. */
function keepBallast(bytesMax: number): void {
  const sizeBallast = createBallastSizer(bytesMax);
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const isFull = collectionKindOf(entry) === constants.NODE_PERFORMANCE_GC_MAJOR;
      if (isFull) sizeBallast(entry.startTime);
    }
  }).observe({ entryTypes: ['gc'] });
}
