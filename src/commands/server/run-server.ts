/**
 * Runs one node in the foreground. SIGTERM and SIGINT shut it down gracefully, SIGHUP reopens its
 * log file, and a fatal error ends the process.
 *
 * Exit codes: 0 after a graceful shutdown; 1 if the node could not start or cannot continue; 7 if
 * it was removed from its cluster, in which case a restart would not help.
 */

import { randomBytes } from 'node:crypto';
import type { Duplex } from 'node:stream';
import type { Log } from '../../../include/log.ts';
import {
  type AuditSettings,
  FaultKind,
  type NodeConfig,
  NodeFault,
  type NodeId,
} from '../../../include/node.ts';
import { RELEASE } from '../../../include/release.ts';
import { type Clock, createSystemClock } from '../../base/clock.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import type { AuditTrail } from '../../node/audit/connection-audit.ts';
import type { LevelledLog } from '../../node/member/levelled-log.ts';
import type { MemberAddress, Node, NodeMachine, NodeOptions } from '../../node/node.ts';
import { nodeOf } from '../../node/peers/nodes-conf.ts';
import { End, openEnd } from '../../rpc/connections/memory-pair.ts';
import { createStateVersionMemory } from '../../rpc/connections/state-version.ts';
import { unixAddress } from '../../rpc/connections/unix-path.ts';
import type {
  CommandContext,
  DnsWorkerData,
  FrontendWorkerData,
  StartWorker,
} from '../line/context.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { isTtyStream, logStyleOf } from '../terminal/terminal.ts';
import { checkPortsFree } from '../../server/threads/busy-ports.ts';
import { singleNode } from './conf-file.ts';
import { discoverCluster } from './discovery.ts';
import type { DnsSettings } from './dns-flags.ts';
import {
  type FlagReader,
  flagReader,
  readBooleanFlag,
  readDataDir,
  readNodeId,
  readPort,
  readServerSettings,
  type ServerSettings,
} from './flags.ts';
import { readForceFlags } from './force-flags.ts';
import type { ConnectToNode, FrontendThread, GatewaySettings } from '../../server/threads/frontend-supervisor.ts';
import { Ballast, tuneHeap } from '../../server/threads/heap.ts';
import { joinCluster, publishMemberName, readJoinSettings, showProgress } from '../../server/bootstrap/join.ts';
import { KeptEvents } from '../../server/log/kept-events.ts';
import { createServerLog } from '../../server/log/log.ts';
import { LogFile } from '../../server/log/log-file.ts';
import { findServiceManager } from '../../server/service-manager.ts';

/** A node's settings, apart from its id. */
export type NodeSettings = Pick<
  NodeOptions,
  | 'cluster'
  | 'dataDir'
  | 'place'
  | 'listen'
  | 'watchProgressMs'
  | 'forcesNewCluster'
  | 'bumpRevision'
  | 'hasRunBefore'
  | 'onRestored'
  | 'slowRequestMs'
  | 'connectionsMax'
  | 'tls'
  | 'secret'
  | 'gate'
  | 'limits'
  | 'mark'
> &
  Pick<ServerSettings, 'heartbeatMs' | 'electionMs' | 'reads' | 'logKept' | 'maintenance'> &
  Partial<Pick<ServerSettings, 'audit'>> & {
    /** Whether writes are acknowledged without fsync, for tests. Defaults to false. */
    readonly isUnsafe?: boolean;
  };

/** Everything needed to run one node in the foreground. */
export type ServerStart = {
  readonly id: NodeId;
  readonly node: NodeSettings;
  readonly gateway: GatewaySettings | undefined;
  readonly dns: DnsWorkerData | undefined;
  readonly log: LevelledLog;
  /** The log file, if the log is written to one. */
  readonly logFile: LogFile | undefined;
  /**
   * Called once the node and its gateway are serving.
   * @param stopped aborts when they are about to stop
   * @param openOwn opens an in-process connection to the node
   */
  readonly onServing: (stopped: AbortSignal, openOwn: () => Duplex) => void;
};

