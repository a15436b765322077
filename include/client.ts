/**
 * The client library's public API.
 *
 *   import { connect } from 'kvorum';
 *   const client = connect('127.0.0.1:7001,127.0.0.1:7002');
 *   await client.put('a', '10');
 *   const pair = await client.get('a');
 *   await client.close();
 *
 * A client keeps one multiplexed connection per node that it uses. It follows redirects to the
 * leader and sends later writes there; reads stay on one endpoint. If an endpoint is unreachable,
 * the client fails over to another, with increasing backoff between rounds, until the request's
 * deadline.
 *
 * Retries: reads are always retried. A write is retried after an error that guarantees it had no
 * effect (Retry.Safe in include/error-codes.ts). It is also retried when its outcome is unknown,
 * because its session ensures that it takes effect only once. With sessions disabled, such a write
 * fails with an error that says the outcome is unknown.
 *
 * Order: all writes are pipelined, and take effect in the order of the calls, unless sessions are
 * disabled.
 *
 * Keys and values in responses belong to the caller, but share memory with other data received at
 * the same time. Copy a small buffer if you keep it for long.
 *
 * Every method fails with KvorumError. Besides the errors that nodes return, expect these codes:
 * - DeadlineExceeded: no response in time. The message lists each endpoint tried and why it failed,
 *   and says whether a write may have taken effect.
 * - Unreachable: like DeadlineExceeded, but no connection was made, so nothing took effect.
 * - SessionExpired: the session ended while a write's outcome was unknown, for example because this
 *   process was paused for a minute. The write may have taken effect.
 * - AnswerForgotten: the write took effect, but its response was too large to cache for the retry.
 * - ConnectionLost: the connection broke during a write without a session, or the client was
 *   closed. The write may have taken effect.
 * - TimedOut, LeaderChanged, Stopped: returned by a node for a write without a session. The write
 *   may have taken effect.
 * - ClusterRestored: the cluster was restored or forced during the request. Later requests work.
 * - ClusterMismatch: the endpoints now belong to an unrelated cluster.
 * - BadEndpoint: an endpoint is not `host:port`.
 * - BadCredentials: a file in `tls` is unusable. The message names it.
 * - FrameMalformed: an argument or a transaction is invalid. The message says where.
 * - AuthFailed, InvalidAuthToken: the cluster rejected the client's credentials or token.
 * - UserEmpty: authentication is enabled and the client sent no credentials.
 * - PermissionDenied: the user lacks the required permission.
 * - Stopped: the client is closed.
 * - TooManyRequests: more than CLIENT_CALLS_MAX requests are in flight.
 */

import type { AuthRequests } from './client-auth.ts';
import type {
  Bytes,
  CallOptions,
  DeleteOptions,
  Expected,
  GetOptions,
  HeldLease,
  HistoryEntry,
  LeaseGrantOptions,
  LeaseTimeToLiveOptions,
  Page,
  PageOptions,
  PutOptions,
  RangeOptions,
  SwapReply,
  Transaction,
  Watcher,
  WatchOptions,
} from './client-data.ts';
import type { MemberRequests } from './client-members.ts';
import type { QuotaRequests } from './client-quotas.ts';
import type { TransactionBuilder } from './client-transactions.ts';
import type { V2Requests } from './client-v2.ts';
import type {
  Codec,
  Collection,
  JsonOptions,
  SchemaCollection,
  SchemaWithInput,
} from './client-values.ts';
import type { ClientPart } from './clients.ts';
import type { DebugReport, DebugRequest } from './debug.ts';
import type {
  Alarm,
  CopyRequest,
  DowngradeRequest,
  KeyValue,
  TableSize,
  TimesRequest,
} from './kvstore.ts';
import type { LogLevel } from './log.ts';
import type { NodeId } from './node.ts';
import type { AcquireOptions, HeldLock, Leadership } from './recipes.ts';
import type {
  AlarmsReply,
  ClientControlReply,
  ClientsReply,
  CompactReply,
  CopyReply,
  DefragmentReply,
  DeleteRangeReply,
  DowngradeReply,
  HashKvReply,
  LeaseGrantReply,
  LeaseKeepAliveReply,
  LeaseListReply,
  LeaseRevokeReply,
  LeaseTimeToLiveReply,
  LogLevelReply,
  LogTailReply,
  MetricsReply,
  MoveLeaderReply,
  PutReply,
  RangeReply,
  SessionEndReply,
  SessionListReply,
  StandingReply,
  StatusReply,
  TimesReply,
  TxnReply,
} from './rpc.ts';
import type { TlsClientSettings } from './tls.ts';
import type { WorkQueue, WorkQueueOptions } from './work-queue.ts';

