/**
 * Compares kvorum with etcd on the v2 API. wrk repeatedly sets or gets one key at the leader. Gets
 * are local by default, in both systems. The systems' windows are interleaved.
 */

import { execFile, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { urlOf } from './etcd.ts';
import { gatewayServes } from './go-generator.ts';
import { cpuMicros } from './proc.ts';
import { inTurn, median } from './rounds.ts';
import { isKvorum, type SystemName } from './wires.ts';

const run = promisify(execFile);

const CLIENTS = 100;

/** The load for one row of the table. */
type Load = 'sets' | 'gets';

/** The result of one window. */
export type V2Cell = {
  readonly perSecond: number;
  /** CPU time of all nodes per request. */
  readonly serverCpuMicros: number;
  /** CPU time of the load tool per request. The tool shares the machine with the nodes. */
  readonly clientCpuMicros: number;
};

/** The number of successful requests, and the load tool's CPU time. */
type Driven = { readonly count: number; readonly usedMicros: number };

/** A row of the table. */
export type V2Row = {
  readonly label: string;
  readonly cells: ReadonlyMap<SystemName, readonly V2Cell[]>;
};

const WARMUP_SECONDS = 1;

/**
 * Length of the warm-up before a load's first window, in normal warm-ups. The nodes have just
 * started, and V8 needs this long to compile their hot paths. Other parts warm up by filling the
 * store.
 */
const FIRST_WARMUPS = 8;

/** Pause for background work caused by the previous load. */
const SETTLE_MS = 300;

/** Starts the clusters and measures both rows. */
export async function measureV2(bench: Bench): Promise<V2Row[]> {
  if (!isThere('wrk')) return [];
  const clusters: Cluster[] = [];
  for (const system of bench.options.systems) {
    const cluster = await bench.startCluster(system, 'gateways');
    await Promise.all(cluster.etcdPorts.map(gatewayServes));
    if (await servesV2(cluster)) {
      clusters.push(cluster);
    } else {
      console.log(`${system} has no v2 API, so the v2 rows leave it out.`);
      bench.destroyCluster(cluster);
    }
  }
  const rows: V2Row[] = [];
  for (const load of ['sets', 'gets'] as const) rows.push(await measureLoad(bench, clusters, load));
  for (const cluster of clusters) bench.destroyCluster(cluster);
  return rows;
}

/** Returns false for etcd 3.6 and later. kvorum must serve the API, so it is not probed. */
export async function servesV2({ system, etcdPorts }: Cluster): Promise<boolean> {
  return isKvorum(system.name) || (await fetch(`${urlOf(etcdPorts[0])}/v2/keys/`)).ok;
}

async function measureLoad(bench: Bench, clusters: readonly Cluster[], load: Load): Promise<V2Row> {
  const windows: V2Cell[][] = clusters.map(() => []);
  const firstSeconds = Math.round((FIRST_WARMUPS * bench.options.warmupMs) / 1_000);
  for (const cluster of clusters) await warmUp(bench, cluster, load, firstSeconds);
  for (let window = 0; window < bench.options.windowCount; window += 1) {
    for (const [slot, cluster] of inTurn(clusters.entries(), window)) {
      windows[slot]!.push(await measureWindow(bench, cluster, load));
    }
  }
  const cells = clusters.map(({ system }, slot) => [system.name, windows[slot]!] as const);
  const told = cells.map(
    ([name, own]) => `${name} ${Math.round(median(own.map((cell) => cell.perSecond)))}/s`,
  );
  const label = `v2 ${load}, ${CLIENTS} clients`;
  progress(`${label}: ${told.join(', ')}`);
  return { label, cells: new Map(cells) };
}

/** Runs a load without measuring it, and returns a function that runs it again. */
async function warmUp(
  bench: Bench,
  cluster: Cluster,
  load: Load,
  warmUpSeconds: number,
): Promise<(seconds: number) => Promise<Driven>> {
  const port = cluster.etcdPorts[await cluster.settled()]!;
  const scriptPath = join(cluster.layout.directory, `v2-${load}`);
  writeFileSync(scriptPath, load === 'sets' ? formScript(bench.options.valueBytes) : '');
  await runWrk(port, scriptPath, warmUpSeconds);
  return (seconds) => runWrk(port, scriptPath, seconds);
}

async function measureWindow(bench: Bench, cluster: Cluster, load: Load): Promise<V2Cell> {
  const seconds = Math.max(1, Math.round(bench.options.windowMs / 1_000));
  const drive = await warmUp(bench, cluster, load, WARMUP_SECONDS);
  await sleep(SETTLE_MS);
  const before = cpuMicros(cluster.pids);
  const { count, usedMicros: clientMicros } = await drive(seconds);
  const usedMicros = cpuMicros(cluster.pids) - before;
  if (count === 0) throw new Error(`${cluster.system.name} answered no v2 ${load}`);
  return {
    perSecond: count / seconds,
    serverCpuMicros: usedMicros / count,
    clientCpuMicros: clientMicros / count,
  };
}

/** Runs a load tool and returns its output and CPU time. */
async function runTool(
  tool: string,
  args: readonly string[],
): Promise<{ readonly text: string; readonly usedMicros: number }> {
  const timed = 'TIMEFORMAT="%U %S"; time "$@"';
  const { stdout, stderr } = await run('bash', ['-c', timed, 'bash', tool, ...args]);
  const seconds = stderr.trimEnd().split('\n').at(-1)!.split(' ').map(Number);
  return { text: stdout, usedMicros: seconds.reduce((sum, each) => sum + each, 0) * 1_000_000 };
}

/** Runs wrk and counts the successful requests. */
async function runWrk(port: number, scriptPath: string, seconds: number): Promise<Driven> {
  const { text, usedMicros } = await runTool('wrk', [
    ...['-c', String(CLIENTS), '-t', '1', '-d', `${seconds}s`],
    ...['--timeout', '10s', '-s', scriptPath],
    `http://127.0.0.1:${port}/v2/keys/bench`,
  ]);
  if (/Non-2xx|connect [1-9]|read [1-9]|write [1-9]/.test(text)) throw new Error(`wrk: ${text}`);
  return { count: countIn(text, /(\d+) requests in/), usedMicros };
}

function countIn(report: string, pattern: RegExp): number {
  const count = Number(pattern.exec(report)?.[1]);
  if (Number.isInteger(count)) return count;
  throw new Error(`unsuccessful responses: ${report}`);
}

function formScript(valueBytes: number): string {
  return `wrk.method = "PUT"
wrk.body = "value=${'v'.repeat(valueBytes)}"
wrk.headers["Content-Type"] = "application/x-www-form-urlencoded"
`;
}

function isThere(tool: string): boolean {
  const found = spawnSync(tool, ['--version']).error === undefined;
  if (!found) progress(`${tool} is not installed: what it drives is left out`);
  return found;
}
