/**
 * Role-based access control (RBAC): users, roles and permissions (etcd v3 Auth). Re-exported by
 * include/kvstore.ts.
 *
 * Auth data is replicated state: log entries change it, it is identical on all members, and every
 * snapshot includes it. A write is authorized when it is applied, against the permissions at that
 * log position. A read is authorized on the member that serves it.
 *
 * - A user has roles, and a role has permissions. A user's access is the union of those
 *   permissions, so adjacent ranges merge.
 * - A deny rule overrides every allow rule, whichever roles they belong to.
 * - The `root` role may do everything; deny rules do not apply to it.
 * - While authentication is disabled, every request is allowed and the principal is ignored.
 *
 * The store never sees plaintext passwords or a clock: it receives password hashes, and log entries
 * that list expired tokens.
 */

import type { ErrorCode } from './errors.ts';

/** Name of the user that must exist, and of the role it must have, before auth can be enabled. */
export const ROOT = 'root';

/**
 * Maximum bytes of a user or role name. An email address has up to 254, a certificate CN 64. A
 * longer name fails with AuthNameTooLong.
 */
export const AUTH_NAME_BYTES_MAX = 256;

/** Maximum bytes of a password hash. A bcrypt hash has 60. */
export const PASSWORD_HASH_BYTES_MAX = 256;

/**
 * Maximum number of users. All are held in memory, about 300 bytes each, and one response lists all
 * their names. More fail with AuthFull.
 */
export const USERS_MAX = 10_000;

/**
 * Maximum number of roles. All are held in memory, and one response lists all their names. More
 * fail with AuthFull.
 */
export const ROLES_MAX = 10_000;

/**
 * Maximum roles per user. Every permission check searches each of them. More fail with AuthFull.
 */
export const USER_ROLES_MAX = 32;

/**
 * Maximum permissions per role. A role's permissions are stored as one record. More fail with
 * AuthFull.
 */
export const ROLE_PERMISSIONS_MAX = 1_000;

/**
 * Maximum total bytes of the keys and range ends in one role's permissions. More fail with
 * AuthFull.
 */
export const ROLE_BYTES_MAX = 4_000_000;

/**
 * Maximum tokens per user; beyond it, the user's oldest token is revoked. Each run of a command
 * that logs in creates a token, which lives for minutes.
 */
export const USER_TOKENS_MAX = 10_000;

/** Maximum tokens of all users, about 200 bytes each; beyond it, the oldest token is revoked. */
export const TOKENS_MAX = 100_000;

/** Bytes of a token's digest (SHA-256). */
export const TOKEN_DIGEST_BYTES = 32;

/** Bytes of the secret with which gateways authenticate to other members. */
export const CLUSTER_SECRET_BYTES = 32;

/** The `authRevision` of a certificate's user, which no change of a password makes too old. */
export const CERTIFICATE_REVISION: number = Number.MAX_SAFE_INTEGER;

// ---- principals ----

/** An authenticated user. */
export type Identity = {
  readonly user: string;
  /**
   * The store's auth revision (AuthStatus.revision) when the user authenticated, at least 1. For a
   * token it is the revision at each request, and for a certificate CERTIFICATE_REVISION.
   *
   * If the user was recreated or the password changed since then, requests fail with
   * AuthOldRevision and the user must log in again. Other changes take effect without a new login.
   */
  readonly authRevision: number;
  /**
   * True if an authenticated gateway asserts this identity on a client's behalf. A gateway numbers
   * all its clients' writes in its own sessions.
   */
  readonly isVouchedFor: boolean;
};

/**
 * The principal of the cluster itself, which may do everything. Used by a leader that proposes for
 * itself or for a member, and by a gateway that opens its own session. A connection cannot become
 * this principal by claiming to be it.
 */
export const CLUSTER = 'cluster';

/** The principal of a request: a user, the cluster, or undefined for an anonymous caller. */
export type Principal = Identity | typeof CLUSTER | undefined;

// ---- stored state ----

/** The access that a permission covers (etcd Permission.Type). */
export const PermissionType = { Read: 0, Write: 1, ReadWrite: 2 } as const;
/** One of the values of PermissionType. */
export type PermissionType = (typeof PermissionType)[keyof typeof PermissionType];

/**
 * A rule for a key, a range, a prefix, or all keys from `key` on (etcd Permission); see
 * NO_RANGE_END and FROM_KEY. A role has at most one rule per `key` and `rangeEnd`.
 */
