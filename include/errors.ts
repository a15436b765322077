/**
 * Errors between a client and a node, or between two nodes: each code's message and retry rule.
 * Re-exported by include/rpc.ts.
 */

import { ErrorCode, type ErrorInfo, Retry } from './error-codes.ts';
import { KEY_BYTES_MAX } from './key-values.ts';
import {
  LIMIT_TARGET_BYTES_MAX,
  OLD_PREFIX_QUOTAS_MAX,
  OLD_RATE_LIMITS_MAX,
  PREFIX_QUOTAS_MAX,
  RATE_LIMITS_MAX,
} from './quotas.ts';

export * from './error-codes.ts';

const { Safe, Unknown, Never } = Retry;

const UNSUPPORTED = 'kvorum: the previous release does not support';

/** The retry rule and the message of each error. A message matches etcd's if etcd has the error. */
const DESCRIPTIONS: Record<ErrorInfo['name'], readonly [retry: Retry, text: string]> = {
  FrameTooShort: [Never, 'frame too short'],
  FrameTooLong: [Never, 'frame too long'],
  FrameUnknown: [Never, 'unknown frame type'],
  FrameMalformed: [Never, 'malformed frame'],
  HelloExpected: [Never, 'the first frame on a connection must be HELLO'],
  VersionMismatch: [Never, 'protocol version mismatch'],
  ClusterMismatch: [Never, 'cluster ID mismatch'],
  NodeMismatch: [Never, 'node ID mismatch'],
  RoleRefused: [Never, 'connection role rejected'],
  TooManyConnections: [Safe, 'too many connections'],
  SlowReader: [Unknown, 'connection closed because the receiver is not reading its responses'],
  MemberRemoved: [Never, 'etcdserver: the member has been permanently removed from the cluster'],
  AlreadyConnected: [Safe, 'this node is already connected'],
  TlsExpected: [Never, 'this port requires TLS: connect with https://'],
  CertificateRefused: [Never, 'the certificate was rejected'],
  ReplicaVacant: [Never, 'the replica knows of no cluster'],
  KeyEmpty: [Never, 'etcdserver: key is not provided'],
  KeyTooLong: [Never, `kvorum: key exceeds the limit of ${KEY_BYTES_MAX} bytes`],
  RequestTooLarge: [Never, 'etcdserver: request is too large'],
  Compacted: [Never, 'etcdserver: mvcc: required revision has been compacted'],
  FutureRevision: [Never, 'etcdserver: mvcc: required revision is a future revision'],
  KeyNotFound: [Never, 'etcdserver: key not found'],
  ValueProvided: [Never, 'etcdserver: value is provided'],
  LeaseProvided: [Never, 'etcdserver: lease is provided'],
  LeaseNotFound: [Never, 'etcdserver: requested lease not found'],
  InvalidSort: [Never, 'etcdserver: invalid sort option'],
  BadTransferee: [Never, 'etcdserver: bad leader transferee'],
  NotLeader: [Safe, 'etcdserver: not leader'],
  LearnerRefused: [Safe, 'etcdserver: rpc not supported for learner'],
  ReplyTooLarge: [Never, 'kvorum: the response is too large: set a limit'],
  TooManyOperations: [Never, 'etcdserver: too many operations in txn request'],
  DuplicateKey: [Never, 'etcdserver: duplicate key given in txn request'],
  InvalidCompare: [Never, 'kvorum: unknown compare target or result'],
  LeaseExists: [Never, 'etcdserver: lease already exists'],
  LeaseTtlTooLarge: [Never, 'etcdserver: too large lease TTL'],
  NoSpace: [Never, 'etcdserver: mvcc: database space exceeded'],
  WatchExists: [Never, 'mvcc: duplicate watch ID provided on the WatchStream'],
  WatchRangeEmpty: [Never, 'mvcc: watcher range is empty'],
  TooManyWatches: [Never, 'kvorum: too many watches'],
  SessionExpired: [Never, 'kvorum: the session of this write has expired'],
  SessionFull: [
    Never,
    'kvorum: the session has too many unacknowledged responses: acknowledge earlier writes',
  ],
  TooManySessions: [Safe, 'kvorum: too many sessions'],
  OutOfOrder: [Safe, 'kvorum: an earlier write of the session is missing: resend them in order'],
  AnswerGiven: [
    Never,
    'kvorum: the client already acknowledged this write, so its response is unavailable',
  ],
  AnswerForgotten: [Never, 'kvorum: this write took effect, but its response was not stored'],
  Cancelled: [Never, 'kvorum: request cancelled'],
  NoLeader: [Safe, 'etcdserver: no leader'],
  LeaderChanged: [Unknown, 'etcdserver: leader changed'],
  TimedOut: [Unknown, 'etcdserver: request timed out'],
  TooManyRequests: [Safe, 'etcdserver: too many requests'],
  Stopped: [Unknown, 'etcdserver: server stopped'],
  TransferFailed: [Safe, 'kvorum: the leader transfer did not finish'],
  SnapshotFailed: [Safe, 'kvorum: the snapshot transfer failed'],
  MemberNotFound: [Never, 'etcdserver: member not found'],
  PeerUrlExists: [Never, 'etcdserver: Peer URLs already exists'],
  InvalidPeerUrl: [Never, 'etcdserver: given member URLs are invalid'],
  NotEnoughStarted: [
    Never,
    'etcdserver: re-configuration failed due to not enough started members',
  ],
  UnhealthyCluster: [Never, 'etcdserver: unhealthy cluster'],
  MemberNotLearner: [Never, 'etcdserver: can only promote a learner member'],
  LearnerNotReady: [
    Never,
    'etcdserver: can only promote a learner member which is in sync with leader',
  ],
  TooManyLearners: [Never, 'etcdserver: too many learner members in cluster'],
  TooManyMembers: [Never, 'kvorum: too many members'],
  ChangeUnderWay: [Safe, 'kvorum: another membership change is in progress'],
  ClusterTooOld: [
    Never,
    'kvorum: some members do not know this yet: ' + 'upgrade all of them before using this feature',
  ],
  CorruptCluster: [Safe, 'etcdserver: corrupt cluster'],
  DataLoss: [Unknown, "kvorum: the member's store is corrupt"],
  DefragmentFailed: [Never, 'kvorum: defragmentation failed'],
  RateLimited: [Safe, 'kvorum: rate limit exceeded'],
  ClientBlocked: [Never, 'kvorum: an operator has blocked this client'],
  Unreachable: [Safe, 'no endpoint could be reached'],
  ConnectionLost: [Unknown, 'connection lost'],
  DeadlineExceeded: [Unknown, 'context deadline exceeded'],
  BadEndpoint: [Never, 'bad endpoint'],
  NotHeld: [Never, 'kvorum: the lock, leadership or registration is no longer held'],
  BadCredentials: [Never, 'a certificate, key, CA or revocation list cannot be used'],
  ClusterRestored: [
    Never,
    'kvorum: the cluster was restored or recovered by force, so earlier revisions, leases ' +
      'and locks are invalid: read again',
  ],
  // The caller must log in or be granted permission first.
  AuthFailed: [Never, 'etcdserver: authentication failed, invalid user ID or password'],
  NoPasswordUser: [Never, 'auth: authentication failed, password was given for no password user'],
  InvalidAuthToken: [Never, 'etcdserver: invalid auth token'],
  AuthOldRevision: [Never, 'etcdserver: revision of auth store is old'],
  UserEmpty: [Never, 'etcdserver: user name is empty'],
  PermissionDenied: [Never, 'etcdserver: permission denied'],
  AuthNotEnabled: [Never, 'etcdserver: authentication is not enabled'],
  InvalidAuthManagement: [Never, 'etcdserver: invalid auth management'],
  RootUserMissing: [Never, 'etcdserver: root user does not exist'],
  RootRoleMissing: [Never, 'etcdserver: root user does not have root role'],
  UserExists: [Never, 'etcdserver: user name already exists'],
  UserNotFound: [Never, 'etcdserver: user name not found'],
  RoleEmpty: [Never, 'etcdserver: role name is empty'],
  RoleExists: [Never, 'etcdserver: role name already exists'],
  RoleNotFound: [Never, 'etcdserver: role name not found'],
  RoleNotGranted: [Never, 'etcdserver: role is not granted to the user'],
  PermissionNotGiven: [Never, 'etcdserver: permission not given'],
  PermissionNotGranted: [Never, 'etcdserver: permission is not granted to the role'],
  AuthNameTooLong: [Never, 'kvorum: user or role name exceeds the limit of 256 bytes'],
  AuthFull: [Never, 'kvorum: too many users, roles or permissions'],
  PasswordTooLong: [Never, 'kvorum: password exceeds the limit of 72 bytes'],
  DowngradeTargetInvalid: [Never, 'etcdserver: invalid downgrade target version'],
  DowngradeUnderWay: [Never, 'etcdserver: cluster has a downgrade job in progress'],
  DowngradeNone: [Never, 'etcdserver: no inflight downgrade job'],
  DowngradeHasUsers: [Never, `${UNSUPPORTED} users and roles: disable auth and delete them first`],
  DowngradeHasV2: [Never, `${UNSUPPORTED} v2 API keys: delete them first`],
  DowngradeHasOutsized: [
    Never,
    `${UNSUPPORTED} keys over 1,900 bytes or key-value pairs over 1.5 MiB: delete them, ` +
      'then compact to a later revision',
  ],
  DowngradeHasQuotas: [
    Never,
    `${UNSUPPORTED} more than ${OLD_PREFIX_QUOTAS_MAX} quotas or ` +
      `${OLD_RATE_LIMITS_MAX} rate limits: delete the others first`,
  ],
  DowngradeHasPlacement: [
    Never,
    `${UNSUPPORTED} zones and leader priorities: reset them first, with ` +
      'member update ID --zone "" --leader-priority 1',
  ],
  QuotaExceeded: [
    Never,
    'kvorum: prefix quota exceeded: delete keys or raise the quota (kvorum quota list)',
  ],
  LimitNotFound: [
    Never,
    'kvorum: no such quota or rate limit: give its prefix or user exactly as listed',
  ],
  LimitInvalid: [
    Never,
    'kvorum: a quota or rate limit needs a level above 0, no soft level above its hard ' +
      `level, and a prefix or non-empty user name of at most ${LIMIT_TARGET_BYTES_MAX} bytes`,
  ],
  TooManyLimits: [
    Never,
    `kvorum: a cluster can have at most ${PREFIX_QUOTAS_MAX} quotas and ` +
      `${RATE_LIMITS_MAX} rate limits (${OLD_PREFIX_QUOTAS_MAX} and ${OLD_RATE_LIMITS_MAX} ` +
      'during an upgrade from 0.11 or a downgrade): delete one first',
  ],
  ReadOnlyCopy: [
    Never,
    'kvorum: this cluster is fenced or a read-only copy: kvorum status shows which, and the ' +
      'command that makes it writable',
  ],
  CopySuperseded: [
    Never,
    'kvorum: a later kvorum migrate has taken over this copy: run one at a time',
  ],
  CopyMismatch: [
    Never,
    'kvorum: the copy differs from its source: restore a new snapshot with --copy',
  ],
};

