/**
 * Measures the throughput, latency and CPU cost of puts, gets and compare-and-swaps in a
 * closed loop.
 *
 * The systems' windows are interleaved, so that background activity affects all alike, and each row
 * shows the median of its windows. Only one system is under load at a time.
 *
 * For each row and system, a trial run decides whether clients connect to the leader or to all
 * nodes. kvorum's writes always go to the leader, as with its client library.
 *
 * Gets and compare-and-swaps are measured after a restart. After many puts, etcd 3.4 copies a grown
 * buffer for each read, which makes it several times slower until it restarts. One row measures
 * that state too.
 */

import { Operation } from '../../support/wire/wire.ts';
import { type Bench, fill, progress, sleep, undisturbed } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { perSecond } from './leader-load.ts';
import type { LoadResult } from './load.ts';
import { cpuMicros, type Memory, memoryOfLargest } from './proc.ts';
import { inTurn, median } from './rounds.ts';
import type { SystemName } from './wires.ts';
import { isKvorum } from './wires.ts';

/** Where clients connect. */
export type Placement = 'leader' | 'spread';

/** The load for one row of the table. */
export type Workload = {
  readonly label: string;
  readonly operation: Operation;
  readonly connectionCount: number;
  readonly inflightPerConnection: number;
  /** Number of keys used. Defaults to `keyCount` of the options. */
  readonly keyCount?: number;
};

/** One system's result for a workload: the figures of each window. */
export type Cell = {
  readonly placement: Placement;
  readonly perSecond: readonly number[];
  readonly p50Micros: readonly number[];
  readonly p99Micros: readonly number[];
  readonly serverCpuMicros: readonly number[];
  readonly generatorCpuMicros: readonly number[];
  readonly failedCount: number;
  readonly memory: Memory;
};

/** A row of the table. */
export type Row = {
  readonly workload: Workload;
  readonly cells: ReadonlyMap<SystemName, Cell>;
};

/** All rows, and the CPU use of the idle nodes. */
export type Throughput = {
  readonly rows: readonly Row[];
  /** CPU use of all three nodes, as a percentage of one core. */
  readonly idleCpuPercent: ReadonlyMap<SystemName, number>;
};

const SHAPES = [
  { label: '1 client', connectionCount: 1, inflightPerConnection: 1 },
  { label: '100 clients', connectionCount: 100, inflightPerConnection: 1 },
  { label: '1,000 clients', connectionCount: 1_000, inflightPerConnection: 1 },
  { label: '10 x 100 in flight', connectionCount: 10, inflightPerConnection: 100 },
] as const;

/** Number of keys for compare-and-swaps. */
const HOT_KEYS = 1_000;

/** Windows to wait after the fill, until flushes end and V8 has released each thread's memory. */
const SETTLE_WINDOWS = 10;

const IDLE_WINDOWS = 4;

const PUTS = SHAPES.map((shape) => workloadOf('puts', Operation.Put, shape));
const GETS_AFTER_PUTS = workloadOf(
  'linearizable gets after puts',
  Operation.GetLinearizable,
  SHAPES[1],
);
const GETS = [
  ...SHAPES.map((shape) => workloadOf('linearizable gets', Operation.GetLinearizable, shape)),
  ...SHAPES.map((shape) => workloadOf('serializable gets', Operation.GetSerializable, shape)),
];

const SWAPS = [SHAPES[1], SHAPES[3]].map((shape) => ({
  ...workloadOf('compare-and-swaps', Operation.CompareAndSwap, shape),
  keyCount: HOT_KEYS,
}));

/** Operations that only kvorum's leader serves. Its client library sends them there directly. */
const LEADERS_OPERATIONS: ReadonlySet<Operation> = new Set([
  Operation.Put,
  Operation.CompareAndSwap,
]);

/** Starts and fills the clusters, and measures the selected rows. */
export async function measureThroughput(bench: Bench): Promise<Throughput> {
  const clusters: Cluster[] = [];
  for (const system of bench.options.systems) {
    const cluster = await bench.startCluster(system);
    clusters.push(cluster);
    await fill(bench, cluster, bench.options.keyCount);
  }
  const idleCpuPercent = await measureIdle(bench, clusters);

  const rows: Row[] = [];
  const { parts } = bench.options;
  if (parts.has('puts')) {
    for (const workload of PUTS) rows.push(await measureRow(bench, clusters, workload));
    if (parts.has('gets')) rows.push(await measureRow(bench, clusters, GETS_AFTER_PUTS));
  }
  for (const cluster of clusters) {
    await cluster.stopAll();
    cluster.startAll();
    await cluster.settled();
  }
  if (parts.has('gets')) {
    for (const workload of GETS) rows.push(await measureRow(bench, clusters, workload));
  }
  if (parts.has('txns')) {
    for (const workload of SWAPS) rows.push(await measureRow(bench, clusters, workload));
  }
  for (const cluster of clusters) {
    await cluster.stopAll();
    bench.destroyCluster(cluster);
  }
  return { rows, idleCpuPercent };
}

