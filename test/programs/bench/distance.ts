/**
 * Measures latency when the members are far apart, and each client is beside its member. All
 * systems run with etcd's flags, and each member advertises a proxy that delays its peers.
 *
 * The floor of a row is one round trip, and for a write also one sync of the data directory's disk.
 */

import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { startDelayProxy } from '../../support/cluster/delay-proxy.ts';
import { freePorts } from '../../support/free-ports.ts';
import { type Bench, progress } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, NONE, pair, ratio, short } from './columns.ts';
import { serverCommand } from './drop-in.ts';
import { createEtcd, etcdFlags, INSTALLED, QUOTA_BYTES } from './etcd.ts';
import { buildGenerator, type GoLoad, type RunGo, runFlawless } from './go-generator.ts';
import { inTurn, median } from './rounds.ts';
import type { Layout } from './system.ts';
import type { SystemName } from './wires.ts';

const MEMBER_COUNT = 3;

/** The disk is timed with this many writes of one block. */
const SYNC_COUNT = 101;
const BLOCK_BYTES = 4_096;

/** A row shows the latency of its first load. */
type Row = {
  readonly label: string;
  readonly at: 'the leader' | 'a follower';
  readonly isWrite: boolean;
  readonly loads: readonly GoLoad[];
};

type Latency = { readonly p50Ms: number; readonly p99Ms: number };

const one = (op: string): GoLoad => ({ op, clientCount: 1, keyCount: 1_000 });

/** Without random pauses, clients that share one round of reads would share every later one. */
const GETTERS: GoLoad = { ...one('get'), clientCount: 12, jitterMs: 14 };

const ROWS: readonly Row[] = [
  { label: 'put', at: 'the leader', isWrite: true, loads: [one('put')] },
  { label: 'put', at: 'a follower', isWrite: true, loads: [one('put')] },
  { label: 'compare-and-swap', at: 'a follower', isWrite: true, loads: [one('swap')] },
  { label: "a put's event", at: 'a follower', isWrite: true, loads: [one('watch'), one('put')] },
  { label: 'get', at: 'the leader', isWrite: false, loads: [one('get')] },
  { label: 'get', at: 'a follower', isWrite: false, loads: [one('get')] },
  { label: 'gets of 12 clients', at: 'the leader', isWrite: false, loads: [GETTERS] },
  { label: 'gets of 12 clients', at: 'a follower', isWrite: false, loads: [GETTERS] },
  { label: 'keep-alive', at: 'a follower', isWrite: false, loads: [one('keep-alive')] },
];

/** Writes the keys, and runs every operation at every member. */
const WARM_UP: readonly GoLoad[] = [
  ...['put', 'get', 'swap'].map((op) => ({ ...one(op), clientCount: 60 })),
  { ...one('keep-alive'), clientCount: 12 },
  { ...one('watch'), clientCount: MEMBER_COUNT },
];

/** Measures and prints the part `distance`, unless Go or the client is missing. */
export async function measureDistance(bench: Bench): Promise<void> {
  const runGo = await buildGenerator(bench);
  if (runGo === undefined) return;
  const { roundTripMs, warmupMs, windowMs } = bench.options.distance;
  const syncMs = timeSync(bench.directory);
  await using stack = new AsyncDisposableStack();
  const clusters: Cluster[] = [];
  for (const name of bench.options.systems) {
    const cluster = await startDistantCluster(bench, name, stack);
    await runFlawless(runGo, cluster, { connectionCount: MEMBER_COUNT, loads: WARM_UP }, warmupMs);
    clusters.push(cluster);
  }
  const lines: string[][] = [];
  for (const row of ROWS) {
    const windows = await measureRow(bench, runGo, clusters, row);
    const label = `${row.label} at ${row.at}`;
    progress(`${label}: measured`);
    const floorMs = roundTripMs + (row.isWrite ? syncMs : 0);
    const [, ...medians] = pair(label, windows, (all) => all.map(({ p50Ms }) => p50Ms), short);
    const [, ...tails] = pair(label, windows, (all) => all.map(({ p99Ms }) => p99Ms), short);
    const ours = windows.get('kvorum')?.map(({ p50Ms }) => p50Ms);
    const overFloor = ours === undefined ? NONE : ratio(median(ours), floorMs);
    lines.push([label, short(floorMs), overFloor, ...medians, ...tails]);
  }
  const [, ...columns] = headsOf(new Map(clusters.map(({ system }) => [system.name, undefined])));
  const others = columns.slice(1).map(() => '');
  const titles = ['', 'floor', 'kvorum', 'median ms', ...others, 'p99 ms', ...others];
  console.log(align([titles, ['', 'ms', '/ floor', ...columns, ...columns], ...lines]));
  const waits = `${roundTripMs} ms per round trip between members, ${short(syncMs)} ms per sync`;
  console.log(`${waits}; these rows have windows of ${windowMs / 1_000} s\n`);
}

/** Starts members behind their proxies. `stack` ends both. */
async function startDistantCluster(
  bench: Bench,
  name: SystemName,
  stack: AsyncDisposableStack,
): Promise<Cluster> {
  const ports = await freePorts(MEMBER_COUNT);
  const command = (layout: Layout, slot: number) =>
    serverCommand(bench.options, name, etcdFlags(layout, slot, 'new', QUOTA_BYTES, ports[slot]));
  const system = { ...createEtcd({ ...INSTALLED, name }), command };
  const cluster = await bench.createCluster(system, MEMBER_COUNT);
  const routes = cluster.layout.peerPorts.map((advertised, slot) => {
    return { host: '127.0.0.1', advertised, port: ports[slot]! };
  });
  stack.use(await startDelayProxy(routes, bench.options.distance.roundTripMs));
  stack.defer(() => bench.destroyCluster(cluster));
  cluster.startAll();
  await cluster.settled();
  return cluster;
}

/** Runs a row on all clusters in turn. Returns each system's windows. */
async function measureRow(
  { options }: Bench,
  runGo: RunGo,
  clusters: readonly Cluster[],
  { at, loads }: Row,
): Promise<Map<SystemName, Latency[]>> {
  const windows = new Map(clusters.map(({ system }) => [system.name, [] as Latency[]]));
  for (let round = 0; round < options.windowCount; round += 1) {
    for (const cluster of inTurn(clusters, round)) {
      const leaderSlot = await cluster.settled();
      const slot = at === 'the leader' ? leaderSlot : (leaderSlot + 1) % MEMBER_COUNT;
      const job = { slot, connectionCount: 1, loads };
      const [result] = await runFlawless(runGo, cluster, job, options.distance.windowMs);
      windows.get(cluster.system.name)!.push(result!);
    }
  }
  return windows;
}

/** Returns the median milliseconds of overwriting one block and syncing it: the cheapest sync. */
function timeSync(directory: string): number {
  const path = join(directory, 'sync-probe');
  const file = openSync(path, 'w');
  const times = Array.from({ length: SYNC_COUNT }, (_, count) => {
    const beganMs = performance.now();
    writeSync(file, Buffer.alloc(BLOCK_BYTES, count), 0, BLOCK_BYTES, 0);
    fdatasyncSync(file);
    return performance.now() - beganMs;
  });
  closeSync(file);
  rmSync(path);
  return median(times);
}
