/**
 * Compares kvorum with etcd as most programs use them: through etcd's Go client, which spreads its
 * requests over all members. The systems' windows are interleaved. Building the load generator
 * needs Debian's golang-go and golang-etcd-server-dev.
 */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Bench, median, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, short, whole } from './columns.ts';
import { gatewayServes } from './gateways.ts';
import { cpuMicros, memoryOfLargest } from './proc.ts';
import type { Line, Window } from './ratios.ts';

const run = promisify(execFile);

/** Where Debian installs the sources of Go libraries. */
const GOPATH = process.env.GOPATH ?? '/usr/share/gocode';

/** A job of go-client/main.go, without its endpoints and duration. */
type Load = {
  readonly isPut: boolean;
  readonly connectionCount: number;
  readonly clientCount: number;
  readonly keyCount?: number;
  readonly valueBytes?: number;
};

const ONE = { connectionCount: 1, clientCount: 1 } as const;
const HUNDRED = { connectionCount: 100, clientCount: 100 } as const;
const LARGE = { connectionCount: 10, clientCount: 50, keyCount: 2_000, valueBytes: 16_384 };

const LOADS: Readonly<Record<string, Load>> = {
  'Go puts, 1 client': { isPut: true, ...ONE },
  'Go gets, 1 client': { isPut: false, ...ONE },
  'Go puts, 100 clients': { isPut: true, ...HUNDRED },
  'Go gets, 100 clients': { isPut: false, ...HUNDRED },
  'Go puts of 16 kB, 50 clients': { isPut: true, ...LARGE },
};

/** Fills the store and warms the members up, for this many warm-ups. */
const FILL = { isPut: true, connectionCount: 100, clientCount: 500 } as const;
const FILL_WARMUPS = 10;

/** Pause for the flush after a window. Its CPU time is charged to that window. */
const SETTLE_MS = 700;

type GoWindow = Window & { readonly p99Micros: number };

/** Runs a load on a cluster for a number of milliseconds. */
type Drive = (cluster: Cluster, load: Load, windowMs: number) => Promise<GoWindow>;

/** Measures and prints the part `go-client`. Returns no rows if Go or the client is missing. */
export async function measureGoClient(bench: Bench): Promise<Line[]> {
  const { systems, warmupMs, windowMs, windowCount } = bench.options;
  const clusters: Cluster[] = [];
  for (const system of systems) clusters.push(await bench.startCluster(system, 'gateways'));
  try {
    const drive = await buildGenerator(bench, clusters[0]!.layout.directory);
    if (drive === undefined) return [];
    for (const cluster of clusters) {
      await Promise.all(cluster.etcdPorts.map(gatewayServes));
      await drive(cluster, FILL, FILL_WARMUPS * warmupMs);
    }
    const lines = [];
    for (const [label, load] of Object.entries(LOADS)) {
      const cells = new Map(systems.map((name) => [name, { windows: [] as GoWindow[] }]));
      for (const cluster of clusters) await drive(cluster, load, windowMs);
      for (let window = 0; window < windowCount; window += 1) {
        for (const cluster of clusters) {
          cells.get(cluster.system.name)!.windows.push(await drive(cluster, load, windowMs));
        }
      }
      progress(`${label}: measured`);
      lines.push({ label, cells });
    }
    const rows = lines.flatMap(({ label, cells }) => [
      pair(`${label}, per second`, cells, medianOf('perSecond'), whole),
      pair('  p99 ms', cells, medianOf('p99Micros'), (micros) => short(micros / 1_000)),
      pair("  members' CPU per request, µs", cells, medianOf('serverCpuMicros'), whole),
    ]);
    const memory = new Map(
      clusters.map(({ system, pids }) => [system.name, memoryOfLargest(pids)]),
    );
    rows.push(pair('largest member, anon MiB', memory, (m) => m.anonBytes / 2 ** 20, whole));
    console.log(align([headsOf(memory), ...rows]));
    return lines;
  } finally {
    for (const cluster of clusters) bench.destroyCluster(cluster);
  }
}

function medianOf(figure: keyof GoWindow): (cell: { windows: GoWindow[] }) => number {
  return ({ windows }) => median(windows.map((window) => window[figure]));
}

async function buildGenerator({ options }: Bench, directory: string): Promise<Drive | undefined> {
  const program = join(directory, 'go-client');
  const source = join(import.meta.dirname, 'go-client', 'main.go');
  const env = { ...process.env, GO111MODULE: 'off', GOPATH };
  try {
    await run('go', ['build', '-o', program, source], { env });
  } catch (error) {
    progress(`skipping go-client; install golang-go and golang-etcd-server-dev: ${error}`);
    return undefined;
  }
  const { keyCount, valueBytes } = options;
  return async ({ etcdPorts, pids }, load, windowMs) => {
    const endpoints = etcdPorts.map((port) => `127.0.0.1:${port}`);
    const job = JSON.stringify({ endpoints, keyCount, valueBytes, windowMs, ...load });
    const beforeMicros = cpuMicros(pids);
    const { stdout } = await run(program, [job], { timeout: windowMs + 60_000 });
    await sleep(SETTLE_MS);
    const { count, p99Micros } = JSON.parse(stdout) as { count: number; p99Micros: number };
    const serverCpuMicros = (cpuMicros(pids) - beforeMicros) / count;
    return { perSecond: (count / windowMs) * 1_000, p99Micros, serverCpuMicros };
  };
}
