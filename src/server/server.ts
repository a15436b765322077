/**
 * Starts and stops a server: a node and its front-end threads. Every server starts here.
 *
 * Start-up first checks what can fail without side effects, then finds the member's identity, which
 * may add it to a cluster, and then opens the node and its ports. This file installs no signal
 * handlers and never ends the process; foreground.ts does that.
 */

import type { Duplex } from 'node:stream';
import { type Log, NO_LOG } from '../../include/log.ts';
import type { NodeId } from '../../include/node.ts';
import type { ServerConfig } from '../../include/server.ts';
import type { Node, StopOptions } from '../node/node.ts';
import { awaitSoleVoter } from '../node/sole-voter.ts';
import type { OpenStream } from '../rpc/connections/dial.ts';
import { End, openEnd } from '../rpc/connections/memory-pair.ts';
import { createStateVersionMemory } from '../rpc/connections/state-version.ts';
import { keepEnablingAuth } from './bootstrap/enable-auth.ts';
import { announceMember, findIdentity } from './bootstrap/identity.ts';
import { checkConfig, withTlsRules } from './check-config.ts';
import {
  claimDataDir,
  createDataDir,
  isTakeover,
  markDataDir,
  prepareDataDir,
} from './etcd-import/data-dir.ts';
import type { ServerLog } from './log/log.ts';
import { type NodeStart, openNode } from './open-node.ts';
import type { StartObserver } from './start-observer.ts';
import { checkPortsFree } from './threads/busy-ports.ts';
import { createFrontends, gatewayListeners, generateSecret } from './threads/frontends.ts';
import type { ProfileThreads } from './threads/profile-threads.ts';
import { choosePort, distinctUrls, ownEndpoint } from './urls.ts';

/** What the caller provides to a server, apart from its configuration. */
export type ServerHost = StartObserver & {
  /** Called if the server cannot continue. End the process, or at least the thread. */
  readonly onFatal: (cause: unknown, log: Log) => void;
  /** Called when the member's identity is known and its log is open, before the node starts. */
  readonly onStarting?: (log: Log, reopenLog: () => void) => void;
  /** Receives the events of a server whose configuration has no log. */
  readonly log?: Log | undefined;
  /** True inside another application, whose V8 settings and options the server leaves alone. */
  readonly isEmbedded?: boolean;
  /** The secret of front-end threads that the caller runs itself. Default: a random one. */
  readonly secret?: string;
  /** Dials other members. Default: TCP. */
  readonly dial?: OpenStream;
  /** Profiles the server's threads. Without it, `kvorum debug` gets no profiles. */
  readonly profileThreads?: ProfileThreads;
};

/** A running server. */
export type Server = {
  readonly id: NodeId;
  /** Returns the node. It is a new object after the member has rejoined a restored cluster. */
  readonly node: () => Node;
  /** Closes the ports and stops the node. Resolves when the data directory is released. */
  readonly stop: (options?: StopOptions) => Promise<void>;
};

/** One run of the node and its front-end threads. */
type Run = {
  readonly node: Node;
  /** Resolves with the new cluster id if peers report that the cluster was restored. */
  readonly restored: Promise<bigint>;
  readonly stop: (options?: StopOptions) => Promise<void>;
};

/**
 * Starts a server. Resolves when all its ports are open.
 *
 * @throws ServerError, NodeFault, StoreError, KvorumError (as rejection); nothing is left running
 */
export async function startServer(given: ServerConfig, host: ServerHost): Promise<Server> {
  const { jwt, rootLogin, warnings } = await checkConfig(given);
  if (!given.gateway.isOptional) await checkPortsFree(gatewayListeners(given));
  // The node opens these ports only after etcd's files have been moved aside.
  if (given.listenPeerUrls !== 'advertised' && isTakeover(given)) {
    await checkPortsFree(distinctUrls(given.listenPeerUrls));
  }
  const located = await prepareDataDir(withTlsRules(given), host);
  const prepared = await withCertificates(located, given.dataDir);
  const identity = await findOrRestoreIdentity(prepared, host);
  const config = await withPeerPort(prepared);
  // A log file may be inside the data directory.
  createDataDir(config.dataDir);
  const ownLog = await openLog(config, identity.id);
  const log = ownLog?.log ?? host.log ?? NO_LOG;
  for (const warning of warnings) log.warn(warning);
  host.onStarting?.(log, () => ownLog?.reopen());
  claimDataDir(given, config.dataDir, log);
  const start: NodeStart = {
    config,
    identity,
    log,
    logTail: ownLog?.log.memory,
    jwt,
    rootLogin,
    secret: host.secret ?? generateSecret(),
    dial: host.dial,
    profileThreads: host.profileThreads,
    onFatal: (cause) => host.onFatal(cause, log),
  };
  const serve = async (first: NodeStart): Promise<Server> => {
    const run = await startRun(first, host);
    markDataDir(given, config.dataDir, log);
    return supervise(first, host, run);
  };
  if (config.bootstrap.kind !== 'replica') return serve(start);
  return (await import('./start-replica.ts')).startReplica(start, config.bootstrap, serve);
}

