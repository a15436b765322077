/** The context and helpers that all parts of the benchmark share. */

import { Operation } from '../../support/wire/wire.ts';
import type { Cluster } from './cluster.ts';
import type { Generator } from './generate.ts';
import type { LoadJob, LoadResult } from './load.ts';
import type { Options } from './options.ts';
import type { System } from './system.ts';
import type { SystemName } from './wires.ts';

/** A variation of the default cluster: kvorum with etcd gateways, or a single node with one. */
export type Extra = 'gateways' | 'alone';

/** A run of the benchmark. */
export type Bench = {
  readonly options: Options;
  readonly generator: Generator;
  /** A directory that is removed at the end of the run. */
  readonly directory: string;
  /**
   * Starts a fresh cluster of a system. It is destroyed at the end of the run at the latest.
   *
   * @param extra a variation of the default cluster
   */
  readonly startCluster: (system: SystemName, extra?: Extra) => Promise<Cluster>;
  /** Like `startCluster`, but for any system, and without starting a node. */
  readonly createCluster: (system: System, nodeCount: number) => Promise<Cluster>;
  /** Reserves `count` unused key numbers and returns the first. */
  readonly takeKeys: (count: number) => number;
  /** Kills a cluster and removes its data. */
  readonly destroyCluster: (cluster: Cluster) => void;
};

/** A window is measured again if the machine stalls for longer than this. */
const STILL_MAX_MS = 500;

/** Maximum number of times that a window is repeated because of a stall. */
const REPEATS_MAX = 3;

/** A hundred requests with values of this size fit in 64 KiB. */
const SMALL_VALUE_BYTES = 600;

/** Pause for the flushes and garbage collection caused by the previous load. */
const SETTLE_MS = 300;

/** Prints a progress message to stderr. Results go to stdout. */
export function progress(text: string): void {
  const seconds = Math.round(performance.now() / 1_000);
  console.error(`${String(seconds).padStart(4)} s  ${text}`);
}

/** Runs a measurement, and repeats it if the machine stalled during it. */
export async function undisturbed<T extends { readonly stillMs: number }>(
  measure: () => Promise<T>,
): Promise<T> {
  for (let repeat = 0; ; repeat += 1) {
    await sleep(SETTLE_MS);
    const result = await measure();
    if (result.stillMs <= STILL_MAX_MS || repeat === REPEATS_MAX) return result;
    progress(`the machine stood still for ${Math.round(result.stillMs)} ms: once more`);
  }
}

/** Writes each of `keyCount` keys once. The store must be empty. */
export async function fill(bench: Bench, cluster: Cluster, keyCount: number): Promise<LoadResult> {
  const { valueBytes } = bench.options;
  const asked = { operation: Operation.Put, keyCount, firstKey: 0, valueBytes };
  const result = await askOnceEach(bench, cluster, asked);
  const found = await cluster.system.countKeys(cluster.ports[await cluster.settled()]!);
  if (found !== keyCount || result.failedCount > 0) {
    const failures = `${result.failedCount} puts failed (${result.lastFailure})`;
    throw new Error(`${cluster.system.name} holds ${found} of ${keyCount} keys; ${failures}`);
  }
  const seconds = (result.elapsedMs / 1_000).toFixed(1);
  progress(`${cluster.system.name}: ${keyCount} keys written in ${seconds} s`);
  return result;
}

/**
 * Sends one request per key.
 *
 * @throws Error if any request fails
 */
export async function askAll(
  bench: Bench,
  cluster: Cluster,
  keys: Pick<LoadJob, 'operation' | 'keyCount' | 'firstKey'>,
  valueBytes: number,
): Promise<void> {
  const result = await askOnceEach(bench, cluster, { ...keys, valueBytes });
  if (result.failedCount === 0) return;
  throw new Error(`${cluster.system.name}: ${keys.operation}: ${result.lastFailure}`);
}

/** Sends one request per key over pipelined connections to the leader. */
async function askOnceEach(
  bench: Bench,
  cluster: Cluster,
  asked: Pick<LoadJob, 'operation' | 'keyCount' | 'firstKey' | 'valueBytes'>,
): Promise<LoadResult> {
  const leaderSlot = await cluster.settled();
  return await bench.generator.run({
    system: cluster.system.name,
    ...asked,
    ports: [cluster.ports[leaderSlot]!],
    // The requests in flight on a connection must fit etcd's initial HTTP/2 window.
    ...(asked.valueBytes > SMALL_VALUE_BYTES
      ? { connectionCount: 100, inflightPerConnection: 10 }
      : { connectionCount: 10, inflightPerConnection: 100 }),
    warmupMs: 0,
    windowMs: 0,
    seed: 1,
    serverPids: cluster.pids,
  });
}

/** Resolves after a delay. */
export function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs));
}