function workloadOf(label: string, operation: Operation, shape: (typeof SHAPES)[number]): Workload {
  return { ...shape, operation, label: `${label}, ${shape.label}` };
}

/** Measures the CPU use of the idle nodes. */
async function measureIdle(
  bench: Bench,
  clusters: readonly Cluster[],
): Promise<Map<SystemName, number>> {
  const idleMs = IDLE_WINDOWS * bench.options.windowMs;
  await sleep(SETTLE_WINDOWS * bench.options.windowMs);
  const started = clusters.map((cluster) => cpuMicros(cluster.pids));
  await sleep(idleMs);
  return new Map(
    clusters.map((cluster, slot) => {
      const micros = cpuMicros(cluster.pids) - started[slot]!;
      return [cluster.system.name, micros / 10 / idleMs];
    }),
  );
}

async function measureRow(
  bench: Bench,
  clusters: readonly Cluster[],
  workload: Workload,
): Promise<Row> {
  const placements: Placement[] = [];
  for (const cluster of clusters) placements.push(await choosePlacement(bench, cluster, workload));
  const cells = await measureCells(bench, clusters, workload, placements);
  return {
    workload,
    cells: new Map(clusters.map((cluster, slot) => [cluster.system.name, cells[slot]!])),
  };
}

/** Measures a workload on several clusters, interleaved, and returns one cell per cluster. */
async function measureCells(
  bench: Bench,
  clusters: readonly Cluster[],
  workload: Workload,
  placements: readonly Placement[],
): Promise<Cell[]> {
  const results: LoadResult[][] = clusters.map(() => []);
  const { warmupMs, windowMs, windowCount } = bench.options;
  for (let window = 0; window < windowCount; window += 1) {
    for (const [slot, cluster] of inTurn(clusters.entries(), window)) {
      const times = { warmupMs, windowMs, seed: window + 2 };
      const result = await runWindow(bench, cluster, workload, placements[slot]!, times);
      if (result.failedCount > 0) progress(`${cluster.system.name} failed: ${result.lastFailure}`);
      results[slot]!.push(result);
    }
  }
  const cells = clusters.map((cluster, slot) =>
    cellOf(results[slot]!, placements[slot]!, memoryOfLargest(cluster.pids)),
  );
  const told = clusters.map(({ system }, slot) => {
    return `${system.name} ${Math.round(median(cells[slot]!.perSecond))}/s`;
  });
  progress(`${workload.label}: ${told.join(', ')}`);
  return cells;
}

async function choosePlacement(
  bench: Bench,
  cluster: Cluster,
  workload: Workload,
): Promise<Placement> {
  const isLeaders = LEADERS_OPERATIONS.has(workload.operation);
  if (isKvorum(cluster.system.name) && isLeaders) return 'leader';
  const times = {
    warmupMs: bench.options.warmupMs / 2,
    windowMs: bench.options.windowMs / 2,
    seed: 1,
  };
  const leader = await runWindow(bench, cluster, workload, 'leader', times);
  const spread = await runWindow(bench, cluster, workload, 'spread', times);
  return spread.answeredCount > leader.answeredCount ? 'spread' : 'leader';
}

async function runWindow(
  bench: Bench,
  cluster: Cluster,
  workload: Workload,
  placement: Placement,
  times: { warmupMs: number; windowMs: number; seed: number },
): Promise<LoadResult> {
  const { operation, connectionCount, inflightPerConnection } = workload;
  const keyCount = workload.keyCount ?? bench.options.keyCount;
  return await undisturbed(async () => {
    const leaderSlot = await cluster.settled();
    const { ports } = cluster;
    return await bench.generator.run({
      system: cluster.system.name,
      ports: placement === 'leader' ? [ports[leaderSlot]!] : ports,
      keyCount,
      firstKey: operation === Operation.CompareAndSwap ? bench.takeKeys(keyCount) : 0,
      valueBytes: bench.options.valueBytes,
      serverPids: cluster.pids,
      ...{ operation, connectionCount, inflightPerConnection },
      ...times,
    });
  });
}

function cellOf(results: readonly LoadResult[], placement: Placement, memory: Memory): Cell {
  return {
    placement,
    perSecond: results.map(perSecond),
    p50Micros: results.map((result) => result.p50Micros),
    p99Micros: results.map((result) => result.p99Micros),
    serverCpuMicros: results.map(serverCpuMicros),
    generatorCpuMicros: results.map((result) => result.generatorCpuMicros / result.answeredCount),
    failedCount: results.reduce((sum, result) => sum + result.failedCount, 0),
    memory,
  };
}

function serverCpuMicros(result: LoadResult): number {
  return result.serverCpuMicros / result.answeredCount;
}
