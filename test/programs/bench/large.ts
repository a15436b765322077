/**
 * Measures one node with tens of millions of keys: the write rate, the start-up time, the effect of
 * a compaction and a backup on a client, and the time for a new member to catch up. That client
 * uses only the first keys. A separate load picks from all keys.
 */

import { Operation } from '../../support/wire/wire.ts';
import { type Bench, fill, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { type Effect, jobOf, measureEffect, perSecond, summaryOf } from './effect.ts';
import { joinNode } from './join.ts';
import type { LoadResult } from './load.ts';
import { type Memory, memoryOfLargest } from './proc.ts';
import { untilServed } from './restart.ts';

/** Delay before memory is measured. */
const CALM_MS = 5_000;

/** Time allowed for a new member to catch up. */
const JOIN_MAX_MS = 3_600_000;

/**
 * Length of the load on all keys, in windows. It is long so that unflushed writes matter little.
 */
const SCATTERED_WINDOWS = 10;

/** The results for a large store. */
export type Large = {
  readonly keysPerSecond: number;
  readonly startMs: number;
  readonly memoryFilled: Memory;
  readonly memoryRestarted: Memory;
  readonly getsOfAll: LoadResult;
  readonly putsOfAll: LoadResult;
  readonly getsWhileCompacting: Effect;
  readonly putsWhileCompacting: Effect;
  readonly getsWhileBackingUp: Effect;
  readonly putsWhileBackingUp: Effect;
  readonly joinMs: number;
};

/** Fills and measures a fresh single-node cluster. */
export async function measureLarge(bench: Bench, cluster: Cluster): Promise<Large> {
  const keyCount = bench.options.largeKeyCount;
  const { name } = cluster.system;
  const keysPerSecond = perSecond(await fill(bench, cluster, keyCount));
  await sleep(CALM_MS);
  const memoryFilled = memoryOfLargest(cluster.pids);

  await cluster.stopAll();
  const startingMs = performance.now();
  cluster.startAll();
  const startMs = (await untilServed(bench, cluster, keyCount)) - startingMs;
  progress(`${name}: serves after ${Math.round(startMs)} ms`);
  await sleep(CALM_MS);
  const memoryRestarted = memoryOfLargest(cluster.pids);

  const whileEvent = (operation: Operation, event: (slot: number) => Promise<number>) =>
    measureEffect(bench, cluster, operation, event);
  const backUp = (slot: number): Promise<number> => cluster.backUp(slot);
  const getsWhileBackingUp = await whileEvent(Operation.GetLinearizable, backUp);
  const putsWhileBackingUp = await whileEvent(Operation.Put, backUp);
  const compactTo = (revision: number) => async (slot: number) => {
    const compactingMs = performance.now();
    await cluster.compact(slot, revision);
    return performance.now() - compactingMs;
  };
  const getsWhileCompacting = await whileEvent(Operation.GetLinearizable, compactTo(keyCount >> 1));
  // At least this many revisions were written after the fill.
  const putCount = putsWhileBackingUp.before.answeredCount;
  const putsWhileCompacting = await whileEvent(Operation.Put, compactTo(keyCount + putCount));
  const getsOfAll = await askScattered(bench, cluster, Operation.GetLinearizable);
  const putsOfAll = await askScattered(bench, cluster, Operation.Put);
  const joinMs = await joinNode(cluster, await cluster.settled(), JOIN_MAX_MS);
  progress(`${name}: a new member has it all after ${Math.round(joinMs)} ms`);
  return {
    ...{ keysPerSecond, startMs, memoryFilled, memoryRestarted, getsOfAll, putsOfAll, joinMs },
    ...{ getsWhileCompacting, putsWhileCompacting, getsWhileBackingUp, putsWhileBackingUp },
  };
}

async function askScattered(
  bench: Bench,
  cluster: Cluster,
  operation: Operation,
): Promise<LoadResult> {
  const result = await bench.generator.run({
    ...jobOf(bench, cluster, await cluster.settled(), operation),
    keyCount: bench.options.largeKeyCount,
    windowMs: SCATTERED_WINDOWS * bench.options.windowMs,
  });
  progress(`${cluster.system.name}: ${operation} of any key ${summaryOf(result)}`);
  return result;
}
