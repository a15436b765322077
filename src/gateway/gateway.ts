/**
 * The gateway serves etcd's protocols in front of one node. A port can be restricted to metrics and
 * health. Several threads can each run a gateway and appear as one to clients (see threads/).
 */

import { createServer, type Server } from 'node:net';
import {
  type AccessRules,
  DEFAULT_ACCESS,
  ETCD_VERSION,
  type EtcdRelease,
  etcdRelease,
} from '../../include/gateway.ts';
import { ENVELOPE_BYTES } from '../../include/limits.ts';
import type { Log } from '../../include/log.ts';
import { hardMemoryBudget } from '../base/memory.ts';
import { Passwords } from '../base/passwords/passwords.ts';
import { logAcceptErrors } from '../rpc/connections/network-error.ts';
import type { ConnectionsMax } from '../rpc/connections/quota.ts';
import { REJECTIONS_LOG_MS } from '../rpc/connections/rejection-log.ts';
import { unixPath } from '../rpc/connections/unix-path.ts';
import type { Budget } from './calls/budget.ts';
import { CallMeters } from './calls/call-meters.ts';
import { HeldRequests } from './calls/held-requests.ts';
import { LeaderMonitor } from './calls/leader-monitor.ts';
import { type Admission, Methods } from './calls/methods.ts';
import { NodeClient, type NodeClientOptions } from './calls/node-client.ts';
import { Outboxes } from './calls/outbox.ts';
import { StartGate } from './calls/start-gate.ts';
import { ConnectionDispatcher } from './connection-dispatcher.ts';
import { ClientTraffic } from './connections/client-traffic.ts';
import { type ListenAddress, listen } from './connections/listen.ts';
import { HealthCounts } from './monitoring/health-counts.ts';
import { createPages, metricsPages } from './monitoring/pages.ts';
import { SharedCounters, singleThreadSlot, type ThreadSlot } from './threads/shared-counters.ts';
import { Siblings } from './threads/siblings.ts';
import type { Tracer } from './tracing/tracer.ts';
import type { FaultSwitch } from './ui/faults-page.ts';
import { MemberChannels } from './ui/member-channels.ts';
import { createUiPages } from './ui/ui-pages.ts';
import { FORM_BYTES_MAX } from './v2/form.ts';
import { V2Api } from './v2/v2.ts';
import { addAuth, type HashPassword } from './v3/auth.ts';
import { addCluster } from './v3/cluster.ts';
import { addElection } from './v3/election.ts';
import { addHealth } from './v3/health.ts';
import { addKv } from './v3/kv.ts';
import { addLease } from './v3/lease.ts';
import { addLock } from './v3/lock.ts';
import { addMaintenance } from './v3/maintenance.ts';
import { addReflection } from './v3/reflection.ts';
import { addWatch, type WatchStreams } from './v3/watch.ts';

/** Options for starting a gateway. */
export type GatewayOptions = NodeClientOptions & {
  /** Addresses to listen on; at least one. */
  readonly listens: readonly ListenAddress[];
  /** This thread's position among the node's gateway threads. Defaults to a single thread. */
  readonly place?: ThreadSlot | undefined;
  readonly log: Log;
  /** Defaults to GATEWAY_CONNECTIONS_MAX and GATEWAY_CONNECTIONS_PER_ADDRESS_MAX. */
  readonly connectionsMax?: ConnectionsMax;
  /** bcrypt cost (log2 of the number of rounds). Defaults to BCRYPT_COST. */
  readonly bcryptCost?: number | undefined;
  /** Whether to serve etcd's v2 API as well. Defaults to false. */
  readonly hasV2?: boolean | undefined;
  /** Whether MemberList is served without a valid login. Defaults to false. */
  readonly hasPublicMemberList?: boolean | undefined;
  /** The etcd release that the gateway reports. Defaults to ETCD_VERSION. */
  readonly release?: EtcdRelease | undefined;
  /** Whether to serve the web UI at /ui/. */
  readonly hasUi?: boolean | undefined;
  /** The member's backup flags, for the web UI's command that starts a new member. */
  readonly backupFlags?: readonly string[];
  /** HTTP access rules. Defaults to DEFAULT_ACCESS. */
  readonly access?: AccessRules | undefined;
  /** Exports a trace span per sampled call. Tracing is off if omitted. */
  readonly tracer?: Tracer | undefined;
  /** Lets the web UI inject faults. For development clusters only. */
  readonly faults?: FaultSwitch | undefined;
};

/** A running gateway. */
export type Gateway = {
  /** The bound port of each entry in `listens`. */
  readonly ports: readonly number[];
  /** Gives in-flight requests a grace period, then closes everything. */
  readonly stop: () => Promise<void>;
};

