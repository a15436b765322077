/**
 * Measures a million watches of one key on one node: the memory per watch, and the time until the
 * last watch receives a put. kvorum is measured with both its native protocol and etcd's API.
 */

import { type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import type { FanOutResult } from './fan-out.ts';
import { gatewayServes } from './go-generator.ts';
import { isKvorum } from './wires.ts';

/** The create requests of one connection must fit etcd's initial HTTP/2 window. */
const WATCHES_PER_CONNECTION = 1_000;

/** Length of the measurement, in normal windows. One put may take seconds. */
const LONG_WINDOWS = 10;

/** Time for a started node's memory to stop growing. */
const CALM_MS = 3_000;

/** The results for the system's own protocol and for etcd's API. */
export type ManyWatches = { readonly own: FanOutResult; readonly byEtcdsApi: FanOutResult };

/** Measures the watches on a fresh cluster. */
export async function measureManyWatches(bench: Bench, cluster: Cluster): Promise<ManyWatches> {
  const own = await measure(bench, cluster, cluster.system.name, cluster.ports);
  if (!isKvorum(cluster.system.name)) return { own, byEtcdsApi: own };
  // Restart, because memory left over from the first watches would hide the cost of the next.
  await cluster.stopAll();
  cluster.startAll();
  return { own, byEtcdsApi: await measure(bench, cluster, 'etcd', cluster.etcdPorts) };
}

async function measure(
  bench: Bench,
  cluster: Cluster,
  protocol: Cluster['system']['name'],
  ports: readonly number[],
): Promise<FanOutResult> {
  const { manyWatchesCount, valueBytes, warmupMs, windowMs } = bench.options;
  const port = ports[await cluster.settled()]!;
  await Promise.all(cluster.etcdPorts.map(gatewayServes));
  await sleep(CALM_MS);
  const result = await bench.generator.fanOut({
    system: protocol,
    putPort: port,
    watchPorts: [port],
    connectionCount: manyWatchesCount / WATCHES_PER_CONNECTION,
    watchersPerConnection: WATCHES_PER_CONNECTION,
    keyNumber: bench.takeKeys(1),
    valueBytes,
    warmupMs,
    windowMs: LONG_WINDOWS * windowMs,
    serverPids: cluster.pids,
  });
  const each = Math.round(result.openedBytes / manyWatchesCount);
  const told = `the last is notified after ${Math.round(result.lastP50Micros / 1_000)} ms`;
  const opened = `opened in ${Math.round(result.openMs)} ms`;
  progress(`${cluster.system.name} by ${protocol}: ${each} bytes a watch, ${opened}, ${told}`);
  return result;
}