/** Runs a node until a signal stops it. Resolves when it has stopped. */
export async function serve(
  argv: Readonly<Record<string, unknown>>,
  context: CommandContext,
): Promise<void> {
  const { terminal } = context;
  const { environment } = terminal;
  const flag = flagReader(argv, environment);
  const forcing = readForceFlags(argv, flag);
  const joining = readJoinSettings(argv, flag);
  const dataDir = readDataDir(flag);
  if (joining?.clientPort !== undefined) {
    await checkPortsFree([{ host: joining.place.address, port: joining.clientPort }]);
  }
  const joined =
    joining === undefined
      ? await discoverCluster(flag, dataDir, terminal)
      : await joinCluster(joining, dataDir);
  const single = joined === undefined ? readSingleNode(argv, flag) : undefined;
  const read = readServerSettings(argv, environment, (joined ?? single)?.cluster);
  const { restoredCluster } = await import('../../node/start/restore.ts');
  const settings = { ...read, cluster: restoredCluster(read.cluster, read.dataDir) };
  const id = joined?.id ?? single?.self.id ?? readNodeId(flag('id'));
  const logPath = flag('log-file');
  const logFile = logPath === undefined ? undefined : new LogFile(logPath);
  const style = logFile === undefined ? logStyleOf(terminal.output, terminal) : 'json';
  const log = createServerLog(id, settings.logLevel, style, logFile);
  const place = joined === undefined ? {} : { place: placeOf(joined.self) };
  const secret = generateSecret();
  // The front-end threads of a node that joined know only that member.
  const self = joined?.self ?? nodeOf(settings.cluster, id);
  const start: ServerStart = {
    id,
    node: {
      ...settings,
      ...place,
      ...forcing,
      secret,
      hasRunBefore: joined?.hasRunBefore ?? false,
    },
    gateway: gatewayOf(self, settings, secret),
    dns: dnsOf(settings.dns, {
      ...{ id, clusterId: settings.cluster.clusterId, tls: settings.tls, secret },
      endpoint: formatEndpoint(self.address, self.port),
    }),
    log,
    logFile,
    onServing: (stopped, openOwn) => {
      if (joined === undefined || joining === undefined) return;
      const endpoint = formatEndpoint(self.address, self.port);
      void publishMemberName(
        joined,
        joining,
        { endpoint, tls: settings.tls, secret, openOwn },
        log,
        stopped,
      );
      void showProgress(joined, joining, terminal, stopped);
    },
  };
  await runServer(start, context);
}

/** Returns the cluster of a node that runs alone, or undefined if it has a nodes.conf or an id. */
function readSingleNode(
  argv: Readonly<Record<string, unknown>>,
  flag: FlagReader,
): ReturnType<typeof singleNode> {
  const single = singleNode(flag, readPort('client-port', flag('client-port')));
  if (
    single !== undefined &&
    (flag('name') !== undefined || readBooleanFlag(argv, flag, 'learner'))
  ) {
    const reason = '--name and --learner do not apply to a single node: add --join, or remove them';
    throw new CommandError(ExitCode.Error, reason);
  }
  return single;
}

function placeOf({ address, port }: NodeConfig): MemberAddress {
  return { address, port };
}

/** Runs a node and its gateway until a signal stops them. Resolves when they have stopped. */
export async function runServer(
  start: ServerStart,
  { terminal: { environment, output }, startWorker }: CommandContext,
): Promise<void> {
  const { log, logFile, onServing } = start;
  process.on('uncaughtException', (cause) => endProcess(log, cause));
  // On a TTY, SIGHUP means that the terminal was closed, and must still end the process.
  if (!isTtyStream(output)) process.on('SIGHUP', () => logFile?.reopen(log));
  // A signal during start-up also stops the node gracefully; a repeated one ends it at once.
  const stopRequested = new Promise<void>((resolve) => {
    process.once('SIGTERM', resolve);
    process.once('SIGINT', resolve);
  });
  const manager = findServiceManager(environment, createSystemClock(), log);
  for (let current = start; ; ) {
    let onRestored: (clusterId: bigint) => void = () => {};
    const restored = new Promise<bigint>((resolve) => {
      onRestored = resolve;
    });
    const settings = { ...current.node, onRestored };
    const { node, frontends } = await openAll({ ...current, node: settings }, startWorker);
    if (current === start) tuneHeap(Ballast.Node);
    manager?.ready();
    const stopping = new AbortController();
    onServing(stopping.signal, node.openStream);
    const restoredId = await Promise.race([stopRequested.then(() => undefined), restored]);
    if (restoredId === undefined) manager?.stopping();
    stopping.abort();
    await Promise.all(frontends.map((frontend) => frontend.stop()));
    await node.stop();
    if (restoredId === undefined) return;
    current = await intoRestoredCluster(current, restoredId);
  }
}

