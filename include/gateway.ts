/**
 * The gateway: etcd v3's API, gRPC and JSON, on a port of its own. A gateway is a client of its
 * node: it runs in a thread of its own and reaches the node by the native protocol.
 *
 * What a client sees is etcd's: messages, texts, codes. How errors are told stands here, in one
 * table.
 */

import { ERRORS, ErrorCode } from './errors.ts';

/**
 * The version of etcd that this stands for, told to clients: from 3.5.13 on kube-apiserver and
 * others use requests for progress. `--report-version` makes a gateway claim another.
 */
export const ETCD_VERSION = '3.6.0';

/** A release of etcd that a gateway claims to be, and what it answers differently for it. */
export type EtcdRelease = {
  readonly version: string;
  /** The cluster version that goes with it. */
  readonly clusterVersion: string;
  /** Without the patch level, `3.6`. */
  readonly minor: string;
  /** The one before it, `3.5`: what etcd of this release can go back to. */
  readonly before: string;
  /** 3.6 has a newer proxy in front of JSON, and tells more of a member. */
  readonly isBefore36: boolean;
};

/**
 * The release that a version names.
 *
 * @returns undefined when it is none of 3.4 to 3.7, whose API this is
 */
export function etcdRelease(version: string): EtcdRelease | undefined {
  const minor = Number(/^3\.([4-7])\.\d{1,4}$/.exec(version)?.[1]);
  if (Number.isNaN(minor)) return undefined;
  return {
    version,
    clusterVersion: `3.${minor}.0`,
    minor: `3.${minor}`,
    before: `3.${minor - 1}`,
    isBefore36: minor < 6,
  };
}

/** Who may ask a gateway over HTTP; `*` allows all (etcd's --cors and --host-whitelist). */
export type AccessRules = {
  /** Where pages come from, such as `https://example.com`. */
  readonly origins: readonly string[];
  /** What clients call this machine, without a port. */
  readonly hosts: readonly string[];
  /** Whether etcd's API is served as JSON. */
  readonly hasJson: boolean;
};

/** What holds when no flags say otherwise. */
export const OPEN_ACCESS: AccessRules = { origins: ['*'], hosts: ['*'], hasJson: true };

/** Most bytes of a request's message (etcd --max-request-bytes and 512 KiB). */
export const MESSAGE_BYTES_MAX = 2_097_152;

/** Most bytes of requests that are not whole, of all connections. */
export const UNFINISHED_BYTES_MAX = 256 * 1024 * 1024;

/** Milliseconds until a request fails that its node does not answer (etcd: 5 s + 2 elections). */
export const GATEWAY_TIMEOUT_MS = 7_000;

/**
 * Milliseconds until a login fails that its node does not answer: it may have to wait behind
 * others, and rests up to 10 s after wrong passwords.
 */
export const LOGIN_TIMEOUT_MS = 60_000;

/**
 * Milliseconds until a compaction fails that waits for the removal of what is compacted: a day.
 * etcd waits for it without a limit; who asked has a deadline of its own.
 */
export const PHYSICAL_COMPACTION_TIMEOUT_MS = 24 * 3_600_000;

/**
 * Milliseconds a node has to answer from its own state before it counts as hung: twice what its
 * slowest turn of the event loop may take, ten times over.
 */
export const LIVE_TIMEOUT_MS = 2_000;

/** Milliseconds its cluster has to confirm a read before the node counts as not ready (etcd's). */
export const READY_TIMEOUT_MS = GATEWAY_TIMEOUT_MS;

/** Milliseconds a node has to say its metrics: scrapes give up after 10 s. */
export const METRICS_TIMEOUT_MS = 5_000;

/**
 * Most connections of clients of the gateway unless it is told otherwise; further ones are closed
 * at once.
 */
export const GATEWAY_CONNECTIONS_MAX = 10_000;

/** Most of them from one address. */
export const GATEWAY_CONNECTIONS_PER_ADDRESS_MAX = 5_000;

/** Most threads of a gateway. A node is busy with what three bring it. */
export const GATEWAY_THREADS_MAX = 16;

/**
 * Most unary calls under way; further ones are refused with `too many requests`. The node reads on
 * while CLIENT_INFLIGHT_MAX requests of its gateway are unanswered: four times as many is a queue
 * that it works off in a second or two.
 */
export const UNARY_CALLS_MAX = 16_384;

/**
 * Bytes waiting for a client at which its watches wait as well. What its node has sent them by
 * then is taken, up to twice as much.
 */
