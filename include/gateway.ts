/**
 * The gateway serves etcd's v3 API, as gRPC and JSON, on a separate port. It runs in its own thread
 * and is a client of its node over the native protocol.
 *
 * Clients see etcd's messages, error texts and status codes. This file has the gateway's limits and
 * the table that maps errors to gRPC codes.
 */

import { ERRORS, ErrorCode } from './errors.ts';

/**
 * The etcd version reported to clients. From 3.5.13 on, kube-apiserver and others use watch
 * progress requests, and kubeadm requires a minimum patch release. This is the release whose test
 * suites kvorum is checked against. `--report-version` overrides it.
 */
export const ETCD_VERSION = '3.6.13';

/** The etcd release that a gateway reports, and the responses that depend on it. */
export type EtcdRelease = {
  readonly version: string;
  /** The matching cluster version. */
  readonly clusterVersion: string;
  /** Without the patch level, `3.6`. */
  readonly minor: string;
  /** The previous minor version, such as `3.5`: this etcd release's downgrade target. */
  readonly previousMinor: string;
  /** etcd 3.6 has a newer JSON proxy and reports more details about a member. */
  readonly isBefore36: boolean;
};

/**
 * Parses an etcd version string.
 *
 * @returns undefined unless the version is 3.4 to 3.7, the releases whose API kvorum implements
 */
export function etcdRelease(version: string): EtcdRelease | undefined {
  const minor = Number(/^3\.([4-7])\.\d{1,4}$/.exec(version)?.[1]);
  if (Number.isNaN(minor)) return undefined;
  return {
    version,
    clusterVersion: `3.${minor}.0`,
    minor: `3.${minor}`,
    previousMinor: `3.${minor - 1}`,
    isBefore36: minor < 6,
  };
}

/** HTTP access rules of a gateway; `*` allows all (etcd's --cors and --host-whitelist). */
export type AccessRules = {
  /** Other origins whose pages may send requests, such as `https://example.com`. */
  readonly origins: readonly string[];
  /** Host names under which a browser is served, besides IP addresses and `localhost`. */
  readonly hosts: readonly string[];
  /** Whether etcd's API is served as JSON. */
  readonly hasJson: boolean;
};

/** The default access rules, which allow no other origin and no further host name. */
export const DEFAULT_ACCESS: AccessRules = { origins: [], hosts: [], hasJson: true };

/** Maximum bytes of a gRPC request message (etcd's --max-request-bytes plus 512 KiB). */
export const MESSAGE_BYTES_MAX = 2_097_152;

/**
 * Maximum objects, arrays and commas in a JSON request, counted before it is parsed. The largest
 * transaction fits with all its fields. TXN_PARTS_MAX also limits the list elements of any request.
 */
export const JSON_PARTS_MAX = 160_000;

/**
 * Maximum bytes of partly received requests across all connections. A request that would exceed it
 * fails with ResourceExhausted. The same limit applies separately to the inflated gzip messages of
 * calls in progress. Scales with memory.
 */
export const UNFINISHED_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Milliseconds that the gateway waits for its node to respond, in addition to two election
 * timeouts, as in etcd. A range may take longer.
 */
export const GATEWAY_TIMEOUT_MS = 5_000;

/**
 * Milliseconds that the gateway waits for its node to complete a login. A login may queue behind
 * others, and is delayed by up to 10 s after wrong passwords.
 */
export const LOGIN_TIMEOUT_MS = 60_000;

/**
 * Milliseconds that the gateway waits for a physical compaction: one day. etcd waits indefinitely;
 * the client has its own deadline.
 */
export const PHYSICAL_COMPACTION_TIMEOUT_MS = 24 * 3_600_000;

/**
 * Milliseconds within which a node must serve a local request or be considered hung: twenty times
 * the longest that one of its event-loop iterations may take.
 */
export const LIVE_TIMEOUT_MS = 2_000;

/** Milliseconds that the gateway waits for its node's metrics. Scrapes time out after 10 s. */
export const METRICS_TIMEOUT_MS = 5_000;

/**
 * Default maximum of client connections to the gateway; further ones are closed immediately. It
 * fits 200 Kubernetes API servers with about 50 each, while a quarter of them are being replaced.
 */
export const GATEWAY_CONNECTIONS_MAX = 14_000;

/** Default maximum of gateway connections from one address; further ones are closed. */
export const GATEWAY_CONNECTIONS_PER_ADDRESS_MAX = 5_000;

/** Maximum threads of a gateway. Three are enough to saturate a node. */
export const GATEWAY_THREADS_MAX = 16;

/**
 * Maximum unary calls in flight, a queue that the node drains in a second or two. For each further
 * one, the connection with the most queued work has a call fail with `too many requests`.
 */
export const UNARY_CALLS_MAX = 16_384;

