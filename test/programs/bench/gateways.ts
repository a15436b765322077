/**
 * Compares kvorum's client port with etcd on etcd's own APIs. h2load drives gRPC, and wrk drives
 * JSON and v2. Each load repeatedly puts or reads one key, or lists many, at the leader. The
 * systems' windows are interleaved.
 */

import { execFile, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { etcdListBody, etcdRequestBody } from '../../support/wire/etcd-messages.ts';
import { keyOf, Operation } from '../../support/wire/wire.ts';
import { askAll, type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { cpuMicros } from './proc.ts';
import { inTurn, median } from './rounds.ts';
import type { SystemName } from './wires.ts';

const run = promisify(execFile);

/** The load tool for each API. */
const TOOLS = { grpc: 'h2load', json: 'wrk', v2: 'wrk' } as const;
type Api = keyof typeof TOOLS;

/** A Kubernetes-style list: objects at a past revision, after which other keys were written. */
const LIST = 'list';
const LISTED = { operation: Operation.Put, keyCount: 2_000, firstKey: 1 } as const;
const LISTED_BYTES = 1_024;
const UNLISTED = { ...LISTED, keyCount: 50, firstKey: LISTED.firstKey + LISTED.keyCount };

/** A new store is at revision 1, and the listed keys are its first writes. */
const LISTED_REVISION = 1 + LISTED.keyCount;

/** The load for one row of the table. */
type GatewayLoad = {
  readonly label: string;
  readonly api: Api;
  readonly operation: typeof Operation.Put | typeof Operation.GetLinearizable | typeof LIST;
  readonly connectionCount: number;
  readonly inflightPerConnection: number;
};

/** The result of one window. */
export type GatewayCell = {
  readonly perSecond: number;
  /** CPU time of all nodes per request. */
  readonly serverCpuMicros: number;
  /** CPU time of the load tool per request. The tool shares the machine with the nodes. */
  readonly clientCpuMicros: number;
};

/** The number of successful requests, and the load tool's CPU time. */
type Driven = { readonly count: number; readonly usedMicros: number };

/** A row of the table. */
export type GatewayRow = {
  readonly label: string;
  readonly cells: ReadonlyMap<SystemName, readonly GatewayCell[]>;
};

const SHAPES = [
  ['100 clients', 100, 1],
  ['10 x 100 in flight', 10, 100],
] as const;

const OPERATIONS = [
  ['puts', Operation.Put],
  ['ranges', Operation.GetLinearizable],
] as const;

const GRPC_LOADS: readonly GatewayLoad[] = OPERATIONS.flatMap(([what, operation]) =>
  SHAPES.map(([who, connectionCount, inflightPerConnection]) => ({
    ...{ label: `gRPC ${what}, ${who}`, api: 'grpc' as const, operation },
    ...{ connectionCount, inflightPerConnection },
  })),
);

const LIST_LOADS: readonly GatewayLoad[] = [1, 4].map((connectionCount) => ({
  label: `lists of 2,000 objects, ${connectionCount} at a time`,
  ...{ api: 'grpc' as const, operation: LIST, connectionCount, inflightPerConnection: 1 },
}));

/** HTTP/1.1 has one request in flight per connection. */
const JSON_LOADS: readonly GatewayLoad[] = OPERATIONS.map(([what, operation]) => ({
  ...{ label: `JSON ${what}, 100 clients`, api: 'json' as const, operation },
  ...{ connectionCount: 100, inflightPerConnection: 1 },
}));

/** v2 reads are local by default, in both systems. */
const V2_LOADS: readonly GatewayLoad[] = OPERATIONS.map(([, operation]) => ({
  label: `v2 ${operation === Operation.Put ? 'sets' : 'gets'}, 100 clients`,
  ...{ api: 'v2' as const, operation, connectionCount: 100, inflightPerConnection: 1 },
}));

const WARMUP_SECONDS = 1;

/**
 * Length of the warm-up before a load's first window, in normal warm-ups. The nodes have just
 * started, and V8 needs this long to compile their hot paths. Other parts warm up by filling the
 * store.
 */
const FIRST_WARMUPS = 8;

/** Time allowed for a gateway to start serving. */
const START_MS = 60_000;

/** Pause for background work caused by the previous load. */
const SETTLE_MS = 300;

/** Starts the clusters and measures the rows of the selected parts. */
export async function measureGateways(bench: Bench): Promise<GatewayRow[]> {
  const { parts, systems } = bench.options;
  const asked = [
    ...(parts.has('lists') ? LIST_LOADS : []),
    ...(parts.has('grpc') ? GRPC_LOADS : []),
    ...(parts.has('json') ? JSON_LOADS : []),
    ...(parts.has('v2') ? V2_LOADS : []),
  ];
  const loads = asked.filter(({ api }) => isThere(TOOLS[api]));
  if (loads.length === 0) return [];
  const clusters: Cluster[] = [];
  for (const system of systems) clusters.push(await bench.startCluster(system, 'gateways'));
  for (const cluster of clusters) await Promise.all(cluster.etcdPorts.map(gatewayServes));
  for (const cluster of parts.has('lists') ? clusters : []) {
    for (const keys of [LISTED, UNLISTED]) await askAll(bench, cluster, keys, LISTED_BYTES);
  }
  const rows: GatewayRow[] = [];
  for (const load of loads) rows.push(await measureLoad(bench, clusters, load));
  for (const cluster of clusters) bench.destroyCluster(cluster);
  return rows;
}

/** Waits until a gateway responds. It starts later than its node. */
export async function gatewayServes(port: number): Promise<void> {
  for (let waitedMs = 0; waitedMs < START_MS; waitedMs += SETTLE_MS) {
    const answer = await fetch(`http://127.0.0.1:${port}/version`).catch(() => undefined);
    if (answer?.ok === true) return;
    await sleep(SETTLE_MS);
  }
  throw new Error(`no response on port ${port} after ${START_MS / 1_000} s`);
}

async function measureLoad(
  bench: Bench,
  clusters: readonly Cluster[],
  load: GatewayLoad,
): Promise<GatewayRow> {
  const windows: GatewayCell[][] = clusters.map(() => []);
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
  progress(`${load.label}: ${told.join(', ')}`);
  return { label: load.label, cells: new Map(cells) };
}

/** Runs a load without measuring it, and returns a function that runs it again. */
async function warmUp(
  bench: Bench,
  cluster: Cluster,
  load: GatewayLoad,
  warmUpSeconds: number,
): Promise<(seconds: number) => Promise<Driven>> {
  const port = cluster.etcdPorts[await cluster.settled()]!;
  const bodyPath = writeBody(cluster.layout.directory, load, bench.options.valueBytes);
  const drive = load.api === 'grpc' ? driveGrpc : driveHttp;
  await drive(port, bodyPath, load, warmUpSeconds);
  return (seconds) => drive(port, bodyPath, load, seconds);
}

async function measureWindow(
  bench: Bench,
  cluster: Cluster,
  load: GatewayLoad,
): Promise<GatewayCell> {
  const seconds = Math.max(1, Math.round(bench.options.windowMs / 1_000));
  const drive = await warmUp(bench, cluster, load, WARMUP_SECONDS);
  await sleep(SETTLE_MS);
  const before = cpuMicros(cluster.pids);
  const { count, usedMicros: clientMicros } = await drive(seconds);
  const usedMicros = cpuMicros(cluster.pids) - before;
  if (count === 0) throw new Error(`${cluster.system.name} answered nothing: ${load.label}`);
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

/** Runs h2load and counts the successful requests. */
async function driveGrpc(
  port: number,
  bodyPath: string,
  { operation, connectionCount, inflightPerConnection }: GatewayLoad,
  seconds: number,
): Promise<Driven> {
  const method = operation === Operation.Put ? 'Put' : 'Range';
  const { text, usedMicros } = await runTool('h2load', [
    ...['-c', String(connectionCount), '-m', String(inflightPerConnection), '-D', String(seconds)],
    ...['-d', bodyPath, '-H', 'content-type: application/grpc', '-H', 'te: trailers'],
    `http://127.0.0.1:${port}/etcdserverpb.KV/${method}`,
  ]);
  const count = countIn(text, / (\d+) succeeded, 0 failed, 0 errored/);
  // h2load counts a gRPC error as a success, so check the amount of data too.
  const listedBytes = operation === LIST ? count * LISTED.keyCount * LISTED_BYTES : 0;
  if (countIn(text, /\((\d+)\) data/) < listedBytes) throw new Error(`lists are short: ${text}`);
  return { count, usedMicros };
}

/** Runs wrk and counts the successful requests. */
async function driveHttp(
  port: number,
  bodyPath: string,
  { api, operation, connectionCount }: GatewayLoad,
  seconds: number,
): Promise<Driven> {
  const method = operation === Operation.Put ? 'put' : 'range';
  const path = api === 'v2' ? '/v2/keys/bench' : `/v3/kv/${method}`;
  const { text, usedMicros } = await runTool('wrk', [
    ...['-c', String(connectionCount), '-t', '1', '-d', `${seconds}s`],
    ...['--timeout', '10s', '-s', bodyPath],
    `http://127.0.0.1:${port}${path}`,
  ]);
  if (/Non-2xx|connect [1-9]|read [1-9]|write [1-9]/.test(text)) throw new Error(`wrk: ${text}`);
  return { count: countIn(text, /(\d+) requests in/), usedMicros };
}

function countIn(report: string, pattern: RegExp): number {
  const count = Number(pattern.exec(report)?.[1]);
  if (Number.isInteger(count)) return count;
  throw new Error(`unsuccessful responses: ${report}`);
}

/** Writes the request body for h2load or the script for wrk, and returns the file's path. */
function writeBody(directory: string, { api, operation }: GatewayLoad, valueBytes: number): string {
  const value = Buffer.alloc(valueBytes, 'v');
  const path = join(directory, `${api}-${operation}`);
  if (operation === LIST) {
    const body = etcdListBody(keyOf(LISTED.firstKey), keyOf(UNLISTED.firstKey), LISTED_REVISION);
    writeFileSync(path, body);
  } else if (api === 'grpc') writeFileSync(path, etcdRequestBody(operation, value));
  else if (api === 'json') writeFileSync(path, jsonScript(operation, value));
  else writeFileSync(path, operation === Operation.Put ? formScript(value) : '');
  return path;
}

function jsonScript(operation: GatewayLoad['operation'], bytes: Buffer): string {
  const key = keyOf(0).toString('base64');
  const value = bytes.toString('base64');
  const fields = operation === Operation.Put ? { key, value } : { key };
  return `wrk.method = "POST"\nwrk.body = '${JSON.stringify(fields)}'\n`;
}

function formScript(value: Buffer): string {
  return `wrk.method = "PUT"
wrk.body = "value=${value}"
wrk.headers["Content-Type"] = "application/x-www-form-urlencoded"
`;
}

function isThere(tool: string): boolean {
  const found = spawnSync(tool, ['--version']).error === undefined;
  if (!found) progress(`${tool} is not installed: what it drives is left out`);
  return found;
}
