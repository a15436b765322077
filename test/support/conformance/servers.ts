/** kvorum with its gateway, and a real etcd, for clients of etcd to talk to. */

import type { Test } from 'tap';
import { Child } from '../child.ts';
import { NodeProcess, type ProcessCluster, startCluster } from '../cluster/processes.ts';
import { freePorts } from '../free-ports.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { nextPoll } from '../wait.ts';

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
  await Promise.all(cluster.nodes.map((node) => node?.logged('gateway started')));
  await cluster.leader();
  return { cluster, clientEndpoints: ports.map((port) => `127.0.0.1:${port}`) };
}

/** Starts a real etcd, which ends with the test; returns its endpoint. */
export async function startEtcd(t: Test, flags: readonly string[] = []): Promise<string> {
  return (await startEtcdProcess(t, flags)).endpoint;
}

/** A real etcd, and its client port. */
export type EtcdProcess = {
  readonly endpoint: string;
  readonly port: number;
  readonly child: Child;
};

/** Returns etcd's flags that make a member listen on these URLs and advertise them. */
export function urlFlags(client: string, peer: string): string[] {
  return [
    ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
    ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
  ];
}

/** Returns the plaintext URL of a loopback port. */
export function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}

/** Starts a real etcd, which ends with the test at the latest. */
export async function startEtcdProcess(
  t: Test,
  flags: readonly string[] = [],
): Promise<EtcdProcess> {
  const [port = 0, peerPort = 0] = await freePorts(2);
  const [client, peer] = [urlOf(port), urlOf(peerPort)];
  const child = new Child([
    ...['etcd', '--data-dir', temporaryDirectory(t), '--logger', 'zap', '--log-level', 'error'],
    ...[...urlFlags(client, peer), '--initial-cluster', `default=${peer}`, ...flags],
  ]).endWith(t);
  const isHealthy = async () => (await fetch(`${client}/health`).catch(() => undefined))?.ok;
  await child.until(isHealthy, { pause: nextPoll });
  return { endpoint: `127.0.0.1:${port}`, port, child };
}

/** Starts `kvorum etcd` on the data directory `data` in `directory`. It ends with the test. */
export async function startAsEtcd(t: Test, directory: string, flags: readonly string[] = []) {
  const [port = 0, peerPort = 0] = await freePorts(2);
  const urls = urlFlags(urlOf(port), urlOf(peerPort));
  const args = ['etcd', '--data-dir=data', '--log-outputs=stdout', ...flags, ...urls];
  const node = new NodeProcess(args, directory).endWith(t);
  await node.logged('gateway started');
  return { endpoint: `127.0.0.1:${port}`, port, peerPort, node };
}