export * from './client-auth.ts';
export * from './client-data.ts';
export * from './client-members.ts';
export * from './client-quotas.ts';
export * from './client-transactions.ts';
export * from './client-v2.ts';
export type {
  ClientBlock,
  ClientConnection,
  ClientLoad,
  ClientPart,
  ClientsReport,
  ClientWatch,
  SlowRequest,
} from './clients.ts';
export type { Placement } from './placement.ts';
export type { TlsClientSettings } from './tls.ts';

/** The default endpoint: the first node of the development cluster. */
export const ENDPOINT_DEFAULT = '127.0.0.1:7001';

/** Default milliseconds to connect and receive the HELLO response (etcdctl --dial-timeout). */
export const DIAL_TIMEOUT_MS = 2_000;

/**
 * Maximum requests in flight per client; further ones fail with TooManyRequests. Requests made by
 * watches do not count.
 */
export const CLIENT_CALLS_MAX = 65_536;

/**
 * Bytes of a client's unanswered writes at which further ones wait in the client. Reads pass those,
 * so that they do not wait behind a burst on the connection.
 */
export const CLIENT_WRITE_BYTES_MAX: number = 4 * 1024 * 1024;

/** Maximum endpoints per client. */
export const ENDPOINTS_MAX = 256;

/**
 * Maximum nodes learned from redirects, besides the endpoints. Beyond it, the client drops the
 * least recently used one.
 */
export const LEARNED_NODES_MAX = 32;

/** Maximum consecutive redirects that a request follows before it backs off and starts over. */
export const REDIRECT_HOPS_MAX = 5;

/** Initial backoff between rounds of attempts, in milliseconds. Doubles each round, with jitter. */
export const BACKOFF_MIN_MS = 10;

/**
 * Maximum backoff between rounds of attempts, in milliseconds. It is short so that the client finds
 * a new leader soon after an election.
 */
export const BACKOFF_MAX_MS = 250;

/** Options for creating a client. */
export type ClientOptions = {
  /**
   * One or more `host:port` addresses, with IPv6 addresses in brackets. The prefix `https://`
   * selects TLS and `http://` plaintext; all endpoints must agree. Given a single endpoint, the
   * client discovers the other members from it and fails over to them if that node goes down.
   */
  readonly endpoints: readonly string[];
  /**
   * TLS settings, used unless the endpoints are `http://`. Files are reloaded when they change. If
   * omitted, `https://` endpoints are verified against the system's CAs.
   */
  readonly tls?: TlsClientSettings | undefined;
  /** Request timeout in milliseconds. Default: REQUEST_TIMEOUT_MS. */
  readonly requestTimeoutMs?: number;
  /** Connection timeout in milliseconds. Default: DIAL_TIMEOUT_MS. */
  readonly dialTimeoutMs?: number;
  /**
   * Maximum size of a write in bytes; set it to the nodes' `--max-request-bytes`. A larger write
   * fails before it is sent. Default: REQUEST_BYTES_MAX.
   */
  readonly requestBytesMax?: number;
  /**
   * Number writes in a session, so that a write with an unknown outcome is retried until it gets a
   * response and takes effect only once (include/session.ts). The first write opens the session. If
   * false, such a write fails with an error that says its outcome is unknown, and writes have no
   * order. Default: true.
   */
  readonly sessions?: boolean;
  /**
   * The zone in which this client runs. Reads and watches prefer the endpoints whose members have
   * this zone, and use the others while none of those is healthy. Default: no preference.
   */
  readonly zone?: string;
  /**
   * User name, sent with `password` on every connection. Ignored when authentication is disabled.
   */
  readonly user?: string;
  readonly password?: string;
  /** A token issued by a node, or a JWT, to use instead of `user` and `password`. */
  readonly token?: string;
  /**
   * Returns a new token when the cluster rejects `token`, so that requests, watches and leases
   * continue. It must not use this client. If it throws, they fail with InvalidAuthToken.
   */
  readonly refreshToken?: () => string | Promise<string>;
  /** Called synchronously on connects, disconnects, redirects and retries. Must not throw. */
  readonly onEvent?: (event: ClientEvent) => void;
};

