/**
 * A gateway: ports that speak etcd's protocols, in front of one node. A port may be there for
 * metrics and health alone. Several threads may each run one, and be one to their clients
 * (threads/).
 */

import { createServer } from 'node:net';
import {
  type AccessRules,
  ETCD_VERSION,
  type EtcdRelease,
  etcdRelease,
} from '../../include/gateway.ts';
import type { Log } from '../../include/log.ts';
import { Passwords } from '../passwords/passwords.ts';
import type { ConnectionsMax } from '../rpc/connections/quota.ts';
import { unixPath } from '../rpc/connections/unix-path.ts';
import { CallMeters } from './calls/call-meters.ts';
import { LeaderSight } from './calls/leader-sight.ts';
import { Methods } from './calls/methods.ts';
import { NodeClient, type NodeClientOptions } from './calls/node-client.ts';
import { ClientTraffic } from './connections/client-traffic.ts';
import { type ListenPlace, listen } from './connections/listen.ts';
import { Front } from './front.ts';
import { HealthCounts } from './http/health-counts.ts';
import { createPages, metricsPages } from './http/pages.ts';
import { CommonCounts, placeAlone, type ThreadPlace } from './threads/common-counts.ts';
import { Siblings } from './threads/siblings.ts';
import type { Tracer } from './tracing/tracer.ts';
import type { FaultSwitch } from './ui/faults-page.ts';
import { createUiPages } from './ui/ui-pages.ts';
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

/** What a gateway is made from. */
export type GatewayOptions = NodeClientOptions & {
  /** At least one. */
  readonly listens: readonly ListenPlace[];
  /** Who it is among the threads that are the gateway of its node; the only one when left out. */
  readonly place?: ThreadPlace | undefined;
  readonly log: Log;
  /** GATEWAY_CONNECTIONS_MAX and GATEWAY_CONNECTIONS_PER_ADDRESS_MAX when left out. */
  readonly connectionsMax?: ConnectionsMax;
  /** How many rounds hashes of passwords take, as a power of two; BCRYPT_COST as a rule. */
  readonly bcryptCost?: number | undefined;
  /** Whether etcd's v2 API is served as well; false when left out. */
  readonly hasV2?: boolean | undefined;
  /** What it claims to be; ETCD_VERSION when left out. */
  readonly release?: EtcdRelease | undefined;
  /** Milliseconds without a leader before its node asks for an election; ELECTION_MS as a rule. */
  readonly electionMs?: number;
  /** Whether it serves the pages at /ui/. */
  readonly hasUi?: boolean | undefined;
  /** Who may ask over HTTP; OPEN_ACCESS when left out. */
  readonly access?: AccessRules | undefined;
  /** Tells of calls; nobody is told when left out. */
  readonly tracer?: Tracer | undefined;
  /** Breaks the cluster from those pages: for a development cluster only. */
  readonly faults?: FaultSwitch | undefined;
};

/** A running gateway. */
export type Gateway = {
  /** Of each place. */
  readonly ports: readonly number[];
  /** Answers what is under way, for a while, and closes everything. */
  readonly stop: () => Promise<void>;
};

/** Starts a gateway. Rejects when its port cannot be opened. */
export async function startGateway(options: GatewayOptions): Promise<Gateway> {
  const node = new NodeClient(options);
  const sight = new LeaderSight(node, options.electionMs);
  const { tracer, place = placeAlone() } = options;
  const counts = new CommonCounts(place);
  const siblings = new Siblings(place, options.clock);
  const meters = new CallMeters(options.clock, counts);
  const methods = new Methods(sight, meters, tracer?.traceCall);
  const passwords = new Passwords();
  const hash: HashPassword = (password) => passwords.hash(password, options.bcryptCost);
  const streams: WatchStreams = new Set();
  const { release = etcdRelease(ETCD_VERSION)! } = options;
  addServices(methods, node, release, hash, streams, options.clock);
  const v2 = options.hasV2 === true ? new V2Api(node, hash, siblings).serve : undefined;
  const traffic = new ClientTraffic(counts, options.connectionsMax);
  const healthCounts = new HealthCounts(options.clock);
  const counted = { meters, traffic, healthCounts, siblings };
  const operatorPages = createPages({ node, methods, release, ...counted });
  const { callers } = meters;
  const sources = { node, callers, streams, siblings, faults: options.faults };
  const ui = options.hasUi === true ? createUiPages(sources) : undefined;
  const pages = new Map([...operatorPages, ...(ui?.pages ?? [])]);
  const { clock, log, tls, access } = options;
  const common = { clock, log, tls, node, release, traffic, threadCount: place.count };
  const front = new Front({ ...common, methods, pages, access, v2 });
  const metricsFront = new Front({
    ...common,
    methods: new Methods(sight, meters),
    pages: metricsPages(operatorPages),
  });
  const servers = options.listens.map(({ isForMetrics, isSecure = false }) => {
    const { accept } = isForMetrics === true ? metricsFront : front;
    return createServer({ noDelay: true }, (socket) => accept(socket, isSecure));
  });
  const opened = options.listens.map((place, slot) => listen(servers[slot]!, place));
  const ports = await Promise.all(opened).catch((error: Error) => {
    for (const server of servers) server.close();
    node.close();
    throw error;
  });
  const tell = place.number === 0 ? log.info : log.debug; // the first one speaks for all
  for (const [slot, { host, isShared = false }] of options.listens.entries()) {
    const path = unixPath(host);
    const where = path === undefined ? { address: host, port: ports[slot] } : { path };
    tell('gateway started', { ...where, ...(isShared && { threads: place.count }) });
  }
  return {
    ports,
    stop: async () => {
      for (const server of servers) server.close();
      await Promise.all([front.close(), metricsFront.close()]);
      ui?.close();
      sight.close();
      siblings.close();
      await passwords.close();
      await tracer?.close();
      node.close();
    },
  };
}

function addServices(
  methods: Methods,
  node: NodeClient,
  release: EtcdRelease,
  hash: HashPassword,
  streams: WatchStreams,
  clock: GatewayOptions['clock'],
): void {
  addKv(methods, node);
  addWatch(methods, node, streams);
  addLease(methods, node);
  addCluster(methods, node);
  addMaintenance(methods, node, release);
  addAuth(methods, node, hash);
  addLock(methods, node);
  addElection(methods, node);
  addHealth(methods, node, clock);
  addReflection(methods);
}
