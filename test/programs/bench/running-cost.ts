/**
 * Measures what a member costs while its cluster is idle or lightly used. The systems run at the
 * same time, so the machine's noise affects them alike. Needs root, for cgroups, and `ss`.
 */

import { execFileSync } from 'node:child_process';
import { type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, short } from './columns.ts';
import { DiskGroup } from './disk-group.ts';
import { buildGenerator, gatewayServes, type RunGo, runFlawless } from './go-generator.ts';
import { anonMibOfLargest, cpuMicros } from './proc.ts';

const KEYS = { keyCount: 5_000, valueBytes: 2_048 };

/** Each line has that many writers and as many readers, which pause between requests. */
const LINES = {
  idle: { clientCount: 0, pauseMs: 0 },
  '10 per second': { clientCount: 1, pauseMs: 95 },
  '100 per second': { clientCount: 2, pauseMs: 16 },
  '100 per second, 200 IOPS': { clientCount: 2, pauseMs: 16, iops: 200 },
};

const COSTS = ['CPU ms', 'disk kB', 'disk operations', 'network kB'];

/** The IP and TCP headers of a segment. */
const SEGMENT_BYTES = 52;

/** Measures the part `running-cost`, and returns its table. */
export async function measureRunningCost(bench: Bench): Promise<string> {
  const runGo = await buildGenerator(bench);
  if (runGo === undefined) return '';
  const disks = new Map<Cluster, DiskGroup[]>();
  try {
    for (const system of bench.options.systems) {
      const cluster = await bench.startCluster(system, 'gateways');
      disks.set(cluster, []);
      for (const pid of cluster.pids) disks.get(cluster).push(new DiskGroup(pid, bench.directory));
      await Promise.all(cluster.etcdPorts.map(gatewayServes));
      const fill = { op: 'put', clientCount: 20, operationCount: 3 * KEYS.keyCount, ...KEYS };
      await runFlawless(runGo, cluster, { connectionCount: 5, loads: [fill] }, 300_000);
    }
    return await measureLines(runGo, disks, bench.options.costWindowMs);
  } finally {
    for (const [cluster, groups] of disks) {
      bench.destroyCluster(cluster);
      for (const group of groups) await group.remove();
    }
  }
}

async function measureLines(runGo: RunGo, disks: Map<Cluster, DiskGroup[]>, windowMs: number) {
  const rows = [headsOf(new Map([...disks.keys()].map(({ system }) => [system.name, 0])))];
  for (const [name, line] of Object.entries(LINES)) {
    const measuring = [...disks].map(async ([cluster, groups]) => [
      cluster.system.name,
      await measureLine(runGo, cluster, groups, line, windowMs),
    ]);
    const results = new Map(await Promise.all(measuring));
    progress(`${name}: measured`);
    for (const label of Object.keys([...results.values()][0]))
      rows.push(pair(`${name}: ${label}`, results, (figures) => figures[label], short));
  }
  return `per member and second\n${align(rows)}`;
}

async function measureLine(runGo, cluster, groups, { iops, ...clients }, windowMs) {
  if (iops !== undefined) for (const group of groups) group.limitWrites(iops);
  const loads = ['put', 'get'].map((op) => ({ op, ...clients, ...KEYS }));
  const connectionCount = clients.clientCount;
  const drive = (ms) =>
    connectionCount === 0 ? sleep(ms) : runFlawless(runGo, cluster, { connectionCount, loads }, ms);
  await drive(windowMs / 2);
  const before = readCounters(cluster, groups);
  const [puts] = (await drive(windowMs)) ?? [];
  const memberSeconds = (groups.length * windowMs) / 1_000;
  const costs = readCounters(cluster, groups).map((now, slot) => now - before[slot]);
  return {
    ...Object.fromEntries(COSTS.map((name, slot) => [name, costs[slot] / memberSeconds])),
    ...(puts && { puts: puts.perSecond, 'put median ms': puts.p50Ms, 'put p99 ms': puts.p99Ms }),
    'anon MiB': anonMibOfLargest(cluster.pids),
  };
}

/** Returns the COSTS so far, summed over the members. */
function readCounters({ pids }: Cluster, groups: readonly DiskGroup[]): number[] {
  const sum = (name) => groups.reduce((total, group) => total + group.written()[name], 0);
  return [cpuMicros(pids) / 1_000, sum('bytes') / 1_000, sum('count'), sentBytes(pids) / 1_000];
}

/** Returns what the processes have sent on their open connections, which are those to peers. */
function sentBytes(pids: readonly number[]): number {
  const sockets = execFileSync('ss', ['-HOtinp'], { encoding: 'utf8' }).split('\n');
  const field = (socket, name) => Number(new RegExp(`\\b${name}[:=](\\d+)`).exec(socket)?.[1] ?? 0);
  return sockets
    .filter((socket) => pids.includes(field(socket, 'pid')))
    .map((socket) => field(socket, 'bytes_sent') + SEGMENT_BYTES * field(socket, 'segs_out'))
    .reduce((sum, bytes) => sum + bytes, 0);
}