/**
 * Bytes queued for a client at which its watches are paused. Events that the node has already sent
 * are still accepted, up to twice this amount. Lower once half of UNREAD_BYTES_MAX is used.
 */
export const STREAM_QUEUED_BYTES_MAX = 4 * 1024 * 1024;

/** Bytes of keys and values after which a page of a large response or of a RangeStream ends. */
export const STREAM_PAGE_BYTES = 1024 * 1024;

/** Bytes after which a page ends once half of UNREAD_BYTES_MAX is used. */
export const PAGED_RESPONSE_BYTES = 128 * 1024;

/**
 * Bytes of unread responses across a gateway's clients, excluding the largest backlog, at which
 * large reads and events wait. Scales with memory.
 */
export const UNREAD_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Maximum bytes in the gateway's response cache, which is valid while the node's state is unchanged
 * (src/gateway/http/response-cache.ts). Beyond it, the cache is cleared.
 */
export const RESPONSE_CACHE_BYTES_MAX = 8 * 1024 * 1024;

/**
 * A stream with more than STREAM_QUEUED_BYTES_MAX unread is ended when its client has sent more
 * than this many further requests and the backlog has grown by UNREAD_GROWTH_BYTES_MAX.
 */
export const UNREAD_REQUESTS_MAX = 1_000;

/** See UNREAD_REQUESTS_MAX. Covers 4 MiB of late events and some 100,000 small responses. */
export const UNREAD_GROWTH_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Maximum bytes of a stream's requests that wait for a watch to be created; beyond that the stream
 * is ended. Enough for a burst of 262,144 cancellations.
 */
export const WATCH_WAITING_BYTES_MAX = 32 * 1024 * 1024;

/** Bytes that a waiting watch request counts for, in addition to its keys and filters. */
export const WATCH_REQUEST_BYTES = 128;

/**
 * Maximum lease renewals that a gateway thread has in flight to its node; further ones are queued.
 * Half of CLIENT_INFLIGHT_MAX, so that a burst of renewals leaves capacity for other requests.
 */
export const RENEWALS_IN_FLIGHT_MAX = 2_048;

/**
 * Maximum pending lease renewals per gateway thread, about 32 bytes each; beyond that the stream
 * with the most is ended.
 */
export const RENEWALS_WAITING_MAX = 1_000_000;

/** Status codes of gRPC. */
export const GrpcCode = {
  Ok: 0,
  Canceled: 1,
  Unknown: 2,
  InvalidArgument: 3,
  DeadlineExceeded: 4,
  NotFound: 5,
  AlreadyExists: 6,
  PermissionDenied: 7,
  ResourceExhausted: 8,
  FailedPrecondition: 9,
  Aborted: 10,
  OutOfRange: 11,
  Unimplemented: 12,
  Internal: 13,
  Unavailable: 14,
  DataLoss: 15,
  Unauthenticated: 16,
} as const;
/** One of the values of GrpcCode. */
export type GrpcCode = (typeof GrpcCode)[keyof typeof GrpcCode];

/** The HTTP status for each gRPC code, indexed by code. etcd 3.6's JSON API uses 499 for code 1. */
export const HTTP_STATUS: readonly number[] = [
  ...[200, 408, 500, 400, 504, 404, 409, 403, 429],
  ...[400, 409, 400, 501, 500, 503, 500, 401],
];

/** The final status of a gRPC call. */
export type RpcStatus = { readonly code: GrpcCode; readonly message: string };

