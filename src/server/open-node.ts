/** Starts the node of a server, with its audit log, its JWT keys and its persisted events. */

import type { Log } from '../../include/log.ts';
import { type AuditSettings, LOG_RETENTION } from '../../include/node.ts';
import { RELEASE } from '../../include/release.ts';
import type { JwtConfig, ServerConfig } from '../../include/server.ts';
import { type Clock, createSystemClock } from '../base/clock.ts';
import type { AuditTrail } from '../node/audit/connection-audit.ts';
import type { Jwt } from '../node/identity/jwt.ts';
import type { LogTail } from '../node/member/log-tail.ts';
import type { Node, NodeOptions } from '../node/node.ts';
import type { OpenStream } from '../rpc/connections/dial.ts';
import type { RootLogin } from './bootstrap/enable-auth.ts';
import type { MemberIdentity } from './bootstrap/join.ts';
import { checkBootstrapList, outdatedListFamily } from './bootstrap/outdated-list.ts';
import { reportOn } from './debug-report.ts';
import { dataDirAround } from './etcd-import/layout.ts';
import { KeptEvents } from './log/kept-events.ts';
import type { ProfileThreads } from './threads/profile-threads.ts';
import { formatUrls, memberAddress, peerListeners } from './urls.ts';

/** What a server has gathered before it starts its node. */
export type NodeStart = {
  readonly config: ServerConfig;
  readonly identity: MemberIdentity;
  readonly log: Log;
  /** The recent events of `log`. If given, they are persisted in the data directory. */
  readonly logTail: LogTail | undefined;
  readonly jwt: Jwt | undefined;
  /** If set, the server enables authentication. */
  readonly rootLogin: RootLogin | undefined;
  /** The secret with which the node's front-end threads authenticate. */
  readonly secret: string;
  readonly dial: OpenStream | undefined;
  readonly profileThreads?: ProfileThreads | undefined;
  readonly onFatal: (cause: unknown) => void;
};

/** Reads and checks the JWT keys. Returns undefined for simple tokens. @throws NodeFault */
export async function openJwt(config: JwtConfig | undefined): Promise<Jwt | undefined> {
  if (config === undefined) return undefined;
  const { Jwt, readKeyFile } = await import('../node/identity/jwt.ts');
  const { signMethod, publicKeyFile, privateKeyFile, ttlMs } = config;
  return new Jwt({
    signMethod,
    publicKey: publicKeyFile === undefined ? undefined : readKeyFile('pub-key', publicKeyFile),
    privateKey: privateKeyFile === undefined ? undefined : readKeyFile('priv-key', privateKeyFile),
    ttlMs,
  });
}

/** Starts a node on this thread. @throws NodeFault, StoreError, KvorumError (as rejection) */
export async function openNode(
  start: NodeStart,
  run: Pick<NodeOptions, 'stateVersion' | 'onRestored'>,
): Promise<Node> {
  // Imported here so that they load in parallel with the gateway thread's modules.
  const { startNode } = await import('../node/node.ts');
  const { createSystemDisk } = await import('../node/disk/disk.ts');
  const { config, log, logTail, jwt, dial } = start;
  const clock = createSystemClock();
  const audit = config.audit && (await openAudit(config.audit, clock, log));
  const gate = { tokenTtlMs: config.auth.tokenTtlMs, jwt, audit };
  const disk = createSystemDisk(config.skipsFsync !== true);
  const kept = logTail && (await KeptEvents.open(config.dataDir, logTail, clock));
  const backups =
    config.backup &&
    new (await import('./backup/backups.ts')).Backups(config.backup, config.dataDir, log);
  let started: Node | undefined;
  const collectMetrics = () => [
    outdatedListFamily(
      started && checkBootstrapList(config.bootstrap, started.member.raft.configuration),
    ),
    ...(backups?.families() ?? []),
  ];
  const options: NodeOptions = {
    ...nodeOptions(start),
    ...(await recoveryOptions(start)),
    ...run,
    clock,
    gate,
    collectMetrics,
  };
  const machine = dial === undefined ? { disk } : { disk, openStream: dial };
  const node = await startNode(options, machine).catch(async (cause: unknown) => {
    const { setAsideUnusableStore } = await import('../node/unusable-store.ts');
    if (!(await setAsideUnusableStore(options, cause, dial))) throw cause;
    return startNode(options, machine);
  });
  started = node;
  kept?.begin();
  backups?.start(node);
  return {
    ...node,
    get member() {
      return node.member;
    },
    stop: (options) => {
      const stopped = node.stop(options);
      // Write the events while this node still owns the data directory.
      kept?.close();
      return stopped.finally(() => backups?.stop());
    },
  };
}

