/**
 * Finds the largest number of Kubernetes nodes that a cluster sustains: the p99 write latency is
 * below HELD_P99_MS, no call fails, and every watcher receives a write within HELD_TOLD_MS.
 *
 * The search doubles the number until it is too large and then bisects, with the systems
 * interleaved. Two windows out of three decide each step, because a single stall of the machine
 * would otherwise end the search far too low.
 */

import { type Bench, progress, undisturbed } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { gatewayServes } from './gateways.ts';
import type { NodesResult } from './nodes-load.ts';
import type { SystemName } from './wires.ts';

const HELD_P99_MS = 100;
const HELD_TOLD_MS = 1_000;

/** The search starts at NODES_FIRST and does not go below NODES_MIN. */
const NODES_FIRST = 4_000;
const NODES_MIN = 250;

/** The search ends when its upper bound is within this factor of its lower bound. */
const PRECISION = 1.2;

/** Length of a measurement, in normal windows. */
const STEP_WINDOWS = 4;

/** Measurements that must agree to decide a step. */
const AGREEING_WINDOWS = 2;

/** The largest sustained number of nodes, and its measurements. */
export type Held = { readonly nodeCount: number; readonly result: NodesResult | undefined };

/** A search for the largest sustained number of nodes. */
class Search {
  readonly cluster: Cluster;
  held: Held = { nodeCount: 0, result: undefined };
  #tooMany = Number.POSITIVE_INFINITY;
  /** Whether each measurement of the current step was sustained. */
  #verdicts: boolean[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** The number to try next, or undefined when the search has ended. */
  get next(): number | undefined {
    const { nodeCount } = this.held;
    if (this.#tooMany === Number.POSITIVE_INFINITY) return 2 * nodeCount || NODES_FIRST;
    if (this.#tooMany <= Math.max(NODES_MIN, nodeCount * PRECISION)) return undefined;
    return Math.round((nodeCount + this.#tooMany) / 2);
  }

  tried(nodeCount: number, result: NodesResult): void {
    const { p99Micros, toldMs, failedCount } = result;
    const isHeld = p99Micros < HELD_P99_MS * 1_000 && toldMs < HELD_TOLD_MS && failedCount === 0;
    const name = this.cluster.system.name;
    const times = `p99 ${(p99Micros / 1_000).toFixed(1)} ms, told after ${Math.round(toldMs)} ms`;
    const failed = failedCount > 0 ? `; ${failedCount} calls failed: ${result.lastFailure}` : '';
    progress(`${name}: ${nodeCount} nodes ${isHeld ? 'held' : 'are too many'}: ${times}${failed}`);
    this.#verdicts.push(isHeld);
    if (this.#verdicts.filter((each) => each === isHeld).length < AGREEING_WINDOWS) return;
    this.#verdicts = [];
    if (isHeld) this.held = { nodeCount, result };
    else this.#tooMany = nodeCount;
  }
}

/** Starts the clusters and finds how many nodes each sustains. */
export async function measureKubernetes(bench: Bench): Promise<Map<SystemName, Held>> {
  const searches: Search[] = [];
  for (const system of bench.options.systems) {
    const cluster = await bench.startCluster(system, 'gateways');
    await Promise.all(cluster.etcdPorts.map(gatewayServes));
    searches.push(new Search(cluster));
  }
  while (searches.some(({ next }) => next !== undefined)) {
    for (const search of searches) {
      const nodeCount = search.next;
      if (nodeCount !== undefined)
        search.tried(nodeCount, await tryNodes(bench, search, nodeCount));
    }
  }
  for (const { cluster } of searches) bench.destroyCluster(cluster);
  return new Map(searches.map(({ cluster, held }) => [cluster.system.name, held]));
}

function tryNodes(bench: Bench, { cluster }: Search, nodeCount: number): Promise<NodesResult> {
  const { warmupMs, windowMs } = bench.options;
  return undisturbed(() =>
    bench.generator.nodes({
      endpoints: cluster.etcdPorts.map((port) => `127.0.0.1:${port}`),
      nodeCount,
      warmupMs: STEP_WINDOWS * warmupMs,
      windowMs: STEP_WINDOWS * windowMs,
      serverPids: cluster.pids,
    }),
  );
}