/** Every error code with its retry rule and text. */
export const ERRORS: ReadonlyMap<ErrorCode, ErrorInfo> = new Map(
  (Object.keys(DESCRIPTIONS) as ErrorInfo['name'][]).map((name) => {
    const [retry, text] = DESCRIPTIONS[name];
    return [ErrorCode[name], { name, retry, text }];
  }),
);

const BRAND = Symbol.for('kvorum.KvorumError');

function isInstance(this: unknown, value: unknown): boolean {
  if (this !== KvorumError) return Function.prototype[Symbol.hasInstance].call(this, value);
  return typeof value === 'object' && value !== null && BRAND in value;
}

/** An error with a protocol error code. Distinguish errors by `code`, never by message. */
export class KvorumError extends Error {
  override readonly name = 'KvorumError';
  readonly code: ErrorCode;
  /** The name of `code`, such as `Compacted`. Undefined for a code of a newer release. */
  readonly codeName?: keyof typeof ErrorCode | undefined;

  static {
    Object.defineProperty(KvorumError.prototype, BRAND, { value: true });
    // `instanceof` also accepts the errors of another copy of this class. A program can load
    // several: from kvorum and kvorum-client, or as ES module and CommonJS.
    Object.defineProperty(KvorumError, Symbol.hasInstance, { value: isInstance });
  }

  /**
   * @param code the error code
   * @param detail the message; defaults to the code's standard message
   */
  constructor(code: ErrorCode, detail?: string, options?: ErrorOptions) {
    super(detail ?? ERRORS.get(code)?.text ?? `error ${code}`, options);
    this.code = code;
    this.codeName = ERRORS.get(code)?.name;
  }

  /** Whether the failed request can be retried safely. */
  get retry(): Retry {
    return ERRORS.get(this.code)?.retry ?? Retry.Unknown;
  }
}
