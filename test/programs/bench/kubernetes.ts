/**
 * Finds the largest Kubernetes load that a cluster sustains: the p99 write latency is below
 * HELD_P99_MS, no call fails, and every watcher receives a write within HELD_TOLD_MS.
 *
 * The search doubles the load until it is too large and then bisects, with the systems
 * interleaved. Two windows out of three decide each step, because a single stall of the machine
 * would otherwise end the search far too low.
 */

import { type Bench, progress, undisturbed } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, type Results, short, whole } from './columns.ts';
import { gatewayServes } from './gateways.ts';
import type { NodesJob, NodesResult } from './nodes-load.ts';

const HELD_P99_MS = 100;
const HELD_TOLD_MS = 1_000;

/** The search starts at SIZE_FIRST and does not go below SIZE_MIN. */
const SIZE_FIRST = 4_000;
const SIZE_MIN = 250;

/** The search ends when its upper bound is within this factor of its lower bound. */
const PRECISION = 1.2;

/** Length of a measurement, in normal windows. */
const STEP_WINDOWS = 4;

/** Measurements that must agree to decide a step. */
const AGREEING_WINDOWS = 2;

/** kvorum's threads by their names in /proc. V8's helpers are summed up. */
const THREADS = { MainThread: 'node', gateway: 'gateway', writer: 'store', V8Worker: 'V8 helper' };

/** A load whose size the search varies. */
export type Workload = {
  /** What the size counts. */
  readonly unit: string;
  readonly watcherCount: number;
  readonly loadOf: (size: number) => NodesJob['load'];
};

/** Everything that the nodes of a Kubernetes cluster cause. */
export const NODES_WORKLOAD: Workload = {
  unit: 'nodes of Kubernetes',
  watcherCount: 20,
  loadOf: (nodeCount) => ({ nodeCount }),
};

/** The dominant load of a very large cluster, watched by one API server per member. */
export function leasesWorkload(leaseCount: number): Workload {
  return {
    unit: `guarded updates/s of ${whole(leaseCount)} Lease objects`,
    watcherCount: 3,
    loadOf: (perSecond) => ({ leaseCount, perSecond }),
  };
}

/** The largest sustained size, and its measurements. */
type Held = { readonly size: number; readonly result: NodesResult | undefined };

/** A search for the largest sustained size. */
class Search {
  readonly cluster: Cluster;
  held: Held = { size: 0, result: undefined };
  #tooMany = Number.POSITIVE_INFINITY;
  /** Whether each measurement of the current step was sustained. */
  #verdicts: boolean[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** The number to try next, or undefined when the search has ended. */
  get next(): number | undefined {
    const { size } = this.held;
    if (this.#tooMany === Number.POSITIVE_INFINITY) return 2 * size || SIZE_FIRST;
    if (this.#tooMany <= Math.max(SIZE_MIN, size * PRECISION)) return undefined;
    return Math.round((size + this.#tooMany) / 2);
  }

  tried(size: number, result: NodesResult): void {
    const { p99Micros, toldMs, failedCount } = result;
    const isHeld = p99Micros < HELD_P99_MS * 1_000 && toldMs < HELD_TOLD_MS && failedCount === 0;
    const name = this.cluster.system.name;
    const times = `p99 ${(p99Micros / 1_000).toFixed(1)} ms, told after ${Math.round(toldMs)} ms`;
    const failed = failedCount > 0 ? `; ${failedCount} calls failed: ${result.lastFailure}` : '';
    progress(`${name}: ${size} ${isHeld ? 'held' : 'is too much'}: ${times}${failed}`);
    this.#verdicts.push(isHeld);
    if (this.#verdicts.filter((each) => each === isHeld).length < AGREEING_WINDOWS) return;
    this.#verdicts = [];
    if (isHeld) this.held = { size, result };
    else this.#tooMany = size;
  }
}

/** Starts the clusters, finds how much of the workload each sustains, and returns the report. */
export async function measureKubernetes(bench: Bench, workload: Workload): Promise<string> {
  const searches: Search[] = [];
  for (const system of bench.options.systems) {
    const cluster = await bench.startCluster(system, 'gateways');
    await Promise.all(cluster.etcdPorts.map(gatewayServes));
    searches.push(new Search(cluster));
  }
  while (searches.some(({ next }) => next !== undefined)) {
    for (const search of searches) {
      const size = search.next;
      if (size === undefined) continue;
      search.tried(size, await measureSize(bench, search.cluster, workload, size));
    }
  }
  for (const { cluster } of searches) bench.destroyCluster(cluster);
  const cells = new Map(searches.map(({ cluster, held }) => [cluster.system.name, held]));
  return formatTable(cells, workload);
}

function measureSize(
  { options, generator }: Bench,
  cluster: Cluster,
  { loadOf, watcherCount }: Workload,
  size: number,
): Promise<NodesResult> {
  return undisturbed(() =>
    generator.nodes({
      endpoints: cluster.etcdPorts.map((port) => `127.0.0.1:${port}`),
      load: loadOf(size),
      watcherCount,
      warmupMs: STEP_WINDOWS * options.warmupMs,
      windowMs: STEP_WINDOWS * options.windowMs,
      serverPids: cluster.pids,
    }),
  );
}

function formatTable(cells: Results<Held>, { unit, watcherCount }: Workload): string {
  const rows = [headsOf(cells), pair(`${unit} held`, cells, ({ size }) => size, whole)];
  const add = (label: string, value: (result: NodesResult) => number): void => {
    const of = ({ result }: Held): number => (result === undefined ? Number.NaN : value(result));
    rows.push(pair(label, cells, of, short));
  };
  add('  writes/s', ({ writeCount, elapsedMs }) => (writeCount * 1_000) / elapsedMs);
  add('  writes, p50 ms', ({ p50Micros }) => p50Micros / 1_000);
  add('  writes, p99 ms', ({ p99Micros }) => p99Micros / 1_000);
  add('  server us/write', (result) => result.serverCpuMicros / result.writeCount);
  for (const [name, label] of Object.entries(THREADS)) {
    const micros = ({ threadCpuMicros }: NodesResult): number =>
      threadCpuMicros[name] ?? Number.NaN;
    add(`    busiest member, ${label} thread`, (result) => micros(result) / result.writeCount);
  }
  add('  client us/write', (result) => result.generatorCpuMicros / result.writeCount);
  return `${align(rows)}held: 99 % of the writes under 100 ms, all watchers told within 1 s; with
${watcherCount} watchers of everything, spread over the members like the writes
`;
}
