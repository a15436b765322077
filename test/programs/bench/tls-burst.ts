/**
 * Measures how a burst of mTLS handshakes affects a connected client, as when a fleet reconnects.
 * The client sends a put every PAUSE_MS to a single node, while another process opens BURST_CLIENTS
 * connections at once and then closes them. Each round starts a fresh node of each system.
 */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type ClientHttp2Session, connect } from 'node:http2';
import { type Bench, progress, sleep } from './bench.ts';
import type { Certificates } from './certificates.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, short, whole } from './columns.ts';
import { createEtcd } from './etcd.ts';
import { command } from './kvorum.ts';
import type { Options } from './options.ts';
import { cpuMicros } from './proc.ts';
import { inTurn } from './rounds.ts';
import type { System } from './system.ts';
import type { BurstJob, BurstResult } from './tls-burst-clients.ts';
import type { SystemName } from './wires.ts';

const BURST_CLIENTS = 600;
const PAUSE_MS = 10;
const WARMUP_PUTS = 200;

/** A gRPC message that puts `a=b`. */
const PUT = Buffer.from('00000000060a0161120162', 'hex');

/** The result of one round. */
type Burst = BurstResult & {
  readonly slowestPutMs: number;
  readonly serverCpuMicros: number;
};

/** Returns a system that requires client certificates. kvorum runs with etcd's flags. */
export function createMutualTls(
  name: SystemName,
  options: Options,
  certificates: Certificates,
): System {
  const installed = options.etcds.find((each) => each.name === name);
  const etcd = createEtcd(installed ?? { name, file: '' }, certificates);
  const binary = name === 'baseline' ? options.baseline : options.binary;
  return {
    ...etcd,
    command: (layout, slot) => {
      const plain = etcd.command(layout, slot);
      const args = [...plain.args, '--client-cert-auth', '--trusted-ca-file', certificates.caFile];
      return installed ? { ...plain, args } : command({ binary }, ['etcd', ...args], []);
    },
    // A single node that accepts a write is the leader.
    state: async (port) => {
      const session = openSession(port, certificates);
      await put(session).finally(() => session.destroy());
      return { isLeader: true, hasLeader: true, appliedIndex: 0, isVoter: true };
    },
  };
}

/** Measures the systems in interleaved rounds, and returns a table of the medians. */
export async function measureTlsBurst(bench: Bench): Promise<string> {
  const { systems, windowCount } = bench.options;
  const results = new Map(systems.map((name): [SystemName, Burst[]] => [name, []]));
  for (let round = 0; round < windowCount; round += 1) {
    for (const [name, bursts] of inTurn(results, round)) {
      const cluster = await bench.startCluster(name, 'mtls');
      const burst = await measureRound(cluster, await bench.certificates());
      bench.destroyCluster(cluster);
      progress(`${name}: the slowest put took ${Math.round(burst.slowestPutMs)} ms`);
      bursts.push(burst);
    }
  }
  const row = (label: string, value: (burst: Burst) => number, text = short): string[] =>
    pair(label, results, (bursts) => bursts.map(value), text);
  return align([
    headsOf(results),
    row(`${BURST_CLIENTS} mTLS clients connect, s`, (burst) => burst.connectedMs / 1_000),
    row('  connections failed', (burst) => burst.failedCount, whole),
    row('  slowest put meanwhile, ms', (burst) => burst.slowestPutMs),
    row('  server us/connection', (burst) => burst.serverCpuMicros / BURST_CLIENTS),
  ]);
}

async function measureRound(cluster: Cluster, certificates: Certificates): Promise<Burst> {
  const port = cluster.ports[0]!;
  const session = openSession(port, certificates);
  for (let count = 0; count < WARMUP_PUTS; count += 1) await put(session);
  const cpuBefore = cpuMicros(cluster.pids);
  const clients = fork(new URL('./tls-burst-clients.ts', import.meta.url));
  let result: BurstResult | undefined;
  clients.once('message', (message) => {
    result = message as BurstResult;
  });
  clients.send({ port, certificates, count: BURST_CLIENTS } satisfies BurstJob);
  let slowestPutMs = 0;
  // The last put follows the exit of the clients, so it also waits for their connections to close.
  for (let isLast = false; !isLast; await sleep(PAUSE_MS)) {
    isLast = clients.exitCode !== null || clients.signalCode !== null;
    const beganMs = performance.now();
    await put(session);
    slowestPutMs = Math.max(slowestPutMs, performance.now() - beganMs);
  }
  session.destroy();
  if (result === undefined) throw new Error('the process of the new clients died');
  return { ...result, slowestPutMs, serverCpuMicros: cpuMicros(cluster.pids) - cpuBefore };
}

function openSession(port: number, files: Certificates): ClientHttp2Session {
  const session = connect(`https://127.0.0.1:${port}`, {
    ca: readFileSync(files.caFile),
    cert: readFileSync(files.certFile),
    key: readFileSync(files.keyFile),
  });
  // The request reports the error.
  return session.on('error', () => undefined);
}

async function put(session: ClientHttp2Session): Promise<void> {
  const request = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.KV/Put',
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  let status: unknown;
  request.once('trailers', (trailers) => {
    status = trailers['grpc-status'];
  });
  await once(request.resume().end(PUT), 'close');
  if (status !== '0') throw new Error('a put failed');
}
