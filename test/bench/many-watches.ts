/**
 * A million watches of a key at one node: what each takes of its memory, and how long it is until
 * the last of them is told of a put. By each system's own protocol, and by etcd's at both.
 */

import { type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import type { FanOutResult } from './fan-out.ts';
import { gatewayServes } from './gateways.ts';
import { isKvorum } from './wires.ts';

/** Of a connection: their creation fits the window that etcd opens at first. */
const WATCHES_PER_CONNECTION = 1_000;

/** A window, in those of the other parts: a put may take seconds. */
const LONG_WINDOWS = 10;

/** Milliseconds after which a node that has started uses no more memory. */
const CALM_MS = 3_000;

/** What so many watches cost, by either protocol. */
export type ManyWatches = { readonly own: FanOutResult; readonly byEtcdsApi: FanOutResult };

/** Watches a key of a fresh cluster. */
export async function measureManyWatches(bench: Bench, cluster: Cluster): Promise<ManyWatches> {
  const own = await measure(bench, cluster, cluster.system.name, cluster.ports);
  if (!isKvorum(cluster.system.name)) return { own, byEtcdsApi: own };
  // What the first watches took and left would hide what the next take.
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
  const told = `the last is told after ${Math.round(result.lastP50Micros / 1_000)} ms`;
  const opened = `opened in ${Math.round(result.openMs)} ms`;
  progress(`${cluster.system.name} by ${protocol}: ${each} bytes a watch, ${opened}, ${told}`);
  return result;
}
