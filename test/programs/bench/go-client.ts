/**
 * Compares kvorum with etcd as most programs use them: through etcd's Go client, which spreads its
 * requests over all members. The systems' windows are interleaved.
 */

import { type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, short, whole } from './columns.ts';
import {
  buildGenerator,
  type GoJob,
  LIST,
  QUIET,
  type RunGo,
  runFlawless,
  warmUp,
} from './go-generator.ts';
import { anonMibOfLargest, cpuMicros } from './proc.ts';
import { inTurn } from './rounds.ts';

const job = (connectionCount, op, clientCount, more = {}): GoJob => ({
  connectionCount,
  loads: [{ op, clientCount, ...more }],
});

const WATCHED = { prefix: 'watched/', keyCount: 1_000, valueBytes: 2_048 };

/** A row counts the requests of its first load. */
const JOBS: Readonly<Record<string, GoJob>> = {
  'Go puts, 1 client': job(1, 'put', 1),
  'Go gets, 1 client': job(1, 'get', 1),
  'Go puts, 100 clients': job(100, 'put', 100),
  'Go puts, 1,000 clients': job(100, 'put', 1_000),
  'Go gets, 100 clients': job(100, 'get', 100),
  'Go puts of 16 kB, 50 clients': job(10, 'put', 50, { keyCount: 2_000, valueBytes: 16_384 }),
  'Go lists of 10 MB, 4 clients': job(4, 'list', 4, LIST),
  'Go events of 2 kB, 3 watchers': {
    connectionCount: 3,
    loads: [
      { op: 'watch', clientCount: 3, ...WATCHED },
      { op: 'put', clientCount: 50, ...WATCHED },
    ],
  },
};

/** These run last, because their data and garbage would count in the other rows' memory. */
const LAST_JOBS: Readonly<Record<string, GoJob>> = {
  'Go list of 20,000 small keys, no limit': job(1, 'range', 1, {
    prefix: 'small/',
    keyCount: 20_000,
  }),
  'Go list of 50 MB, no limit': job(1, 'range', 1, { ...LIST, prefix: 'whole/', keyCount: 25_000 }),
};

/** Jobs that leave the cluster almost idle. Each load is a row of latencies. */
const QUIET_JOBS: readonly GoJob[] = [
  { connectionCount: 1, loads: QUIET },
  job(1, 'visible elsewhere', 1, { pauseMs: 3 }),
  job(1, 'event elsewhere', 1, { pauseMs: 3 }),
];

/** Pause for the flush after a window. Its CPU time is charged to that window. */
const SETTLE_MS = 700;

/** Measures and prints the part `go-client`, unless Go or the client is missing. */
export async function measureGoClient(bench: Bench): Promise<void> {
  const runGo = await buildGenerator(bench);
  if (runGo === undefined) return;
  const clusters: Cluster[] = [];
  for (const system of bench.options.systems) {
    clusters.push(await bench.startCluster(system, 'gateways'));
    await warmUp(bench, runGo, clusters.at(-1));
  }
  const memory = () => new Map(clusters.map((c) => [c.system.name, anonMibOfLargest(c.pids)]));
  const rows = [headsOf(memory())];
  const addRows = async ([label, each]) => {
    const cells = await measureCells(bench, runGo, clusters, each);
    progress(`${label}: measured`);
    const row = (title, figure, text) => pair(title, cells, perRound(figure), text);
    rows.push(
      row(`${label}, per second`, (w) => w.perSecond, whole),
      row('  p99 ms', (w) => w.results[0].p99Ms, short),
      row("  members' CPU per request, µs", (w) => w.serverCpuMicros, whole),
      pair('  largest member afterwards, anon MiB', cells, (c) => c.windows.at(-1).anonMib, whole),
    );
  };
  for (const entry of Object.entries(JOBS)) await addRows(entry);
  for (const each of QUIET_JOBS) {
    const cells = await measureCells(bench, runGo, clusters, each);
    for (const [slot, { op }] of each.loads.entries()) {
      const row = (label, figure) =>
        pair(
          label,
          cells,
          perRound((w) => w.results[slot][figure]),
          short,
        );
      rows.push(row(`quiet ${op}, median ms`, 'p50Ms'), row('  p99 ms', 'p99Ms'));
      if (op === 'visible elsewhere') rows.push(row('  stale at first, %', 'stalePercent'));
    }
  }
  rows.push(pair('largest member after the quiet rows, anon MiB', memory(), (mib) => mib, whole));
  for (const entry of Object.entries(LAST_JOBS)) await addRows(entry);
  console.log(align(rows));
  for (const cluster of clusters) bench.destroyCluster(cluster);
}

function perRound(figure) {
  return ({ windows }) => windows.map(figure);
}

/** Runs a job on all clusters in turn. The first round only warms them up. */
async function measureCells({ options }: Bench, runGo: RunGo, clusters: Cluster[], each: GoJob) {
  const cells = new Map(clusters.map(({ system }) => [system.name, { windows: [] }]));
  for (let round = 0; round <= options.windowCount; round += 1) {
    for (const cluster of inTurn(clusters, round)) {
      const beforeMicros = cpuMicros(cluster.pids);
      const results = await runFlawless(runGo, cluster, each, options.windowMs);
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