/** The native ports of some nodes, as `host:port`: a list, or one comma-separated string. */
export type Endpoints = string | readonly string[];

/** Options for `connect`, apart from the endpoints. */
export type ConnectOptions = Omit<ClientOptions, 'endpoints'>;

/** A connect, disconnect, redirect or retry inside the client. Endpoints are `host:port`. */
export type ClientEvent =
  | { readonly kind: 'connected'; readonly endpoint: string; readonly nodeId: NodeId }
  | { readonly kind: 'disconnected'; readonly endpoint: string; readonly reason: string }
  | {
      readonly kind: 'redirect';
      /** The node that sent the redirect. */
      readonly endpoint: string;
      readonly leaderId: NodeId;
      /** The leader's endpoint. */
      readonly leader: string;
    }
  | { readonly kind: 'retry'; readonly endpoint: string; readonly reason: string };

/** Options for a compaction (etcd CompactionRequest). */
export type CompactOptions = CallOptions & {
  /** Respond after the node has removed the data that no list needs. */
  readonly physical?: boolean;
};

/** Options for a request to one specific node, such as a status request. */
export type StatusOptions = CallOptions & {
  /** Address of the node to query; need not be in `endpoints`. Default: the current endpoint. */
  readonly endpoint?: string;
};

/** Options for saving a snapshot. */
export type SnapshotOptions = StatusOptions & {
  /** Cancels the snapshot, which then throws the signal's reason. */
  readonly signal?: AbortSignal;
  /** The file format to produce. Default: kvorum's own (docs/internals/storage.md#backup-file). */
  readonly format?: SnapshotFormat;
  /**
   * Saves the node's own state, which needs no quorum but may lack acknowledged writes. Default:
   * the snapshot has every write that was acknowledged before the call, or the call fails.
   */
  readonly serializable?: boolean;
};

/** Encodes a snapshot stream as the pieces of a file. Each instance produces one file. */
export type SnapshotFormat = {
  /** Bytes of the file produced so far. */
  readonly sizeBytes: number;
  /**
   * If defined, it receives the same chunks as `chunk` does, before `begin`. Both then lack the
   * indexes of the keys.
   */
  readonly preview?: (clusterId: bigint, bytes: Buffer) => void;
  /** @param sizes the size of each table */
  readonly begin: (clusterId: bigint, sizes: readonly TableSize[]) => Iterable<Buffer>;
  readonly chunk: (bytes: Buffer) => Iterable<Buffer>;
  readonly end: () => Iterable<Buffer>;
};

/** Describes a snapshot that was received completely. */
export type SavedSnapshot = {
  readonly clusterId: bigint;
  /** The node it came from. */
  readonly nodeId: NodeId;
  /** The revision at which the snapshot was taken. */
  readonly revision: number;
  /** Bytes of the file. */
  readonly sizeBytes: number;
};

/** Default timeout of `defragment` in milliseconds: enough for a full store on a slow disk. */
export const DEFRAG_TIMEOUT_MS = 3_600_000;

/** Options for `hashKv`. */
export type HashKvOptions = StatusOptions & {
  /** The last revision to include in the hash. Default: the current revision. */
  readonly revision?: number;
};

