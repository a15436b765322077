/** Creates the front-end threads that a server's configuration asks for: the gateway and DNS. */

import { randomBytes } from 'node:crypto';
import type { AccessRules } from '../../../include/gateway.ts';
import type { Log } from '../../../include/log.ts';
import { WORKER_LIMITS } from '../../../include/memory.ts';
import type { NodeId } from '../../../include/node.ts';
import type { ServerAddresses, ServerConfig, ServerUrl } from '../../../include/server.ts';
import { formatLocation } from '../../backup/target/location.ts';
import { startThread } from '../../base/thread.ts';
import type { Advertised } from '../../gateway/calls/node-client.ts';
import type { ListenAddress } from '../../gateway/connections/listen.ts';
import type { StateVersionMemory } from '../../rpc/connections/state-version.ts';
import { distinctUrls, formatUrls, ownEndpoint } from '../urls.ts';
import type { ConnectToNode, FrontendThread } from './frontend-supervisor.ts';
import type { FrontendData, StartWorker } from './messages.ts';

const ENTRY_POINTS = {
  dns: new URL('./dns-thread.ts', import.meta.url),
  gateway: new URL('./gateway-thread.ts', import.meta.url),
} as const;

/** The node that front-end threads serve. */
export type FrontendNode = {
  readonly id: NodeId;
  readonly clusterId: bigint;
  readonly secret: string;
  readonly log: Log;
  readonly connect: ConnectToNode;
  /** The node's state version counter. Without it, the gateway caches no responses. */
  readonly stateVersion?: StateVersionMemory;
  readonly isEmbedded: boolean;
  /** Whether the web UI can inject faults into the cluster. */
  readonly canBreak?: boolean;
};

/** Generates the random secret with which front-end threads authenticate to their node. */
export function generateSecret(): string {
  return randomBytes(24).toString('base64url');
}

/** Returns all addresses that a server's gateway listens on. Without any, there is no gateway. */
export function gatewayListeners(addresses: ServerAddresses): ListenAddress[] {
  const metrics = addresses.listenMetricsUrls.map((url) => ({ ...url, isForMetrics: true }));
  return [...mergeSchemes(distinctUrls(addresses.listenClientUrls)), ...distinctUrls(metrics)];
}

/** As in etcd, an address that is listed with both schemes serves TLS and plaintext on one port. */
function mergeSchemes(urls: readonly ServerUrl[]): ListenAddress[] {
  return urls.flatMap((url) => {
    const isTwin = (other: ServerUrl): boolean =>
      other !== url && other.host === url.host && other.port === url.port && url.port !== 0;
    if (!urls.some(isTwin)) return url;
    return url.isSecure === true ? { ...url, acceptsPlain: true } : [];
  });
}

/** Starts the threads, which load their modules while the node starts. Returns one handle. */
export async function createFrontends(
  config: ServerConfig,
  node: FrontendNode,
): Promise<FrontendThread> {
  const created = await Promise.all([createGateway(config, node), createDns(config, node)]);
  const threads = created.filter((thread) => thread !== undefined);
  return {
    open: async () => {
      for (const thread of threads) await thread.open();
    },
    stop: async () => {
      await Promise.all(threads.map((thread) => thread.stop()));
    },
  };
}

async function createGateway(
  config: ServerConfig,
  node: FrontendNode,
): Promise<FrontendThread | undefined> {
  const listens = gatewayListeners(config);
  if (listens.length === 0) return undefined;
  const { startGatewayThreads } = await import('./gateway-threads.ts');
  const { isOptional, ...gateway } = config.gateway;
  const data = {
    ...frontendData(config, node),
    ...gateway,
    kind: 'gateway',
    listens,
    access: accessRulesOf(config),
    advertised: advertisedBy(config),
    backupFlags: backupFlagsOf(config),
    stateVersion: node.stateVersion,
    electionMs: config.electionMs,
    bcryptCost: config.auth.bcryptCost,
    forwardsOrigins: config.audit !== undefined,
    canBreak: node.canBreak ?? false,
  } as const;
  const thread = await startGatewayThreads(startWorker, data, node.log, node.connect);
  if (!isOptional) return thread;
  return tolerateOpenFailure(thread, (reason) =>
    node.log.warn('client port not served', { reason }),
  );
}

/** A browser is also served under the names that the member advertises. */
function accessRulesOf(config: ServerConfig): AccessRules {
  const { access } = config.gateway;
  const urls = [...config.advertiseClientUrls, ...config.advertisePeerUrls];
  return { ...access, hosts: [...access.hosts, ...urls.map(({ host }) => host)] };
}

/** Returns what the member publishes on every start, if it does. */
function advertisedBy(config: ServerConfig): Advertised | undefined {
  if (config.publishes !== 'always' || config.name === undefined) return undefined;
  return { name: config.name, clientUrls: formatUrls(config.advertiseClientUrls) };
}

/** Includes the recipients, because a member without them would write plaintext backups. */
function backupFlagsOf({ backup }: ServerConfig): string[] {
  if (backup === undefined) return [];
  const flags = ['--backup-target', formatLocation(backup.location)];
  if (backup.recipients.length > 0) flags.push('--backup-recipients', backup.recipients.join());
  return flags;
}

async function createDns(
  config: ServerConfig,
  node: FrontendNode,
): Promise<FrontendThread | undefined> {
  if (config.dns === undefined) return undefined;
  const { ThreadSupervisor } = await import('./frontend-supervisor.ts');
  const { listen: place, zones, staleMs, isOptional } = config.dns;
  const data = { ...frontendData(config, node), kind: 'dns', place, zones, staleMs } as const;
  const thread = new ThreadSupervisor(startWorker, data, node.log, node.connect);
  return isOptional
    ? tolerateOpenFailure(thread, (reason) => node.log.info('no DNS', { reason }))
    : thread;
}

function frontendData(
  config: ServerConfig,
  { id, clusterId, secret, isEmbedded }: FrontendNode,
): FrontendData {
  const { tls, limits } = config;
  return { id, clusterId, secret, isEmbedded, endpoint: ownEndpoint(config), tls, limits };
}

/** Wraps a thread so that a failure to open its port is reported and not thrown. */
function tolerateOpenFailure(
  thread: FrontendThread,
  report: (reason: string) => void,
): FrontendThread {
  return {
    open: () => thread.open().catch((cause: Error) => report(cause.message)),
    stop: () => thread.stop(),
  };
}

/**
 * Starts a front-end worker. An embedded node's workers do not inherit the application's Node.js
 * options, because some, such as `--input-type`, are invalid for a worker.
 */
const startWorker: StartWorker = (data) =>
  startThread(ENTRY_POINTS[data.kind], {
    workerData: data,
    resourceLimits: WORKER_LIMITS,
    ...(data.isEmbedded === true ? { execArgv: [] } : {}),
  });