/** Prepares an empty member of a restored cluster for a start with that cluster's id. */
async function intoRestoredCluster(start: ServerStart, clusterId: bigint): Promise<ServerStart> {
  const { id, node, gateway, dns, log } = start;
  log.warn('rejoining a restored cluster', { clusterId: clusterId.toString(16) });
  const { adoptRestoredCluster } = await import('../../node/start/restore.ts');
  await adoptRestoredCluster(node.dataDir, id, node.cluster.clusterId, clusterId);
  return {
    ...start,
    node: { ...node, cluster: { ...node.cluster, clusterId } },
    gateway: gateway && { ...gateway, clusterId },
    dns: dns && { ...dns, clusterId },
  };
}

/** Starts a node and its front-end threads in parallel. Their ports open after the node's. */
async function openAll(
  { id, node: settings, gateway, dns, log }: ServerStart,
  startWorker: StartWorker | undefined,
): Promise<{ readonly node: Node; readonly frontends: readonly FrontendThread[] }> {
  await checkPortsFree(gateway?.listens ?? []);
  const mark = createStateVersionMemory();
  const wanted = [gateway && ({ kind: 'gateway', ...gateway, mark } as const), dns];
  let node: Node | undefined;
  const connect: ConnectToNode = (memory) =>
    node?.adopt(openEnd(memory, End.Second), 'this process');
  const started = await Promise.all(
    wanted.map((data) => createFrontend(data, startWorker, log, connect)),
  );
  const frontends = started.filter((frontend) => frontend !== undefined);
  try {
    node = await openNode(id, { ...settings, mark }, log);
    for (const frontend of frontends) await frontend.open();
    return { node, frontends };
  } catch (cause) {
    await Promise.all(frontends.map((frontend) => frontend.stop()));
    await node?.stop();
    throw cause;
  }
}

/** Returns the settings of a node's gateway, or undefined if it has nothing to listen on. */
export function gatewayOf(
  self: NodeConfig,
  settings: Pick<ServerSettings, 'cluster' | 'clientPortConnectionsMax' | 'electionMs'> &
    Partial<ServerSettings>,
  secret?: string,
): GatewaySettings | undefined {
  const { id, address: host, port: nodePort, clientPort: port, clientPath } = self;
  const { cluster, clientPortConnectionsMax: connectionsMax, electionMs, tls } = settings;
  const {
    metricsPlaces = [],
    uiPlace,
    bcryptCost,
    hasUi,
    hasV2,
    release,
    limits,
    tracing,
    access,
    gatewayThreads: threadCount,
  } = settings;
  const hasPort = port !== undefined || clientPath !== undefined;
  if (!hasPort && metricsPlaces.length === 0 && uiPlace === undefined) return undefined;
  const { clusterId } = cluster;
  const endpoint = formatEndpoint(host, nodePort);
  const place =
    clientPath === undefined
      ? { host, port: port ?? 0 }
      : { host: unixAddress(clientPath), port: 0 };
  const own = [...(hasPort ? [place] : []), ...(uiPlace === undefined ? [] : [uiPlace])];
  const secured = tls === undefined ? own : own.map((each) => ({ ...each, isSecure: true }));
  const listens = [...secured, ...metricsPlaces];
  const forwardsOrigins = settings.audit !== undefined;
  const more = { connectionsMax, electionMs, bcryptCost, hasUi, hasV2, release, forwardsOrigins };
  return {
    threadCount,
    id,
    clusterId,
    listens,
    endpoint,
    ...more,
    limits,
    tracing,
    access,
    tls,
    secret,
  };
}