/** The gRPC code for each error, matching etcd. */
export const GRPC_CODES: ReadonlyMap<ErrorCode, GrpcCode> = new Map<ErrorCode, GrpcCode>([
  [ErrorCode.FrameTooShort, GrpcCode.Internal],
  [ErrorCode.FrameTooLong, GrpcCode.InvalidArgument],
  [ErrorCode.FrameUnknown, GrpcCode.Internal],
  [ErrorCode.FrameMalformed, GrpcCode.InvalidArgument],
  [ErrorCode.HelloExpected, GrpcCode.Internal],
  [ErrorCode.VersionMismatch, GrpcCode.Unavailable],
  [ErrorCode.ClusterMismatch, GrpcCode.FailedPrecondition],
  [ErrorCode.NodeMismatch, GrpcCode.Unavailable],
  [ErrorCode.RoleRefused, GrpcCode.Internal],
  [ErrorCode.TooManyConnections, GrpcCode.Unavailable],
  [ErrorCode.SlowReader, GrpcCode.Unavailable],
  [ErrorCode.KeyEmpty, GrpcCode.InvalidArgument],
  [ErrorCode.KeyTooLong, GrpcCode.InvalidArgument],
  [ErrorCode.RequestTooLarge, GrpcCode.InvalidArgument],
  [ErrorCode.Compacted, GrpcCode.OutOfRange],
  [ErrorCode.FutureRevision, GrpcCode.OutOfRange],
  [ErrorCode.KeyNotFound, GrpcCode.InvalidArgument],
  [ErrorCode.ValueProvided, GrpcCode.InvalidArgument],
  [ErrorCode.LeaseProvided, GrpcCode.InvalidArgument],
  [ErrorCode.LeaseNotFound, GrpcCode.NotFound],
  [ErrorCode.InvalidSort, GrpcCode.InvalidArgument],
  [ErrorCode.BadTransferee, GrpcCode.FailedPrecondition],
  [ErrorCode.NotLeader, GrpcCode.FailedPrecondition],
  [ErrorCode.LearnerRefused, GrpcCode.FailedPrecondition],
  [ErrorCode.ReplyTooLarge, GrpcCode.ResourceExhausted],
  [ErrorCode.TooManyOperations, GrpcCode.InvalidArgument],
  [ErrorCode.DuplicateKey, GrpcCode.InvalidArgument],
  [ErrorCode.InvalidCompare, GrpcCode.InvalidArgument],
  [ErrorCode.LeaseExists, GrpcCode.FailedPrecondition],
  [ErrorCode.LeaseTtlTooLarge, GrpcCode.OutOfRange],
  [ErrorCode.NoSpace, GrpcCode.ResourceExhausted],
  [ErrorCode.WatchExists, GrpcCode.InvalidArgument],
  [ErrorCode.WatchRangeEmpty, GrpcCode.InvalidArgument],
  [ErrorCode.TooManyWatches, GrpcCode.ResourceExhausted],
  [ErrorCode.SessionExpired, GrpcCode.Unavailable],
  [ErrorCode.SessionFull, GrpcCode.Unavailable],
  [ErrorCode.TooManySessions, GrpcCode.Unavailable],
  [ErrorCode.OutOfOrder, GrpcCode.Unavailable],
  [ErrorCode.AnswerGiven, GrpcCode.Unavailable],
  [ErrorCode.AnswerForgotten, GrpcCode.Unavailable],
  [ErrorCode.Cancelled, GrpcCode.Canceled],
  [ErrorCode.NoLeader, GrpcCode.Unavailable],
  [ErrorCode.LeaderChanged, GrpcCode.Unavailable],
  [ErrorCode.TimedOut, GrpcCode.Unavailable],
  // etcd 3.4 declares this code but sends Unknown.
  [ErrorCode.TooManyRequests, GrpcCode.ResourceExhausted],
  [ErrorCode.Stopped, GrpcCode.Unavailable],
  [ErrorCode.TransferFailed, GrpcCode.Unavailable],
  [ErrorCode.SnapshotFailed, GrpcCode.Unavailable],
  [ErrorCode.MemberNotFound, GrpcCode.NotFound],
  [ErrorCode.PeerUrlExists, GrpcCode.FailedPrecondition],
  [ErrorCode.InvalidPeerUrl, GrpcCode.InvalidArgument],
  // etcd declares FailedPrecondition and sends Unknown.
  [ErrorCode.NotEnoughStarted, GrpcCode.Unknown],
  [ErrorCode.UnhealthyCluster, GrpcCode.Unavailable],
  [ErrorCode.MemberNotLearner, GrpcCode.FailedPrecondition],
  [ErrorCode.LearnerNotReady, GrpcCode.FailedPrecondition],
  [ErrorCode.TooManyLearners, GrpcCode.FailedPrecondition],
  [ErrorCode.TooManyMembers, GrpcCode.FailedPrecondition],
  [ErrorCode.MemberRemoved, GrpcCode.NotFound],
  [ErrorCode.AlreadyConnected, GrpcCode.Unavailable],
  [ErrorCode.TlsExpected, GrpcCode.Unavailable],
  [ErrorCode.CertificateRefused, GrpcCode.Unavailable],
  [ErrorCode.ReplicaVacant, GrpcCode.Unavailable],
  [ErrorCode.ChangeUnderWay, GrpcCode.Unavailable],
  [ErrorCode.ClusterTooOld, GrpcCode.FailedPrecondition],
  [ErrorCode.CorruptCluster, GrpcCode.DataLoss],
  [ErrorCode.DataLoss, GrpcCode.DataLoss],
  [ErrorCode.DefragmentFailed, GrpcCode.FailedPrecondition],
  [ErrorCode.RateLimited, GrpcCode.ResourceExhausted],
  [ErrorCode.ClientBlocked, GrpcCode.PermissionDenied],
  [ErrorCode.Unreachable, GrpcCode.Unavailable],
  [ErrorCode.ConnectionLost, GrpcCode.Unavailable],
  [ErrorCode.DeadlineExceeded, GrpcCode.Unavailable],
  [ErrorCode.BadEndpoint, GrpcCode.InvalidArgument],
  [ErrorCode.NotHeld, GrpcCode.FailedPrecondition],
  [ErrorCode.BadCredentials, GrpcCode.FailedPrecondition],
  [ErrorCode.AuthFailed, GrpcCode.InvalidArgument],
  [ErrorCode.NoPasswordUser, GrpcCode.Unknown],
  [ErrorCode.InvalidAuthToken, GrpcCode.Unauthenticated],
  [ErrorCode.AuthOldRevision, GrpcCode.InvalidArgument],
  [ErrorCode.UserEmpty, GrpcCode.InvalidArgument],
  [ErrorCode.PermissionDenied, GrpcCode.PermissionDenied],
  [ErrorCode.AuthNotEnabled, GrpcCode.FailedPrecondition],
  [ErrorCode.InvalidAuthManagement, GrpcCode.InvalidArgument],
  [ErrorCode.RootUserMissing, GrpcCode.FailedPrecondition],
  [ErrorCode.RootRoleMissing, GrpcCode.FailedPrecondition],
  [ErrorCode.UserExists, GrpcCode.FailedPrecondition],
  [ErrorCode.UserNotFound, GrpcCode.FailedPrecondition],
  [ErrorCode.RoleEmpty, GrpcCode.InvalidArgument],
  [ErrorCode.RoleExists, GrpcCode.FailedPrecondition],
  [ErrorCode.RoleNotFound, GrpcCode.FailedPrecondition],
  [ErrorCode.RoleNotGranted, GrpcCode.FailedPrecondition],
  [ErrorCode.PermissionNotGiven, GrpcCode.InvalidArgument],
  [ErrorCode.PermissionNotGranted, GrpcCode.FailedPrecondition],
  [ErrorCode.AuthNameTooLong, GrpcCode.InvalidArgument],
  [ErrorCode.AuthFull, GrpcCode.ResourceExhausted],
  [ErrorCode.PasswordTooLong, GrpcCode.InvalidArgument],
  [ErrorCode.DowngradeTargetInvalid, GrpcCode.InvalidArgument],
  [ErrorCode.DowngradeUnderWay, GrpcCode.FailedPrecondition],
  [ErrorCode.DowngradeNone, GrpcCode.FailedPrecondition],
  [ErrorCode.DowngradeHasUsers, GrpcCode.FailedPrecondition],
  [ErrorCode.DowngradeHasPlacement, GrpcCode.FailedPrecondition],
  [ErrorCode.DowngradeHasV2, GrpcCode.FailedPrecondition],
  [ErrorCode.DowngradeHasOutsized, GrpcCode.FailedPrecondition],
  [ErrorCode.DowngradeHasQuotas, GrpcCode.FailedPrecondition],
  [ErrorCode.ReadOnlyCopy, GrpcCode.FailedPrecondition],
  [ErrorCode.CopySuperseded, GrpcCode.FailedPrecondition],
  [ErrorCode.CopyMismatch, GrpcCode.FailedPrecondition],
  [ErrorCode.QuotaExceeded, GrpcCode.ResourceExhausted],
  [ErrorCode.LimitNotFound, GrpcCode.NotFound],
  [ErrorCode.LimitInvalid, GrpcCode.InvalidArgument],
  [ErrorCode.TooManyLimits, GrpcCode.FailedPrecondition],
]);