export type Permission = {
  readonly type: PermissionType;
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
  /** True for a deny rule, which overrides all allow rules. etcd has no deny rules. */
  readonly isDenial: boolean;
};

/** A user. The password hash is available only through Auth.passwordHash. */
export type User = {
  readonly name: string;
  /** Role names, in byte order. */
  readonly roles: readonly string[];
  readonly hasPassword: boolean;
  /** The auth revision at which the user was created or the password was last set. */
  readonly passwordRevision: number;
};

/** A role. */
export type Role = {
  readonly name: string;
  /** Sorted by key, then by rangeEnd. */
  readonly permissions: readonly Permission[];
  /**
   * If true, a range that the role's users may read only in part returns the readable part. If
   * false, the range is rejected, as it always is in etcd.
   */
  readonly filtersRanges: boolean;
};

/** Whether authentication is enabled, and the auth revision (etcd AuthStatusResponse). */
export type AuthStatus = {
  readonly isEnabled: boolean;
  /** Counts auth changes, from 1 (etcd's authRevision). Token changes do not count. */
  readonly revision: number;
};

// ---- changes: log entries ----

/** The kind of an auth change. The values are used in the log and on the wire. */
export const AuthAction = {
  Enable: 1,
  Disable: 2,
  UserAdd: 3,
  UserDelete: 4,
  UserPassword: 5,
  UserGrantRole: 6,
  UserRevokeRole: 7,
  RoleAdd: 8,
  RoleDelete: 9,
  RoleGrantPermission: 10,
  RoleRevokePermission: 11,
  RoleFilterRanges: 12,
  TokenGrant: 13,
  TokenEnd: 14,
} as const;
/** One of the values of AuthAction. */
export type AuthAction = (typeof AuthAction)[keyof typeof AuthAction];

/** Changes users, roles or tokens, or enables or disables auth. Each request is one log entry. */
export type AuthRequest =
  /**
   * The proposer generates `secret` randomly; the store adopts it if it has none yet. Enabling
   * again has no other effect, which lets a leader give a secret to a cluster restored from a
   * backup.
   */
  | { readonly action: typeof AuthAction.Enable; readonly secret: Buffer }
  /** Revokes all tokens. */
  | { readonly action: typeof AuthAction.Disable }
  /** An empty hash creates a user without a password, who can log in only by certificate. */
  | {
      readonly action: typeof AuthAction.UserAdd;
      readonly user: string;
      readonly passwordHash: string;
    }
  | { readonly action: typeof AuthAction.UserDelete; readonly user: string }
  /** Revokes the user's tokens. A user without a password stays without one, as in etcd. */
  | {
      readonly action: typeof AuthAction.UserPassword;
      readonly user: string;
      readonly passwordHash: string;
    }
  | {
      readonly action: typeof AuthAction.UserGrantRole | typeof AuthAction.UserRevokeRole;
      readonly user: string;
      readonly role: string;
    }
  | {
      readonly action: typeof AuthAction.RoleAdd | typeof AuthAction.RoleDelete;
      readonly role: string;
    }
  /** Replaces the role's existing rule for the same keys. */
  | {
      readonly action: typeof AuthAction.RoleGrantPermission;
      readonly role: string;
      readonly permission: Permission;
    }
  | {
      readonly action: typeof AuthAction.RoleRevokePermission;
      readonly role: string;
      readonly key: Buffer;
      readonly rangeEnd: Buffer;
    }
  | {
      readonly action: typeof AuthAction.RoleFilterRanges;
      readonly role: string;
      readonly filtersRanges: boolean;
    }
  /**
   * Records a login: all members then recognize the token by its SHA-256. `authRevision` is the
   * revision at which the password was checked (see Identity). Proposed by the cluster.
   */
  | {
      readonly action: typeof AuthAction.TokenGrant;
      readonly user: string;
      readonly authRevision: number;
      readonly digest: Buffer;
    }
  /** Removes tokens, such as those that went unused for their TTL. Proposed by the cluster. */
  | { readonly action: typeof AuthAction.TokenEnd; readonly digests: readonly Buffer[] };

/** The result of an auth change: the store's revision, which the change does not advance. */
export type AuthResult = { readonly revision: number };

// ---- queries: any member serves them, linearizably, so they need a quorum ----