/** Returns the DNS thread's start-up data, or undefined if DNS is off. */
export function dnsOf(
  settings: DnsSettings | undefined,
  node: Pick<DnsWorkerData, 'id' | 'clusterId' | 'endpoint' | 'tls' | 'secret'>,
): DnsWorkerData | undefined {
  if (settings === undefined) return undefined;
  const { place, zones, staleMs } = settings;
  return { kind: 'dns', place, zones, staleMs, ...node };
}

/** Generates the random secret with which a gateway authenticates to its node. */
export function generateSecret(): string {
  return randomBytes(24).toString('base64url');
}

/** Starts the gateway or DNS thread for `data`. Returns undefined if there is none to start. */
export async function createFrontend(
  data: FrontendWorkerData | undefined,
  startWorker: StartWorker | undefined,
  log: Log,
  connect: ConnectToNode,
): Promise<FrontendThread | undefined> {
  if (data === undefined || startWorker === undefined) return undefined;
  if (data.kind === 'gateway') {
    const { startGatewayThreads } = await import('../../server/threads/gateway-threads.ts');
    return startGatewayThreads(startWorker, data, log, connect);
  }
  const { startFrontendThread } = await import('../../server/threads/frontend-supervisor.ts');
  return startFrontendThread(startWorker, data, log, connect);
}

/**
 * Starts a node on this thread. A fatal error ends the process or, in a worker, the thread.
 *
 * @param replaced substitutes for parts of the real machine, such as the dialer
 * @throws CommandError stating the problem and the remedy
 */
export async function openNode(
  id: NodeId,
  settings: NodeSettings,
  log: LevelledLog,
  replaced: Partial<NodeMachine> = {},
): Promise<Node> {
  // Imported here so that it loads in parallel with the gateway thread's modules.
  const { startNode } = await import('../../node/node.ts');
  const clock = createSystemClock();
  const onFatal = (cause: unknown): void => endProcess(log, cause);
  try {
    const { audit, isUnsafe = false, ...node } = settings;
    const gate = { ...node.gate, audit: audit && (await openAudit(audit, clock, log)) };
    const { createSystemDisk } = await import('../../node/disk/disk.ts');
    const disk = createSystemDisk(!isUnsafe);
    const options = { ...node, id, version: RELEASE, clock, log, onFatal, gate };
    const kept = await KeptEvents.open(node.dataDir, log.memory, clock);
    const started = await startNode(options, { disk, ...replaced });
    kept.begin();
    const stop: Node['stop'] = (how) => {
      const stopped = started.stop(how);
      // Write the events while this node still owns the data directory.
      kept.close();
      return stopped;
    };
    return {
      ...started,
      get member() {
        return started.member;
      },
      stop,
    };
  } catch (cause) {
    const text = cause instanceof Error ? cause.message : String(cause);
    throw new CommandError(isRemoval(cause) ? ExitCode.Removed : ExitCode.Error, text);
  }
}

async function openAudit(settings: AuditSettings, clock: Clock, log: Log): Promise<AuditTrail> {
  const { openAuditFile } = await import('../../node/audit/audit-file.ts');
  return openAuditFile(settings, clock, log);
}

function isRemoval(cause: unknown): cause is NodeFault {
  return cause instanceof NodeFault && cause.kind === FaultKind.MemberRemoved;
}

function endProcess(log: Log, cause: unknown): void {
  if (isRemoval(cause)) {
    log.error('node stopped for good', { reason: cause.message });
    process.exit(ExitCode.Removed);
  }
  const isError = cause instanceof Error;
  log.error('node failed', {
    reason: isError ? cause.message : String(cause),
    stack: isError ? cause.stack : undefined,
  });
  process.exit(ExitCode.Error);
}