function nodeOptions(start: NodeStart): Omit<NodeOptions, 'clock'> {
  const { config, identity } = start;
  const listeners = peerListeners(config);
  const listens = listeners !== undefined || config.listenPeerUrls === 'advertised';
  const path = dataDirAround(config.dataDir);
  const hasOnlyRegularFiles = config.etcdImport?.hasOnlyRegularFiles === true;
  return {
    id: identity.id,
    cluster: identity.cluster,
    hasRunBefore: identity.hasRunBefore ?? false,
    dataDir: config.dataDir,
    walDir: config.walDir,
    volume: path === undefined ? undefined : { path, hasOnlyRegularFiles },
    place: memberAddress(config.advertisePeerUrls[0]),
    bindAddress: config.bindAddress && memberAddress(config.bindAddress),
    listeners,
    listens,
    forcesNewCluster: config.forceNewCluster !== undefined,
    bumpRevision: config.forceNewCluster?.bumpRevision ?? 0,
    acceptsDataLoss: config.forceNewCluster?.acceptsDataLoss ?? false,
    forcedPlace: forcedPlaceOf(start),
    // Without a port, no peer could dial it.
    isStandalone: !listens,
    createsRoot: start.rootLogin !== undefined,
    foundingWaitMs: config.foundingWaitMs,
    heartbeatMs: config.heartbeatMs,
    electionMs: config.electionMs,
    reads: config.reads,
    logKept: {
      ...LOG_RETENTION,
      entriesMax: config.logEntriesKept,
      // A new leader uploads from memory what the last one had not.
      ...(config.backup && { tailEntriesMax: undefined }),
    },
    watchProgressMs: config.watchProgressMs,
    slowRequestMs: config.slowRequestMs,
    checksReconfiguration: config.gateway.checksReconfiguration,
    maintenance: config.maintenance,
    limits: config.limits,
    connectionsMax: config.connectionsMax,
    tls: config.tls,
    secret: start.secret,
    version: RELEASE,
    log: start.log,
    reportOnServer: (request) => reportOn(config, start.profileThreads, request),
    onFatal: start.onFatal,
  };
}

/** Returns the options by which a member's backups decide whether it may found a cluster. */
async function recoveryOptions({ config, identity }: NodeStart): Promise<Partial<NodeOptions>> {
  if (config.backup === undefined) return {};
  const { findFoundingObstacle } = await import('./bootstrap/founding.ts');
  return {
    findFoundingObstacle: () => findFoundingObstacle(config.backup, identity.cluster.clusterId),
  };
}

/** A cluster's own nodes.conf has only the first addresses, so it moves no member. */
function forcedPlaceOf({ config, identity }: NodeStart): NodeOptions['forcedPlace'] {
  const { bootstrap, advertisePeerUrls, advertiseClientUrls } = config;
  const listedId = bootstrap.kind === 'listed' ? bootstrap.cluster.clusterId : undefined;
  if (!config.forceNewCluster?.isAddressGiven || listedId === identity.cluster.clusterId) return;
  const urls = config.listenPeerUrls !== 'advertised' && {
    peerUrls: formatUrls(advertisePeerUrls),
    clientUrls: formatUrls(advertiseClientUrls),
  };
  const clientPort = advertiseClientUrls.find(({ port }) => port > 0)?.port;
  return { ...memberAddress(advertisePeerUrls[0]), clientPort, ...urls, listedId };
}

async function openAudit(settings: AuditSettings, clock: Clock, log: Log): Promise<AuditTrail> {
  const { openAuditFile } = await import('../node/audit/audit-file.ts');
  return openAuditFile(settings, clock, log);
}
