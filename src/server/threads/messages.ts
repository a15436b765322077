/** The start-up data of a server's front-end threads, and the messages that threads exchange. */

import type { Worker } from 'node:worker_threads';
import type { AccessRules, EtcdRelease } from '../../../include/gateway.ts';
import type { Limits } from '../../../include/limits.ts';
import type { NodeId } from '../../../include/node.ts';
import type { RelayedClient } from '../../../include/rpc.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import type { Tracing } from '../../../include/tracing.ts';
import type { DnsAddress } from '../../dns/listener.ts';
import type { Advertised } from '../../gateway/calls/node-client.ts';
import type { ListenAddress } from '../../gateway/connections/listen.ts';
import type { ThreadSlot } from '../../gateway/threads/shared-counters.ts';
import type { PairMemory } from '../../rpc/connections/memory-pair.ts';
import type { ConnectionsMax } from '../../rpc/connections/quota.ts';
import type { StateVersionMemory } from '../../rpc/connections/state-version.ts';

/** What every front-end thread knows about its node. */
export type FrontendData = {
  readonly id: NodeId;
  readonly clusterId: bigint;
  /** The node's listen address, `host:port`. */
  readonly endpoint: string;
  /** TLS settings. Plaintext if omitted. */
  readonly tls?: TlsNodeSettings | undefined;
  /** Secret that authenticates the thread to its node. */
  readonly secret?: string | undefined;
  /** True inside another application. V8's flags apply to all its threads, so none is changed. */
  readonly isEmbedded?: boolean;
};

/** Start-up data for a worker thread that runs a gateway. */
export type GatewayWorkerData = FrontendData & {
  readonly kind: 'gateway';
  readonly listens: readonly ListenAddress[];
  readonly advertised?: Advertised | undefined;
  /** Number of gateway threads. Defaults to a number based on the core count. */
  readonly threadCount?: number | undefined;
  /** This thread's position among the gateway threads. Omitted if it is the only one. */
  readonly place?: ThreadSlot;
  /** Shared memory in which the node signals state changes, if available. */
  readonly stateVersion?: StateVersionMemory | undefined;
  /** Connection limits. The defaults apply if omitted. */
  readonly connectionsMax?: ConnectionsMax;
  readonly electionMs?: number;
  readonly limits?: Limits | undefined;
  /** HTTP access rules. All requests are allowed if omitted. */
  readonly access?: AccessRules | undefined;
  /** Tracing settings. Tracing is off if omitted. */
  readonly tracing?: Tracing | undefined;
  readonly bcryptCost?: number | undefined;
  /** Whether to serve the web UI at /ui/. Defaults to false. */
  readonly hasUi?: boolean | undefined;
  /** Whether to also serve etcd's v2 API. Defaults to false. */
  readonly hasV2?: boolean | undefined;
  /** The etcd version to report. Defaults to ETCD_VERSION. */
  readonly release?: EtcdRelease | undefined;
  /** Whether to forward client addresses to the node, for the audit log. */
  readonly forwardsOrigins?: boolean;
  /** Whether the web UI can inject faults into the cluster, as under `kvorum dev`. */
  readonly canBreak?: boolean;
};

/** Start-up data for a worker thread that serves DNS. */
export type DnsWorkerData = FrontendData & {
  readonly kind: 'dns';
  readonly place: DnsAddress;
  /** Zones served from keys in SkyDNS format. If empty, all zones are served. */
  readonly zones: readonly string[];
  /** How long stale records are served without a quorum, in milliseconds. */
  readonly staleMs: number;
};

/** Start-up data for a front-end thread of a node: a gateway or the DNS server. */
export type FrontendWorkerData = GatewayWorkerData | DnsWorkerData;

/** Tells a front-end thread that its node is ready, so it may open its port. */
export const OpenMessage = 'open';

/** Tells a worker thread to shut down. */
export const StopMessage = 'stop';

/** Asks a node to accept an in-process connection, whose first end the client holds. */
export type ConnectMessage = {
  readonly kind: 'connect';
  readonly memory: PairMemory;
  /** Set if the gateway relays a native client's connection. */
  readonly client?: RelayedClient | undefined;
};

/** Starts a front-end thread. */
export type StartWorker = (data: FrontendWorkerData) => Worker;
