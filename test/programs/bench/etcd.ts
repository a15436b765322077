/** Runs real etcd nodes, mostly with default settings, and polls them through the JSON gateway. */

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Certificates } from './certificates.ts';
import {
  COUNT_TIMEOUT_MS,
  type Command,
  compaction,
  dataPath,
  type Layout,
  type NodeState,
  STATE_TIMEOUT_MS,
  type System,
} from './system.ts';
import type { SystemName } from './wires.ts';

/** Far more than a run writes, so that the space quota (2 GiB by default) has no effect. */
export const QUOTA_BYTES = 8 * 1024 * 1024 * 1024;

/** Releases without the v2 API ignore this variable, but would reject the flag. */
export const ENABLE_V2: NodeJS.ProcessEnv = { ETCD_ENABLE_V2: 'true' };

/** The etcd on PATH. */
export const INSTALLED: Installation = { name: 'etcd', file: 'etcd' };

/** An etcd release: its column name and its executable. */
export type Installation = { readonly name: SystemName; readonly file: string };

/**
 * Returns the releases of the given executables, newest first. A missing etcd on PATH is skipped.
 *
 * @throws Error if any other file is not an etcd executable
 */
export function findEtcds(files: readonly string[]): Installation[] {
  const found = files.flatMap((file): Installation[] => {
    const { stdout } = spawnSync(file, ['--version'], { encoding: 'utf8' });
    const version = /etcd Version: (\S+)/.exec(stdout ?? '')?.[1];
    if (version !== undefined) return [{ name: `etcd ${version}`, file }];
    if (file === INSTALLED.file) return [];
    throw new Error(`${file} is not an etcd binary`);
  });
  return found.sort((a, b) => b.name.localeCompare(a.name, 'en', { numeric: true }));
}

/** Returns the benchmark's adapter for an etcd release. */
export function createEtcd({ name, file }: Installation): System {
  return {
    name,
    prepare: () => undefined,
    etcdPorts: ({ clientPorts }) => clientPorts,

    command: (layout, slot) => {
      const args = etcdFlags(layout, slot, 'new', QUOTA_BYTES);
      return { file, args, env: ENABLE_V2 };
    },

    compact: (layout, slot, revision) => etcdctl(file, layout, slot, compaction(revision)),

    state: (port) => stateOf(port),

    countKeys: async (port) => {
      const everything = Buffer.from([0]).toString('base64');
      const request = { key: everything, range_end: everything, count_only: true };
      const answer = await post(port, '/v3/kv/range', request, COUNT_TIMEOUT_MS);
      return Number(answer.count ?? 0);
    },
  };
}

/** Requests a node's state from its JSON gateway. */
export async function stateOf(port: number, certificates?: Certificates): Promise<NodeState> {
  const status = await post(port, '/v3/maintenance/status', {}, STATE_TIMEOUT_MS, certificates);
  const header = status.header as { member_id: string };
  return {
    isLeader: status.leader === header.member_id,
    hasLeader: status.leader !== undefined && status.leader !== '0',
    appliedIndex: Number(status.raftAppliedIndex ?? 0),
  };
}

/** Returns the URL of a port on loopback. */
export function urlOf(port: number | undefined): string {
  return `http://127.0.0.1:${port}`;
}

/**
 * Returns the flags of a node whose initial cluster has all the layout's peer ports.
 *
 * @param listenPort where the node listens for peers, if a proxy has its peer port
 */
export function etcdFlags(
  layout: Layout,
  slot: number,
  state: 'new' | 'existing',
  quotaBytes: number,
  listenPort = layout.peerPorts[slot],
): string[] {
  const [peer, client] = [urlOf(layout.peerPorts[slot]), urlOf(layout.clientPorts[slot])];
  const members = layout.peerPorts.map((port, at) => `n${at}=${urlOf(port)}`).join(',');
  return [
    ...['--name', `n${slot}`, '--data-dir', dataPath(layout, slot)],
    ...['--listen-peer-urls', urlOf(listenPort), '--initial-advertise-peer-urls', peer],
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--initial-cluster', members, '--initial-cluster-state', state],
    ...['--quota-backend-bytes', String(quotaBytes)],
    ...['--logger', 'zap', '--log-outputs', 'stderr'],
  ];
}

/**
 * Returns the tool next to an etcd executable, or else the one on PATH. etcd 3.4 has no etcdutl,
 * and its etcdctl does that work.
 */
export function toolOf(file: string, tool: 'etcdctl' | 'etcdutl'): string {
  const beside = join(dirname(file), tool);
  if (existsSync(beside)) return beside;
  return spawnSync(tool, ['version']).error === undefined ? tool : 'etcdctl';
}

/**
 * Returns a command for the etcdctl of an etcd executable.
 *
 * @param slot the node to connect to
 */
export function etcdctl(
  file: string,
  layout: Layout,
  slot: number,
  words: readonly string[],
): Command {
  const endpoint = `127.0.0.1:${layout.clientPorts[slot]}`;
  const args = ['--endpoints', endpoint, ...words];
  return { file: toolOf(file, 'etcdctl'), args, env: { ETCDCTL_API: '3' } };
}

/** Calls a node's JSON gateway, with mTLS if there are certificates. */
export async function post(
  port: number,
  path: string,
  body: object,
  timeoutMs = STATE_TIMEOUT_MS,
  certificates?: Certificates,
): Promise<Record<string, unknown>> {
  const options = {
    ...{ host: '127.0.0.1', port, path, method: 'POST' },
    ...(certificates && {
      ca: readFileSync(certificates.caFile),
      cert: readFileSync(certificates.certFile),
      key: readFileSync(certificates.keyFile),
    }),
    signal: AbortSignal.timeout(timeoutMs),
  };
  return await new Promise((resolve, reject) => {
    const request = (certificates ? httpsRequest : httpRequest)(options);
    request.on('error', reject);
    request.on('response', (response) => {
      text(response).then((answer) => {
        if (response.statusCode === 200) resolve(JSON.parse(answer));
        else reject(new Error(`${path}: ${response.statusCode} ${answer}`));
      }, reject);
    });
    request.end(JSON.stringify(body));
  });
}
