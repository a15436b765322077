/**
 * Measures a quiet client beside a flood, both on etcd's Go client. A flood in its own process has
 * a low priority, so that it takes CPU time from the quiet client only through the servers.
 */

import { type Bench, progress } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, short, whole } from './columns.ts';
import { buildGenerator, type GoLoad, LIST, QUIET, type RunGo, warmUp } from './go-generator.ts';
import { inTurn } from './rounds.ts';

type Flood = { readonly loads: readonly GoLoad[]; readonly isShared?: boolean };

const SMALL = { op: 'put', clientCount: 4_000 };
const LARGE = { op: 'put', clientCount: 200, prefix: 'large/', keyCount: 500, valueBytes: 262_144 };

/** Large values come last, because they fill the page cache. */
const FLOODS: Readonly<Record<string, Flood>> = {
  '4,000 writers': { loads: [SMALL] },
  '4,000 writers on the same connection': { loads: [SMALL], isShared: true },
  '100 writers and 100 slow watchers': {
    loads: [
      { op: 'put', clientCount: 100, valueBytes: 2_048 },
      { op: 'watch', clientCount: 100, pauseMs: 500 },
    ],
  },
  '64 readers of a 10 MB list': { loads: [{ op: 'list', clientCount: 64, ...LIST }] },
  '200 writers of 256 kB': { loads: [LARGE] },
};

/** Milliseconds for which a flood runs before the quiet client begins. */
const LEAD_MS = 1_000;

/** Measures the part `noisy`, and returns its table. */
export async function measureNoisy(bench: Bench): Promise<string> {
  const { systems, windowCount, windowMs } = bench.options;
  const runGo = await buildGenerator(bench);
  if (runGo === undefined) return '';
  const clusters: Cluster[] = [];
  for (const system of systems) {
    clusters.push(await bench.startCluster(system, 'gateways'));
    await warmUp(bench, runGo, clusters.at(-1));
  }
  const rows = [headsOf(new Map(systems.map((name) => [name, 0])))];
  for (const [label, flood] of Object.entries(FLOODS)) {
    const cells = new Map(systems.map((name) => [name, []]));
    for (let round = 0; round < windowCount; round += 1) {
      for (const cluster of inTurn(clusters, round)) {
        cells.get(cluster.system.name).push(await runFlood(runGo, cluster, flood, 2 * windowMs));
      }
    }
    progress(`${label}: measured`);
    const of = (slot, figure) => (rounds) => rounds.map((each) => each[slot][figure]);
    const failed = (rounds) => rounds.flat().reduce((sum, each) => sum + each.failedCount, 0);
    rows.push(
      pair(`${label}, per second`, cells, of(QUIET.length, 'perSecond'), short),
      ...QUIET.map(({ op }, slot) =>
        pair(`  quiet ${op}, p99 ms`, cells, of(slot, 'p99Ms'), short),
      ),
      pair('  failed requests', cells, failed, whole),
    );
  }
  for (const cluster of clusters) bench.destroyCluster(cluster);
  return align(rows);
}

/** Returns the figures of the quiet loads, followed by those of the flood. */
async function runFlood(runGo: RunGo, cluster: Cluster, { loads, isShared }: Flood, ms: number) {
  const quiet = QUIET.map((load) => ({ ...load, delayMs: LEAD_MS }));
  const jobs = isShared
    ? [{ connectionCount: 1, loads: [...quiet, ...loads] }]
    : [
        { connectionCount: 1, loads: quiet },
        { connectionCount: 4, loads, niceness: 10 },
      ];
  return (await Promise.all(jobs.map((job) => runGo(cluster, job, ms)))).flat();
}
