/**
 * Measures latency when the members are far apart, and each client is beside its member. All
 * systems run with etcd's flags, and each member advertises a proxy that delays its peers.
 *
 * The floor of a row is one round trip, and for a write also one sync of the data directory's disk.
 * With `--disk-ms`, each member has a simulated disk (slow-disk/), and one write of it counts.
 */

import { closeSync, existsSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { buildGo } from '../../support/build-go.ts';
import { startDelayProxy } from '../../support/cluster/delay-proxy.ts';
import { freePorts } from '../../support/free-ports.ts';
import { type Bench, progress } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, NONE, pair, ratio, short } from './columns.ts';
import { createDropIn, transportOf } from './drop-in.ts';
import {
  buildGenerator,
  type GoLoad,
  kubernetes,
  type RunGo,
  runFlawless,
} from './go-generator.ts';
import { selectRows } from './options.ts';
import { inTurn, median } from './rounds.ts';
import { dataPath, type System } from './system.ts';
import type { SystemName } from './wires.ts';

const MEMBER_COUNT = 3;

/** The disk is timed with this many writes of one block. */
const SYNC_COUNT = 101;
const BLOCK_BYTES = 4_096;

/** A row shows the latency of its first load. */
type Row = {
  /** For `--rows`. */
  readonly name: string;
  readonly label: string;
  readonly at: 'the leader' | 'a follower' | 'all members';
  readonly isWrite: boolean;
  readonly loads: readonly GoLoad[];
  /** Runs at the leader meanwhile. */
  readonly beside?: GoLoad;
};

type Latency = { readonly p50Ms: number; readonly p99Ms: number };

const one = (op: string): GoLoad => ({ op, clientCount: 1, keyCount: 1_000 });

/** Without random pauses, clients that share one round of reads would share every later one. */
const GETTERS: GoLoad = { ...one('get'), clientCount: 12, jitterMs: 14 };

const PUTTERS: GoLoad = { ...GETTERS, op: 'put' };

const CONTROL_PLANE = kubernetes(200);

const KUBERNETES: Row = {
  name: 'kubernetes',
  label: "Kubernetes' traffic, 250 per second",
  at: 'all members',
  isWrite: true,
  loads: [{ ...CONTROL_PLANE, perSecond: 250 }],
};

const read = (name: string, label: string, at: Row['at'], ...loads: GoLoad[]): Row => {
  return { name, label, at, isWrite: false, loads };
};

const write: typeof read = (...row) => ({ ...read(...row), isWrite: true });

const ROWS: readonly Row[] = [
  KUBERNETES,
  { ...read('get-beside-puts', 'get beside puts', 'a follower', one('get')), beside: PUTTERS },
  write('put-leader', 'put', 'the leader', one('put')),
  write('put-follower', 'put', 'a follower', one('put')),
  write('swap', 'compare-and-swap', 'a follower', one('swap')),
  write('event', "a put's event", 'a follower', one('watch'), one('put')),
  read('get-leader', 'get', 'the leader', one('get')),
  read('get-follower', 'get', 'a follower', one('get')),
  read('get-12-leader', 'gets of 12 clients', 'the leader', GETTERS),
  read('get-12-follower', 'gets of 12 clients', 'a follower', GETTERS),
  read('keep-alive', 'keep-alive', 'a follower', one('keep-alive')),
];

/** Writes the keys, and runs every operation at every member. */
const WARM_UP: readonly GoLoad[] = [
  ...['put', 'get', 'swap'].map((op) => ({ ...one(op), clientCount: 60 })),
  { ...one('keep-alive'), clientCount: 12 },
  { ...one('watch'), clientCount: MEMBER_COUNT },
];

/** Measures and prints the part `distance`, unless Go or the client is missing. */
export async function measureDistance(bench: Bench): Promise<void> {
  const rows = selectRows(bench.options, 'distance', ROWS);
  const runGo = await buildGenerator(bench);
  if (runGo === undefined) return;
  const { roundTripMs, diskMs, windowMs } = bench.options.distance;
  const syncMs = diskMs ?? timeSync(bench.directory);
  await using stack = new AsyncDisposableStack();
  const clusters: Cluster[] = [];
  for (const name of bench.options.systems) {
    const cluster = await startDistantCluster(bench, name, stack);
    await warmUp(bench, runGo, cluster, rows);
    clusters.push(cluster);
  }
  const lines: string[][] = [];
  for (const row of rows) {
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
  const disk = `${short(syncMs)} ms per ${diskMs === undefined ? 'sync' : 'disk write'}`;
  const longMs = bench.options.kubernetes.windowMs;
  const transport = transportOf(bench.options);
  console.log(`${roundTripMs} ms per round trip between members, ${disk}, ${transport};
these rows have windows of ${windowMs / 1_000} s, and Kubernetes' traffic of ${longMs / 1_000} s
`);
}

/** Starts members behind their proxies. `stack` ends both. */
async function startDistantCluster(
  bench: Bench,
  name: SystemName,
  stack: AsyncDisposableStack,
): Promise<Cluster> {
  const ports = await freePorts(MEMBER_COUNT);
  const system = await withDisk(bench, await createDropIn(bench, name, ports));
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

/** Gives each member its own slow disk, if `--disk-ms` is set. */
async function withDisk({ options, directory }: Bench, system: System): Promise<System> {
  const { diskMs } = options.distance;
  if (diskMs === undefined) return system;
  if (process.getuid?.() !== 0) throw new Error('--disk-ms needs root, to mount file systems');
  const program = join(directory, 'slow-disk');
  if (!existsSync(program)) await buildGo(join(import.meta.dirname, 'slow-disk'), program);
  return {
    ...system,
    command: (layout, slot) => {
      // A data directory must be empty, but the root of an ext4 is not.
      const disk = dataPath(layout, slot);
      const { file, args, env } = system.command({ ...layout, directory: disk }, slot);
      return { file: program, args: [String(diskMs), disk, file, ...args], env };
    },
  };
}

/** Runs the operations of the rows at full speed. */
async function warmUp({ options }: Bench, runGo: RunGo, cluster: Cluster, rows: readonly Row[]) {
  const run = (loads: readonly GoLoad[], ms: number) =>
    runFlawless(runGo, cluster, { connectionCount: MEMBER_COUNT, loads }, ms);
  if (rows.some((row) => row !== KUBERNETES)) await run(WARM_UP, options.distance.warmupMs);
  if (rows.includes(KUBERNETES)) await run([CONTROL_PLANE], options.kubernetes.warmupMs);
}

/** Runs a row on all clusters in turn. Returns each system's windows. */
async function measureRow(
  { options }: Bench,
  runGo: RunGo,
  clusters: readonly Cluster[],
  row: Row,
): Promise<Map<SystemName, Latency[]>> {
  const { windowMs } = row === KUBERNETES ? options.kubernetes : options.distance;
  const windows = new Map(clusters.map(({ system }) => [system.name, [] as Latency[]]));
  for (let round = 0; round < options.windowCount; round += 1) {
    for (const cluster of inTurn(clusters, round)) {
      const leaderSlot = await cluster.settled();
      const slots = {
        'the leader': leaderSlot,
        'a follower': (leaderSlot + 1) % MEMBER_COUNT,
        'all members': undefined,
      };
      const beside = row.beside === undefined ? [] : [{ ...row.beside, slot: leaderSlot }];
      const job = { slot: slots[row.at], connectionCount: 1, loads: [...row.loads, ...beside] };
      const [result] = await runFlawless(runGo, cluster, job, windowMs);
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