/** The kind of an auth query. The values are used on the wire. */
export const AuthQueryKind = {
  Status: 1,
  UserGet: 2,
  UserList: 3,
  RoleGet: 4,
  RoleList: 5,
} as const;
/** One of the values of AuthQueryKind. */
export type AuthQueryKind = (typeof AuthQueryKind)[keyof typeof AuthQueryKind];

/** A query about users or roles. `name` is empty unless the query is about one user or role. */
export type AuthQuery = { readonly question: AuthQueryKind; readonly name: string };

/** The result of an AuthQuery. Fields that the query did not request are empty. */
export type AuthQueryResult = {
  readonly status: AuthStatus;
  /** All users, all roles, or one user's roles, in byte order. */
  readonly names: readonly string[];
  /** The role's permissions. Deny rules must be omitted from responses to etcd clients. */
  readonly permissions: readonly Permission[];
  readonly filtersRanges: boolean;
};

// ---- the store's interface ----

/** The keys of a request: one key, a range, or all keys from `key` on. */
export type KeySpan = { readonly key: Buffer; readonly rangeEnd: Buffer };

/**
 * Store.auth: a member's users, roles and permissions as of the last applied entry.
 *
 * authorize in src/kvstore/auth/check-access.ts authorizes a request; it knows which keys each
 * request type accesses. It is called:
 *
 * - for each write at apply time, by applyCommand (src/node/state-machine/apply-command.ts), with
 *   the principal recorded in the entry. The check before proposing is only an optimization;
 * - when a read is served, and before each further step of a long read if `status().revision` has
 *   changed;
 * - when a watch is created, and again for every watch whenever `status().revision` changes.
 */
export type Auth = {
  readonly status: () => AuthStatus;
  /** Returns the memory of all users and roles, in bytes. */
  readonly sizeBytes: () => number;
  /** Applies an auth change. checkAuthRequest (next to authorize) authorizes it. */
  readonly apply: (request: AuthRequest) => AuthResult | ErrorCode;
  /**
   * Runs the authorization check of a write that is being applied. If the check finds corruption,
   * the store halts, as it does when the write itself finds it.
   */
  readonly runCheck: (check: () => ErrorCode | 0) => ErrorCode | 0;
  /** Runs a query. Root may query everything; other users only themselves and their roles. */
  readonly runQuery: (principal: Principal, query: AuthQuery) => AuthQueryResult | ErrorCode;
  /** Returns the named user, or undefined if there is none. */
  readonly user: (name: string) => User | undefined;
  /** Returns a user's bcrypt hash, or undefined if the user does not exist or has no password. */
  readonly passwordHash: (name: string) => string | undefined;
  /** Returns the owner of the token with this SHA-256, or undefined if it is unknown or expired. */
  readonly tokenUser: (digest: Buffer) => string | undefined;
  /** Visits the digest of every token, oldest first. Used to track token expiry. */
  readonly visitTokens: (visit: (digest: Buffer, user: string) => void) => void;
  /** Returns the secret that gateways authenticate with; undefined until auth is first enabled. */
  readonly secret: () => Buffer | undefined;
  /** Checks that the principal has `type` access to all `keys`. @returns an error code, or 0 */
  readonly checkKeys: (principal: Principal, type: PermissionType, keys: KeySpan) => ErrorCode | 0;
  /**
   * Checks that the principal has `type` access to all keys attached to a lease.
   * @returns an error code, or 0
   * @throws StoreCorruption
   */
  readonly checkLease: (principal: Principal, type: PermissionType, lease: bigint) => ErrorCode | 0;
  /** Checks that the principal is a valid user, of any permissions. @returns an error code, or 0 */
  readonly checkUser: (principal: Principal) => ErrorCode | 0;
  /** Checks that the principal has the root role. @returns an error code, or 0 */
  readonly checkRoot: (principal: Principal) => ErrorCode | 0;
  /** Returns the parts of a range that the principal may read, in key order; possibly none. */
  readonly readableParts: (principal: Principal, keys: KeySpan) => readonly KeySpan[] | ErrorCode;
  /** Returns true if one of the principal's roles has `filtersRanges` set. */
  readonly filtersRanges: (principal: Principal) => boolean;
  /**
   * Checks that the principal may write in a session. A session has one owner, because its cached
   * responses reveal values: the principal that opened it or, if auth was disabled then, the first
   * one to use it.
   * @returns an error code, or 0
   */
  readonly claimSession: (principal: Principal, session: number) => ErrorCode | 0;
};
