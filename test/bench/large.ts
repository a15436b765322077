/**
 * Tens of millions of keys in one node: how fast they are written, how long a start takes, what a
 * client notices of a compaction and of a backup, how long a new member takes to have it all.
 * That client keeps to the first keys; another one, by itself, draws from all.
 */

import { type Bench, fill, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { type Effect, jobOf, measureEffect, perSecond, summaryOf } from './effect.ts';
import { joinNode } from './join.ts';
import type { LoadResult } from './load.ts';
import { type Memory, memoryOfLargest } from './proc.ts';
import { untilServed } from './restart.ts';
import { Operation } from './wire.ts';

/** Milliseconds after which memory is looked at. */
const CALM_MS = 5_000;

/** Milliseconds that a new member may take. */
const JOIN_MAX_MS = 3_600_000;

/** Windows for which keys are drawn from all: what waits for a flush is little beside that. */
const SCATTERED_WINDOWS = 10;

/** What so many keys cost. */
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

/** Fills a fresh cluster of one node. */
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
  // At least so many revisions are behind those of the filling.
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
