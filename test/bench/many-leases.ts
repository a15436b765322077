/**
 * Hundreds of thousands of leases that end in the same minute, each with a key, as when a large
 * site is cut off: how long until the last key is gone, and what another client notices.
 */

import { askAll, type Bench, fill, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { type Effect, measureEffect } from './effect.ts';
import { Operation } from './wire.ts';

/** Milliseconds between two looks at the number of keys. */
const LOOK_MS = 500;

/** Fills a fresh cluster with keys that end. */
export async function measureManyLeases(bench: Bench, cluster: Cluster): Promise<Effect> {
  const { keyCount: lastingCount, manyLeasesCount: keyCount } = bench.options;
  await fill(bench, cluster, lastingCount);
  const firstKey = bench.takeKeys(keyCount);
  for (const operation of [Operation.LeaseGrantBrief, Operation.PutLeased]) {
    await askAll(bench, cluster, { operation, keyCount, firstKey });
  }
  progress(`${cluster.system.name}: ${keyCount} leases, each with a key`);
  const port = cluster.etcdPorts[await cluster.settled()]!;
  const untilAtMost = async (count: number): Promise<void> => {
    while ((await keysHeld(port)) > count) await sleep(LOOK_MS);
  };
  let begunMs = 0;
  return await measureEffect(
    bench,
    cluster,
    Operation.Put,
    async () => {
      await untilAtMost(lastingCount);
      return performance.now() - begunMs;
    },
    async () => {
      await untilAtMost(lastingCount + keyCount - 1);
      begunMs = performance.now();
    },
  );
}

/** By the metrics: to count keys while so many change is a load of its own. Infinity: not told. */
async function keysHeld(port: number): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return Number(/^etcd_debugging_mvcc_keys_total (\S+)/m.exec(metrics)?.[1] ?? Infinity);
}
