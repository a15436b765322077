/**
 * Decides how many test files run at once.
 *
 * Some files keep two cores busy, and others wait for timers most of the time. A fixed number
 * leaves cores idle or overloads them, which makes requests time out. The limit therefore rises
 * slowly while cores are idle, and falls while they are saturated. No running file is stopped.
 */

import { availableParallelism } from 'node:os';
import { type MachineTimes, readMachineTimes } from './cpu-time.ts';

/** The time between two changes of the limit. A file's load shows only after it has started up. */
const INTERVAL_MS = 2_000;

/** The limit rises above this share of spare CPU time, and falls below the other. */
const SPARE_HIGH = 0.15;
const SPARE_LOW = 0.05;

/**
 * The part of low-priority CPU time that counts as spare. CI runs the simulator at low priority,
 * where it can use the gaps that tests leave without adding to their load.
 */
const NICE_SPARE = 0.4;

/** The highest limit per core. Files that were waiting can all become busy at the same time. */
const JOBS_PER_CORE_MAX = 2.5;

/** Returns the next limit, given the machine's CPU times before and after an interval. */
export function nextLimit(limit: number, before: MachineTimes, after: MachineTimes): number {
  const spareTicks = after.idle - before.idle + NICE_SPARE * (after.nice - before.nice);
  const spare = spareTicks / (after.total - before.total);
  if (spare > SPARE_HIGH) return Math.min(limit + 1, Math.ceil(after.cores * JOBS_PER_CORE_MAX));
  return spare < SPARE_LOW ? Math.max(limit - 1, after.cores) : limit;
}

/**
 * Starts the jobs in order, and waits for all of them.
 *
 * @param fixedLimit how many jobs run at once; by default, that follows the machine's load
 */
export async function runJobs(
  jobs: readonly (() => Promise<void>)[],
  fixedLimit?: number,
): Promise<void> {
  const cores = availableParallelism();
  let limit = fixedLimit ?? cores + 1;
  let wake = (): void => {};
  let times = readMachineTimes();
  // In a container that may use only some cores, the machine's idle time is not available to it.
  const isAdaptive = fixedLimit === undefined && times?.cores === cores;
  const adapt = (): void => {
    const before = times!;
    times = readMachineTimes()!;
    limit = nextLimit(limit, before, times);
    wake();
  };
  const timer = isAdaptive ? setInterval(adapt, INTERVAL_MS) : undefined;
  const running = new Set<Promise<void>>();
  try {
    for (const job of jobs) {
      while (running.size >= limit) {
        const woken = Promise.withResolvers<void>();
        wake = woken.resolve;
        await Promise.race([...running, woken.promise]);
      }
      const done: Promise<void> = job().then(() => void running.delete(done));
      running.add(done);
    }
    await Promise.all(running);
  } finally {
    clearInterval(timer);
  }
}