/** Starts a gateway. Rejects if one of its ports cannot be opened. */
export async function startGateway(options: GatewayOptions): Promise<Gateway> {
  const node = new NodeClient(options);
  const leaderMonitor = new LeaderMonitor(node, options.electionMs);
  const { clock, log, tls, access = DEFAULT_ACCESS, tracer, place = singleThreadSlot() } = options;
  const counts = new SharedCounters(place);
  const siblings = new Siblings(place, options.clock);
  const meters = new CallMeters(options.clock, counts);
  const traffic = new ClientTraffic(counts, options.connectionsMax);
  const outboxes = createOutboxes(node, traffic, place, log);
  const shed = (): boolean => outboxes.shed() || node.scheduler.shed();
  const gate = new StartGate();
  const admission = admissionOf(gate, leaderMonitor, node);
  const held = new HeldRequests(node.queuedWorkMax, () => node.scheduler.shed());
  const methods = new Methods(admission, meters, tracer?.traceCall, shed, held);
  const passwords = new Passwords();
  const hash: HashPassword = (password) => passwords.hash(password, options.bcryptCost);
  const streams: WatchStreams = new Set();
  const { release = etcdRelease(ETCD_VERSION)! } = options;
  addServices(methods, node, gate, release, hash, streams, options);
  const budget = createBudget(node, place, options);
  const { hasV2 = false, hasPublicMemberList = false } = options;
  const v2 = hasV2 ? new V2Api(node, hash, siblings, budget, hasPublicMemberList).serve : undefined;
  const healthCounts = new HealthCounts(options.clock);
  const drain = siblings.share('drain', (): void => dispatcher.drain());
  const counted = { meters, traffic, healthCounts, siblings, streams };
  const operatorPages = createPages({ node, methods, release, drain, ...counted });
  const { faults, backupFlags } = options;
  const sources = { node, streams, siblings, faults, backupFlags };
  const ui = options.hasUi
    ? createUiPages({ ...sources, channels: new MemberChannels(node, options) })
    : undefined;
  const pages = new Map([...operatorPages, ...(ui?.pages ?? [])]);
  const threadCount = place.count;
  const common = { clock, log, tls, node, release, traffic, outboxes, budget, threadCount };
  const dispatcher = new ConnectionDispatcher({
    ...common,
    methods,
    pages,
    access,
    v2,
    servesNative: true,
    gate,
  });
  const metricsDispatcher = new ConnectionDispatcher({
    ...common,
    methods: new Methods(leaderMonitor, meters),
    pages: metricsPages(operatorPages),
    access,
  });
  const servers = options.listens.map((address) => {
    const { accept } = address.isForMetrics === true ? metricsDispatcher : dispatcher;
    return createServer({ noDelay: true }, (socket) => accept(socket, address));
  });
  const stop = async (): Promise<void> => {
    for (const server of servers) server.close();
    await Promise.all([dispatcher.close(), metricsDispatcher.close()]);
    ui?.close();
    leaderMonitor.close();
    siblings.close();
    await passwords.close();
    await tracer?.close();
    node.close();
  };
  const ports = await listenAll(servers, options.listens, stop);
  gate.openAfter(node);
  for (const server of servers) logAcceptErrors(server, log);
  logStarted(options, place, ports);
  return { ports, stop };
}

/** Opens each server's port. If one fails, calls `stop` before it rejects. */
function listenAll(
  servers: readonly Server[],
  listens: readonly ListenAddress[],
  stop: () => Promise<void>,
): Promise<number[]> {
  const opened = listens.map((place, slot) => listen(servers[slot]!, place));
  return Promise.all(opened).catch(async (error: Error) => {
    await Promise.allSettled(opened); // a port that is still opening must be closed too
    await stop();
    throw error;
  });
}

function logStarted({ log, listens }: GatewayOptions, place: ThreadSlot, ports: number[]): void {
  const logStart = place.number === 0 ? log.info : log.debug; // avoids one line per thread
  for (const [slot, { host, isShared = false }] of listens.entries()) {
    const path = unixPath(host);
    const where = path === undefined ? { address: host, port: ports[slot] } : { path };
    logStart('gateway started', { ...where, ...(isShared && { threads: place.count }) });
  }
}

/** A call with credentials also waits at the gate. */
function admissionOf(gate: StartGate, monitor: LeaderMonitor, node: NodeClient): Admission {
  return {
    admit: (call, proceed) => {
      if (gate.isOpen || call.principal === undefined) monitor.admit(call, proceed);
      else monitor.admit(call, () => gate.admitInTime(call, node, proceed));
    },
    follow: (call) => monitor.follow(call),
  };
}

/** Returns a thread's part of the memory for partly received requests. The largest one fits. */
function createBudget(node: NodeClient, place: ThreadSlot, { hasV2 }: GatewayOptions): Budget {
  const messageBytesMax = node.limits.requestBytesMax + ENVELOPE_BYTES;
  const shareBytes = node.memory.unfinishedBytesMax / place.count;
  const heldBytesMax = Math.max(shareBytes, messageBytesMax, hasV2 === true ? FORM_BYTES_MAX : 0);
  return { heldBytes: 0, heldBytesMax, messageBytesMax };
}

function createOutboxes(
  node: NodeClient,
  traffic: ClientTraffic,
  place: ThreadSlot,
  log: Log,
): Outboxes {
  const { clock, memory, notices } = node;
  let logged = { remote: '', atMs: 0 };
  const onEvict = (remote: string, unreadBytes: number): void => {
    traffic.evictedCount += 1;
    // One connection may lose thousands of streams at once.
    if (remote === logged.remote && clock.nowMs() - logged.atMs < REJECTIONS_LOG_MS) return;
    logged = { remote, atMs: clock.nowMs() };
    const remedy = 'have the client read or cancel its calls, or give the member more memory';
    log.warn('unread stream ended', { remote, unreadBytes, remedy });
  };
  const unreadBytesMax = memory.unreadBytesMax / place.count;
  const hardBytesMax = hardMemoryBudget(memory).unreadBytesMax / place.count;
  return new Outboxes(clock, { unreadBytesMax, hardBytesMax, idOf: notices?.idOf, onEvict });
}

function addServices(
  methods: Methods,
  node: NodeClient,
  gate: StartGate,
  release: EtcdRelease,
  hash: HashPassword,
  streams: WatchStreams,
  { clock, log, hasPublicMemberList = false }: GatewayOptions,
): void {
  addKv(methods, node);
  addWatch(methods, node, gate, streams, log);
  addLease(methods, node);
  addCluster(methods, node, hasPublicMemberList);
  addMaintenance(methods, node, release);
  addAuth(methods, node, gate, hash);
  addLock(methods, node);
  addElection(methods, node);
  addHealth(methods, node, clock);
  addReflection(methods);
}