/** Options for listing sessions. */
export type SessionListOptions = StatusOptions & {
  /** The lowest session id to list. Default: the first session. */
  readonly from?: number;
};

/**
 * A client of one cluster. It connects on first use, and disposing of it closes it.
 *
 * A wrong argument type or an unknown option fails with FrameMalformed. Results can be passed to
 * JSON.stringify.
 */
export type ConnectedClient = {
  /** The normalized endpoints, each as `host:port`. */
  readonly endpoints: readonly string[];
  /**
   * Returns a client whose keys are confined to a prefix: it adds the prefix to every key that it
   * sends, and removes it from every key that it returns. This covers transactions, watches and
   * recipes, but not permissions or the v2 key space. Both clients share their connections, so
   * closing either closes both.
   */
  readonly namespace: (prefix: Bytes) => ConnectedClient;
  /** Returns the keys under a prefix as a collection of UTF-8 strings. */
  readonly text: (prefix?: string) => Collection<string>;
  /** Returns the keys under a prefix as a collection of JSON values. */
  readonly json: {
    <T = unknown, Input = never>(
      prefix: string | undefined,
      options: { readonly schema: SchemaWithInput<T, Input> },
    ): SchemaCollection<T, Input>;
    <T = unknown>(prefix?: string, options?: JsonOptions<T>): Collection<T>;
  };
  /** Returns the keys under a prefix as a collection of values in any other format. */
  readonly collection: <T>(prefix: string, codec: Codec<T>) => Collection<T>;
  /** Starts building a transaction whose results are typed. */
  readonly transaction: () => TransactionBuilder;
  /** Returns the work queue with this name. Its keys are stored under `name/`. */
  readonly workQueue: <T = unknown, Input = never>(
    name: string,
    options?: WorkQueueOptions<T> & { readonly schema?: SchemaWithInput<T, Input> },
  ) => WorkQueue<T, Input>;
  /** Waits until the lock with this name is acquired. See Lock. */
  readonly lock: (name: Bytes, options?: AcquireOptions) => Promise<HeldLock>;
  /** Acquires a lock if it is free. Resolves with undefined if it is held. */
  readonly tryLock: (name: Bytes, options?: AcquireOptions) => Promise<HeldLock | undefined>;
  /** Waits until this candidate leads the election with this name. See Election. */
  readonly campaign: (name: Bytes, value: Bytes, options?: AcquireOptions) => Promise<Leadership>;
  /** Writes one key-value pair. */
  readonly put: (key: Bytes, value: Bytes, options?: PutOptions) => Promise<PutReply>;
  /** Reads one key. Resolves with undefined if the key does not exist. */
  readonly get: (key: Bytes, options?: GetOptions) => Promise<KeyValue | undefined>;
  /** Reads a key, a range or a prefix. */
  readonly range: (key: Bytes, options?: RangeOptions) => Promise<RangeReply>;
  /** Deletes a key, a range or a prefix, in one revision. */
  readonly delete: (key: Bytes, options?: DeleteOptions) => Promise<DeleteRangeReply>;
  /**
   * Reads a range page by page, in key order and at a single revision, so that client and node use
   * bounded memory. Fails with Compacted if that revision is compacted in the meantime.
   */
  readonly pages: (key: Bytes, options?: PageOptions) => AsyncIterable<Page>;
  /**
   * Runs a transaction. A read-only transaction is linearizable unless it contains only
   * serializable ranges.
   */
  readonly txn: (transaction: Transaction, options?: CallOptions) => Promise<TxnReply>;
  /** Writes a key if its current state matches `expected`. */
  readonly compareAndSwap: (
    key: Bytes,
    expected: Expected,
    value: Bytes,
    options?: PutOptions,
  ) => Promise<SwapReply>;
  /** Deletes a key if its current state matches `expected`. */
  readonly compareAndDelete: (
    key: Bytes,
    expected: Expected,
    options?: CallOptions,
  ) => Promise<SwapReply>;
  /**
   * Watches a key, a range or a prefix. The watch starts when this method is called.
   * @throws KvorumError BadEndpoint, FrameMalformed
   */
  readonly watch: (key: Bytes, options?: WatchOptions) => Watcher;
  /** Yields every uncompacted revision of a key, from the oldest to the current one. */
  readonly history: (key: Bytes, options?: CallOptions) => AsyncIterable<HistoryEntry>;
  /** Grants a lease. */
  readonly grantLease: (
    ttlSeconds: number,
    options?: LeaseGrantOptions,
  ) => Promise<LeaseGrantReply>;
  /** Revokes a lease and deletes its keys. */
  readonly revokeLease: (id: bigint, options?: CallOptions) => Promise<LeaseRevokeReply>;
  /** Renews a lease once. `ttlSeconds` is 0 in the reply if the lease does not exist. */
  readonly keepAliveLease: (id: bigint, options?: CallOptions) => Promise<LeaseKeepAliveReply>;
  /** Returns a lease's remaining TTL. `ttlSeconds` is -1 if the lease does not exist. */
  readonly leaseTimeToLive: (
    id: bigint,
    options?: LeaseTimeToLiveOptions,
  ) => Promise<LeaseTimeToLiveReply>;
  /**
   * Lists the leases whose keys the user may read, by ascending id. The list comes from one node's
   * local state, which may be stale.
   */
  readonly leases: (options?: CallOptions) => Promise<LeaseListReply>;
  /** Grants a lease and keeps it alive. */
  readonly holdLease: (ttlSeconds: number, options?: LeaseGrantOptions) => Promise<HeldLease>;
  /** Starts keeping an existing lease alive. */
  readonly adoptLease: (id: bigint, options?: CallOptions) => Promise<HeldLease>;
  /** Makes all revisions below `revision` unreadable. */
  readonly compact: (revision: number, options?: CompactOptions) => Promise<CompactReply>;
  /** Returns one node's status. With `endpoint`, fails as soon as that node is unreachable. */
  readonly status: (options?: StatusOptions) => Promise<StatusReply>;
  /** Returns one node's metrics. With `endpoint`, fails as soon as that node is unreachable. */
  readonly metrics: (options?: StatusOptions) => Promise<MetricsReply>;
  /**
   * Sets one node's log level until it is set again or the node stops. With `endpoint`, fails as
   * soon as that node is unreachable.
   */
  readonly setLogLevel: (level: LogLevel, options?: StatusOptions) => Promise<LogLevelReply>;
  /** Returns one node's recent log events. With `endpoint`, fails as soon as it is unreachable. */
  readonly logTail: (options?: StatusOptions) => Promise<LogTailReply>;
  /** Returns a hash of one node's key history (etcd HashKV). */
  readonly hashKv: (options?: HashKvOptions) => Promise<HashKvReply>;
  /**
   * Returns the free space in one node's store to the file system. The node keeps serving, and
   * continues if the call times out. The default timeout is DEFRAG_TIMEOUT_MS.
   */
  readonly defragment: (options?: StatusOptions) => Promise<DefragmentReply>;
  /** Lists the active alarms. */
  readonly alarms: (options?: CallOptions) => Promise<AlarmsReply>;
  /** Disarms an alarm. The reply lists no alarm if it was not active. */
  readonly disarmAlarm: (alarm: Alarm, options?: CallOptions) => Promise<AlarmsReply>;
  /** Validates, enables or cancels a downgrade of the cluster to the previous release. */
  readonly downgrade: (request: DowngradeRequest, how?: CallOptions) => Promise<DowngradeReply>;
  /**
   * Lists up to SESSION_LIST_MAX sessions, starting at id `from`, with totals of the responses that
   * all sessions cache. Reads one node's local state, which may be stale.
   */
  readonly sessions: (options?: SessionListOptions) => Promise<SessionListReply>;
  /**
   * Ends a session. Its cached responses are discarded, and its writes fail with SessionExpired.
   * The reply says whether the session existed.
   */
  readonly endSession: (session: number, options?: CallOptions) => Promise<SessionEndReply>;
  /**
   * Streams a snapshot file (docs/internals/storage.md) of one node's state at one revision, over
   * a dedicated connection. The node keeps serving meanwhile. Without `timeoutMs`, there is no
   * deadline as long as data keeps arriving.
   *
   * @param take receives the file piece by piece and owns each piece. The next piece waits for its
   *   promise, and a rejection aborts the snapshot
   */
  readonly snapshot: (
    take: (piece: Buffer) => Promise<void> | void,
    options?: SnapshotOptions,
  ) => Promise<SavedSnapshot>;
  /** The key space of etcd's v2 API. */
  readonly v2: V2Requests;
  /** Transfers leadership to a voter. The reply comes from the old leader. */
  readonly moveLeader: (target: NodeId, options?: CallOptions) => Promise<MoveLeaderReply>;
  /**
   * Closes all connections. Requests in flight fail as if their connection was lost, watches end
   * with Stopped, and held leases are reported as lost.
   */
  readonly close: () => Promise<void>;
} & AsyncDisposable &
  MemberRequests &
  AuthRequests &
  AdminRequests;