async function findOrRestoreIdentity(config: ServerConfig, host: ServerHost) {
  const identity = await findIdentity(config, host);
  if (config.backup?.restoresAtFirstStart !== true) return identity;
  const { restoreAtFirstStart } = await import('./backup/first-start.ts');
  return restoreAtFirstStart(config, config.backup, identity, host);
}

async function withCertificates(config: ServerConfig, root: string): Promise<ServerConfig> {
  if (config.selfSigned === undefined) return config;
  const { withSelfSigned } = await import('./self-signed.ts');
  return { ...config, tls: await withSelfSigned(config, config.selfSigned, root) };
}

async function withPeerPort(config: ServerConfig): Promise<ServerConfig> {
  if (config.listenPeerUrls === 'advertised') return config;
  return { ...config, listenPeerUrls: await Promise.all(config.listenPeerUrls.map(choosePort)) };
}

async function openLog({ log }: ServerConfig, id: NodeId): Promise<ServerLog | undefined> {
  return log && (await import('./log/log.ts')).openServerLog(id, log);
}

/** Keeps a server running until it is stopped, and restarts it into a restored cluster. */
function supervise(first: NodeStart, host: ServerHost, firstRun: Run): Server {
  let run = firstRun;
  let isStopping = false;
  let requestStop: (request: { readonly options: StopOptions | undefined }) => void = () => {};
  const stopRequested = new Promise<Parameters<typeof requestStop>[0]>((resolve) => {
    requestStop = resolve;
  });
  const runUntilStopped = async (): Promise<void> => {
    for (let start = first; ;) {
      const outcome = await Promise.race([stopRequested, run.restored]);
      if (typeof outcome !== 'bigint') return run.stop(outcome.options);
      await run.stop();
      start = await intoRestoredCluster(start, outcome);
      run = await startRun(start, host);
    }
  };
  const ended = runUntilStopped();
  ended.catch((cause: unknown) => {
    // After a stop request, the caller receives the failure from `stop`.
    if (!isStopping) first.onFatal(cause);
  });
  return {
    id: first.identity.id,
    node: () => run.node,
    stop: (options) => {
      isStopping = true;
      requestStop({ options });
      return ended;
    },
  };
}

/** Prepares a member that has nothing to lose for a start with the id of its peers' cluster. */
async function intoRestoredCluster(start: NodeStart, clusterId: bigint): Promise<NodeStart> {
  const { config, identity, log } = start;
  log.warn('rejoining a restored cluster', { clusterId: clusterId.toString(16) });
  const { adoptRestoredCluster } = await import('../node/start/restore.ts');
  await adoptRestoredCluster(config.dataDir, identity.id, identity.cluster.clusterId, clusterId);
  const cluster = { ...identity.cluster, clusterId };
  return {
    ...start,
    identity: { ...identity, cluster },
  };
}

/** Starts a node and its front-end threads in parallel. Their ports open after the node's. */
async function startRun(start: NodeStart, host: ServerHost): Promise<Run> {
  const { config, identity, log, secret } = start;
  let node: Node | undefined;
  let onRestored: (clusterId: bigint) => void = () => {};
  const restored = new Promise<bigint>((resolve) => {
    onRestored = resolve;
  });
  const stateVersionMemory = createStateVersionMemory();
  const frontends = await createFrontends(config, {
    id: identity.id,
    clusterId: identity.cluster.clusterId,
    secret,
    stateVersion: stateVersionMemory,
    log,
    isEmbedded: host.isEmbedded ?? false,
    connect: ({ memory, client }) => node?.adoptLocal(openEnd(memory, End.Second), client),
  });
  try {
    node = await openNode(
      start,
      config.followsRestore
        ? { stateVersion: stateVersionMemory, onRestored }
        : { stateVersion: stateVersionMemory },
    );
    await awaitSoleVoter(node.member, node.member.cluster.standing);
    await frontends.open();
  } catch (cause) {
    await frontends.stop();
    await node?.stop();
    throw cause;
  }
  const running = node;
  const stopping = new AbortController();
  const openOwn = (): Duplex => running.openStream();
  const own = { endpoint: ownEndpoint(config), tls: config.tls, secret, openOwn };
  const member = { id: identity.id, node: own, log, stopped: stopping.signal };
  announceMember(config, member, host);
  if (start.rootLogin !== undefined) void keepEnablingAuth(start.rootLogin, member);
  return {
    node: running,
    restored,
    stop: async (options) => {
      stopping.abort();
      running.member.cluster.priority.announceStop();
      await frontends.stop();
      await running.stop(options);
    },
  };
}
