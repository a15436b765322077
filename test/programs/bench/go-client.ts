/**
 * Compares kvorum with etcd as most programs use them: through etcd's Go client, which spreads its
 * requests over all members. All systems run with etcd's flags, and their windows are interleaved.
 */

import { type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, short, whole } from './columns.ts';
import { createDropIn, transportOf } from './drop-in.ts';
import {
  buildGenerator,
  type GoJob,
  kubernetes,
  LIST,
  QUIET,
  type RunGo,
  runFlawless,
  warmUp,
} from './go-generator.ts';
import { type Options, selectRows } from './options.ts';
import { anonMibOfLargest, cpuMicros } from './proc.ts';
import { inTurn } from './rounds.ts';

const job = (connectionCount, op, clientCount, more = {}): GoJob => ({
  connectionCount,
  loads: [{ op, clientCount, ...more }],
});

const WATCHED = { prefix: 'watched/', keyCount: 1_000, valueBytes: 2_048 };
const LARGE = { keyCount: 2_000, valueBytes: 16_384 };
const SMALL = { prefix: 'small/', keyCount: 20_000 };
const WHOLE = { ...LIST, prefix: 'whole/', keyCount: 25_000 };

type Row = {
  /** For `--rows`. */
  readonly name: string;
  /** A row with a label shows the rate of its first load. Otherwise, each load shows latencies. */
  readonly label?: string;
  readonly job: GoJob;
};

const row = (name: string, label: string, job: GoJob): Row => ({ name, label, job });

/** These rows run in this order on one cluster per system. */
const ROWS: readonly Row[] = [
  row('put-1', 'Go puts, 1 client', job(1, 'put', 1)),
  row('get-1', 'Go gets, 1 client', job(1, 'get', 1)),
  row('put-100', 'Go puts, 100 clients', job(100, 'put', 100)),
  row('put-1000', 'Go puts, 1,000 clients', job(100, 'put', 1_000)),
  row('get-100', 'Go gets, 100 clients', job(100, 'get', 100)),
  row('put-16k', 'Go puts of 16 kB, 50 clients', job(10, 'put', 50, LARGE)),
  row('list-10m', 'Go lists of 10 MB, 4 clients', job(4, 'list', 4, LIST)),
  row('events', 'Go events of 2 kB, 3 watchers', {
    connectionCount: 3,
    loads: [
      { op: 'watch', clientCount: 3, ...WATCHED },
      { op: 'put', clientCount: 50, ...WATCHED },
    ],
  }),
  // These leave the cluster almost idle.
  { name: 'quiet', job: { connectionCount: 1, loads: QUIET } },
  { name: 'quiet-visible', job: job(1, 'visible elsewhere', 1, { pauseMs: 3 }) },
  { name: 'quiet-event', job: job(1, 'event elsewhere', 1, { pauseMs: 3 }) },
  // These run last, because their data and garbage would count in the other rows' memory.
  row('list-small', 'Go list of 20,000 small keys, no limit', job(1, 'range', 1, SMALL)),
  row('list-50m', 'Go list of 50 MB, no limit', job(1, 'range', 1, WHOLE)),
];

/** Pause for the flush after a window. Its CPU time is charged to that window. */
const SETTLE_MS = 700;

/** Measures and prints the part `go-client`, unless Go or the client is missing. */
export async function measureGoClient(bench: Bench): Promise<void> {
  const { options } = bench;
  const first = kubernetesRow(options);
  const selected = selectRows(options, 'go-client', [first, ...ROWS]);
  const runGo = await buildGenerator(bench);
  if (runGo === undefined) return;
  const lines = [headsOf(new Map(options.systems.map((name) => [name, undefined])))];
  // Kubernetes' traffic has its own clusters, as its objects would count in the others' memory.
  if (selected.includes(first)) {
    const { warmupMs, windowMs } = options.kubernetes;
    const warm = (cluster: Cluster) => runFlawless(runGo, cluster, first.job, warmupMs);
    lines.push(...(await measureRows(bench, runGo, [first], warm, windowMs)));
  }
  const others = selected.filter((each) => each !== first);
  if (others.length > 0) {
    const warm = (cluster: Cluster) => warmUp(bench, runGo, cluster);
    lines.push(...(await measureRows(bench, runGo, others, warm, options.windowMs)));
  }
  const windows = `Kubernetes' traffic has windows of ${options.kubernetes.windowMs / 1_000} s`;
  console.log(`${align(lines)}${transportOf(options)}; ${windows}\n`);
}

