/** kvorum with its gateway, and a real etcd, for clients of etcd to talk to. */

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { NodeProcess, type ProcessCluster, startCluster } from '../cluster/processes.ts';
import { freePorts } from '../free-ports.ts';

/** A kvorum cluster and its client ports. */
export type GatewayCluster = {
  readonly cluster: ProcessCluster;
  /** `127.0.0.1:port` each. */
  readonly clientEndpoints: readonly string[];
};

/** Starts kvorum nodes with gateways; they end with the test. */
export async function startGateways(
  t: Test,
  size = 1,
  flags: readonly string[] = [],
): Promise<GatewayCluster> {
  const ports = await freePorts(size);
  const attributes = Object.fromEntries(ports.map((port, id) => [id, `client=${port}`]));
  const cluster = await startCluster(t, { size, attributes, flags });
  await Promise.all(
    cluster.nodes.map((node) => node?.waitFor((line) => line.event === 'gateway started')),
  );
  await cluster.leader();
  return { cluster, clientEndpoints: ports.map((port) => `127.0.0.1:${port}`) };
}

/** Starts a real etcd, which ends with the test; returns its endpoint. */
export async function startEtcd(t: Test, flags: readonly string[] = []): Promise<string> {
  return (await startEtcdProcess(t, flags)).endpoint;
}

/** A real etcd process that a test can stop early. */
export type EtcdProcess = {
  readonly endpoint: string;
  readonly kill: (signal: NodeJS.Signals) => Promise<void>;
};

/** Starts a real etcd, which ends with the test at the latest. */
export async function startEtcdProcess(
  t: Test,
  flags: readonly string[] = [],
): Promise<EtcdProcess> {
  const directory = await mkdtemp(join(tmpdir(), 'kvorum-etcd-'));
  const [port = 0, peerPort = 0] = await freePorts(2);
  const client = `http://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  const child: ChildProcess = spawn(
    'etcd',
    [
      ...['--data-dir', directory, '--logger', 'zap', '--log-level', 'error'],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
      ...['--initial-cluster', `default=${peer}`, ...flags],
    ],
    { stdio: 'ignore' },
  );
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const kill = async (signal: NodeJS.Signals): Promise<void> => {
    child.kill(signal);
    await ended;
  };
  t.teardown(async () => {
    await kill('SIGKILL');
    await rm(directory, { recursive: true, force: true });
  });
  for (;;) {
    const health = await fetch(`${client}/health`).catch(() => undefined);
    if (health?.ok === true) return { endpoint: `127.0.0.1:${port}`, kill };
    if (child.exitCode !== null) throw new Error('etcd ended');
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Starts `kvorum etcd` on the data directory `data` in `directory`. It ends with the test. */
export async function takeOver(
  t: Test,
  directory: string,
  flags: readonly string[] = [],
): Promise<{ readonly endpoint: string; readonly node: NodeProcess }> {
  const [client = '', peer = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const args = [
    ...['etcd', '--data-dir=data', '--log-outputs=stdout', ...flags],
    ...[`--listen-peer-urls=http://${peer}`, `--initial-advertise-peer-urls=http://${peer}`],
    ...[`--listen-client-urls=http://${client}`, `--advertise-client-urls=http://${client}`],
  ];
  const node = new NodeProcess(0, peer, args, directory);
  t.teardown(async () => {
    node.kill('SIGKILL');
    await node.ended;
  });
  await node.waitFor(({ event }) => event === 'gateway started');
  return { endpoint: client, node };
}