/**
 * The methods that only send requests, which are all that recipes and kvorum's own programs need.
 *
 * @unlisted
 */
export type Client = Omit<
  ConnectedClient,
  | ('namespace' | 'text' | 'json' | 'collection' | 'transaction')
  | ('workQueue' | 'lock' | 'tryLock' | 'campaign')
  | keyof AsyncDisposable
>;

/** Options of `clients`. */
export type ClientsOptions = CallOptions & {
  /** The parts to report. Default: all. */
  readonly parts?: readonly ClientPart[] | undefined;
  /** Report only on this user. */
  readonly user?: string | undefined;
  /** Report only on this IP address. */
  readonly address?: string | undefined;
  /** Report only on keys with this prefix. */
  readonly prefix?: Bytes | undefined;
  /** Path segments by which load is grouped. Default: 2, as in `/registry/pods/`. */
  readonly depth?: number | undefined;
  /** Maximum rows per list, up to 1,000. Default: 20. */
  readonly limit?: number | undefined;
};

/** Selects the clients of one user, or those at one IP address. */
export type ClientSelector = { readonly user: string } | { readonly address: string };

/** The requests that find and stop noisy clients. They need the root role. */
export type AdminRequests = QuotaRequests & {
  /** Reports the load, connections, watches, slow requests and blocks of all members' clients. */
  readonly clients: (options?: ClientsOptions) => Promise<ClientsReply>;
  /** Closes connections on all members, except the one that carries this request. */
  readonly disconnectClients: (
    selector: ClientSelector | { readonly connection: string },
    options?: CallOptions,
  ) => Promise<ClientControlReply>;
  /**
   * Disconnects clients, and rejects their key, lease and watch requests for up to a day. Users
   * with the root role are exempt. The members in the reply's `missing` may not have the block.
   */
  readonly blockClients: (
    selector: ClientSelector,
    seconds: number,
    options?: CallOptions,
  ) => Promise<ClientControlReply>;
  /** Ends a block early. */
  readonly unblockClients: (
    selector: ClientSelector,
    options?: CallOptions,
  ) => Promise<ClientControlReply>;
};

/**
 * A Client with the requests that only kvorum's own commands send.
 *
 * @unlisted
 */
export type OperatorClient = Client & {
  /** Returns one node's history, log position and conflict. It needs no quorum. */
  readonly standing: (options?: StatusOptions) => Promise<StandingReply>;
  /** Returns one node's settings and CPU profiles. */
  readonly debug: (request: DebugRequest, options?: StatusOptions) => Promise<DebugReport>;
  /** Returns the times of revisions, and the revision at a time. It is linearizable. */
  readonly times: (request: TimesRequest, options?: CallOptions) => Promise<TimesReply>;
  /** Sends a request of `kvorum migrate` to a copy. */
  readonly copy: (request: CopyRequest, options?: CallOptions) => Promise<CopyReply>;
};