function kubernetesRow({ kubernetes: { nodeCount } }: Options): Row {
  const label = `Kubernetes' traffic, ${whole(nodeCount)} nodes`;
  return row('kubernetes', label, { connectionCount: 0, loads: [kubernetes(nodeCount)] });
}

/** Runs rows on one new cluster per system, and returns their lines of the table. */
async function measureRows(
  bench: Bench,
  runGo: RunGo,
  rows: readonly Row[],
  warm: (cluster: Cluster) => Promise<unknown>,
  windowMs: number,
): Promise<string[][]> {
  const clusters: Cluster[] = [];
  for (const name of bench.options.systems) {
    const cluster = await bench.createCluster(await createDropIn(bench, name), 3);
    cluster.startAll();
    await cluster.settled();
    await warm(cluster);
    clusters.push(cluster);
  }
  const lines: string[][] = [];
  for (const each of rows) {
    const cells = await measureCells(bench, runGo, clusters, each.job, windowMs);
    progress(`${each.name}: measured`);
    lines.push(...linesOf(each, cells));
  }
  for (const cluster of clusters) bench.destroyCluster(cluster);
  return lines;
}

function linesOf({ label, job: { loads } }: Row, cells): string[][] {
  const line = (title, figure, text) => pair(title, cells, perRound(figure), text);
  const lastAnonMib = ({ windows }) => windows.at(-1).anonMib;
  const memory = pair('  largest member afterwards, anon MiB', cells, lastAnonMib, whole);
  if (label !== undefined) {
    return [
      line(`${label}, per second`, (w) => w.perSecond, whole),
      line('  p99 ms', (w) => w.results[0].p99Ms, short),
      line("  members' CPU per request, µs", (w) => w.serverCpuMicros, whole),
      memory,
    ];
  }
  const latencies = loads.flatMap(({ op }, slot) => {
    const of = (title, figure) => line(title, (w) => w.results[slot][figure], short);
    const stale = op === 'visible elsewhere' ? [of('  stale at first, %', 'stalePercent')] : [];
    return [of(`quiet ${op}, median ms`, 'p50Ms'), of('  p99 ms', 'p99Ms'), ...stale];
  });
  return [...latencies, memory];
}

function perRound(figure) {
  return ({ windows }) => windows.map(figure);
}

/** Runs a job on all clusters in turn. The first round only warms them up. */
async function measureCells(
  { options }: Bench,
  runGo: RunGo,
  clusters: Cluster[],
  each: GoJob,
  windowMs: number,
) {
  const cells = new Map(clusters.map(({ system }) => [system.name, { windows: [] }]));
  for (let round = 0; round <= options.windowCount; round += 1) {
    for (const cluster of inTurn(clusters, round)) {
      const beforeMicros = cpuMicros(cluster.pids);
      const results = await runFlawless(runGo, cluster, each, windowMs);
      if (each.loads[0].pauseMs === undefined) await sleep(SETTLE_MS);
      const { count, perSecond } = results[0];
      const serverCpuMicros = (cpuMicros(cluster.pids) - beforeMicros) / count;
      const window = {
        perSecond,
        serverCpuMicros,
        anonMib: anonMibOfLargest(cluster.pids),
        results,
      };
      if (round > 0) cells.get(cluster.system.name).windows.push(window);
    }
  }
  return cells;
}