export const STREAM_QUEUED_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Bytes of answers that a client leaves unread on a connection at which no read begins for it, and
 * those under way are taken back until it reads.
 */
export const OUTBOX_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Most bytes of answers that all clients of a gateway leave unread, besides what the largest leaves
 * (one answer may be RANGE_BYTES_MAX): beyond, who has read nothing for the longest is cut.
 */
export const UNREAD_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Most bytes of answers that a gateway keeps while its node's state is the same, to give them again
 * (src/gateway/http/kept-answers.ts); beyond, it begins anew.
 */
export const KEPT_ANSWERS_BYTES_MAX = 8 * 1024 * 1024;

/**
 * A stream with more than STREAM_QUEUED_BYTES_MAX unread is ended when its client has sent more
 * than this many further requests and the backlog has grown by UNREAD_GROWTH_BYTES_MAX.
 */
export const UNREAD_REQUESTS_MAX = 1_000;

/** See UNREAD_REQUESTS_MAX. Covers 4 MiB of late events and some 100,000 small responses. */
export const UNREAD_GROWTH_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Most bytes of a stream's requests that wait for a watch to be created; beyond that the stream is
 * ended. Enough for a burst of 262,144 cancellations.
 */
export const WATCH_WAITING_BYTES_MAX = 32 * 1024 * 1024;

/** Bytes that a waiting watch request counts for, in addition to its keys and filters. */
export const WATCH_REQUEST_BYTES = 128;

/**
 * Most lease renewals that a gateway thread has at its node; further ones are queued. Half of
 * CLIENT_INFLIGHT_MAX, so that a burst of renewals leaves room for other requests.
 */
export const RENEWALS_IN_FLIGHT_MAX = 2_048;

/**
 * Most lease renewals without a response in a gateway thread, some 32 bytes each; beyond that the
 * stream with the most is ended.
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

/** The HTTP status that stands for each code of gRPC, by the code; JSON of 3.6 has 499 for 1. */
export const HTTP_STATUS: readonly number[] = [
  ...[200, 408, 500, 400, 504, 404, 409, 403, 429],
  ...[400, 409, 400, 501, 500, 503, 500, 401],
];

/** How a call ended. */
export type RpcStatus = { readonly code: GrpcCode; readonly message: string };

/** The code of gRPC for each error, as etcd has it. */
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
  [ErrorCode.AnswerGiven, GrpcCode.Unavailable],
  [ErrorCode.AnswerForgotten, GrpcCode.Unavailable],
  [ErrorCode.Cancelled, GrpcCode.Canceled],
  [ErrorCode.NoLeader, GrpcCode.Unavailable],
  [ErrorCode.LeaderChanged, GrpcCode.Unavailable],
  [ErrorCode.TimedOut, GrpcCode.Unavailable],
  // etcd 3.4 declares it and sends Unknown.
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
  [ErrorCode.ChangeUnderWay, GrpcCode.Unavailable],
  [ErrorCode.ClusterTooOld, GrpcCode.FailedPrecondition],
  [ErrorCode.CorruptCluster, GrpcCode.DataLoss],
  [ErrorCode.DataLoss, GrpcCode.DataLoss],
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
  [ErrorCode.DowngradeHasV2, GrpcCode.FailedPrecondition],
  [ErrorCode.DowngradeHasOutsized, GrpcCode.FailedPrecondition],
]);

/** What etcd says when its own time for a request is over. */
const TIMED_OUT = 'etcdserver: request timed out';

/** How the texts of errors begin that etcd has too. */
const ETCD_PREFIXES = ['etcdserver: ', 'mvcc: ', 'auth: '];

/** Errors of the client library that mean that the node did not answer in time. */
const OVERDUE: readonly ErrorCode[] = [
  ErrorCode.DeadlineExceeded,
  ErrorCode.Unreachable,
  ErrorCode.ConnectionLost,
];

/**
 * How an error is told to a client of etcd.
 *
 * @param message the text of an error that etcd does not have
 */
export function statusOf(code: ErrorCode, message: string): RpcStatus {
  const grpcCode = GRPC_CODES.get(code) ?? GrpcCode.Unknown;
  if (OVERDUE.includes(code)) return { code: grpcCode, message: TIMED_OUT };
  // To etcd a key is too long where a request is.
  const etcdCode = code === ErrorCode.KeyTooLong ? ErrorCode.RequestTooLarge : code;
  const text = ERRORS.get(etcdCode)?.text;
  const isEtcds = ETCD_PREFIXES.some((prefix) => text?.startsWith(prefix) === true);
  return { code: grpcCode, message: isEtcds && text !== undefined ? text : message };
}
