/**
 * Measures the expiry of hundreds of thousands of leases at the same time, as when a large site is
 * disconnected. Each lease has one key. The results are the time until the last key is deleted and
 * the effect on another client.
 */

import { Operation } from '../../support/wire/wire.ts';
import { askAll, type Bench, fill, progress, sleep } from './bench.ts';
import { bulkFill } from './bulk-fill.ts';
import type { Cluster } from './cluster.ts';
import { type Effect, measureEffect } from './effect.ts';
import { isKvorum } from './wires.ts';

/** The shortest polling interval for the number of keys. */
const POLL_MS = 500;

/** No system is faster. Polling is load too, so it pauses while the end cannot be near. */
const EXPIRIES_PER_MS_MAX = 100;

/** The TTL of bulk-loaded leases, in windows. It outlasts the measurement before the expiry. */
const TTL_WINDOWS = 22;

/** Fills a fresh cluster with leased keys and measures their expiry. */
export async function measureManyLeases(bench: Bench, cluster: Cluster): Promise<Effect> {
  const { keyCount: lastingCount, manyLeasesCount: keyCount, valueBytes, windowMs } = bench.options;
  if (isKvorum(cluster.system.name)) {
    const ttlSeconds = Math.ceil((TTL_WINDOWS * windowMs) / 1_000);
    await bulkFill(cluster, lastingCount, valueBytes, { count: keyCount, ttlSeconds });
    cluster.startAll();
  } else {
    await fillThroughApi(bench, cluster);
  }
  progress(`${cluster.system.name}: ${keyCount} leases, each with a key`);
  const port = cluster.etcdPorts[await cluster.settled()]!;
  const untilAtMost = async (count: number): Promise<void> => {
    for (let held = await keysHeld(port); held > count; held = await keysHeld(port)) {
      const leftCount = Math.min(held - count, keyCount);
      await sleep(Math.max(POLL_MS, leftCount / EXPIRIES_PER_MS_MAX));
    }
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

async function fillThroughApi(bench: Bench, cluster: Cluster): Promise<void> {
  const { keyCount: lastingCount, manyLeasesCount: keyCount } = bench.options;
  await fill(bench, cluster, lastingCount);
  const firstKey = bench.takeKeys(keyCount);
  for (const operation of [Operation.LeaseGrantBrief, Operation.PutLeased]) {
    await askAll(bench, cluster, { operation, keyCount, firstKey });
    // A new leader restarts all TTLs, so that the leases expire together however slow the fill was.
    const slot = await cluster.settled();
    await cluster.endNode(slot, 'SIGTERM');
    cluster.startNode(slot);
  }
}

/**
 * Returns the number of keys from the metrics, or Infinity if the metric is missing. Counting with
 * a range request would add load of its own.
 */
async function keysHeld(port: number): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return Number(/^etcd_debugging_mvcc_keys_total (\S+)/m.exec(metrics)?.[1] ?? Infinity);
}