/** etcd's message for a server-side request timeout. */
const TIMED_OUT = 'etcdserver: request timed out';

/** Message prefixes that identify the errors that etcd also has. */
const ETCD_PREFIXES = ['etcdserver: ', 'mvcc: ', 'auth: '];

/** Client library errors that mean the node did not respond in time. */
const TIMEOUT_CODES: readonly ErrorCode[] = [
  ErrorCode.DeadlineExceeded,
  ErrorCode.Unreachable,
  ErrorCode.ConnectionLost,
];

/**
 * Converts an error to the gRPC status that an etcd client expects.
 *
 * @param message the message to use if etcd has no such error
 */
export function statusOf(code: ErrorCode, message: string): RpcStatus {
  const grpcCode = GRPC_CODES.get(code) ?? GrpcCode.Unknown;
  if (TIMEOUT_CODES.includes(code)) return { code: grpcCode, message: TIMED_OUT };
  // etcd has no separate key limit; it reports an oversized key as an oversized request.
  const etcdCode = code === ErrorCode.KeyTooLong ? ErrorCode.RequestTooLarge : code;
  const text = ERRORS.get(etcdCode)?.text;
  const isEtcds = ETCD_PREFIXES.some((prefix) => text?.startsWith(prefix) === true);
  return { code: grpcCode, message: isEtcds && text !== undefined ? text : message };
}
