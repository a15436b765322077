/**
 * The client library's API for managing users and roles. Re-exported by include/client.ts.
 * include/auth.ts describes the RBAC model.
 *
 * Errors match etcd's: UserExists, UserNotFound, RoleNotFound and so on.
 */

import type { AuthQuery, AuthRequest, Permission, PermissionType } from './auth.ts';
import type { Bytes, CallOptions, KeySpan } from './client-data.ts';
import type { AuthQueryReply, AuthReply, LoginReply, ReplyHeader } from './rpc.ts';

/** Options for creating a user. */
export type NewUserOptions = CallOptions & {
  /**
   * At most PASSWORD_BYTES_MAX bytes. If omitted, the user can log in only by client certificate.
   */
  readonly password?: string;
};

/** Options for granting a permission on a key, range or prefix. */
export type PermissionOptions = CallOptions &
  KeySpan & {
    /** The access covered. Default: read and write. */
    readonly type?: PermissionType;
    /** Creates a deny rule, which overrides all allow rules. Default: false. */
    readonly denies?: boolean;
  };

/** Reports whether authentication is enabled. */
export type AuthStatusReply = ReplyHeader & {
  readonly isEnabled: boolean;
  /** Counts changes to users and roles, from 1. */
  readonly authRevision: number;
};

/** User or role names, in byte order. */
export type NamesReply = ReplyHeader & { readonly names: readonly string[] };

/** A role's permissions and settings. */
export type RoleReply = ReplyHeader & {
  readonly permissions: readonly Permission[];
  /** If true, a partly readable range returns its readable part instead of an error. */
  readonly filtersRanges: boolean;
};

/** Client methods for authentication, users and roles. */
export type AuthRequests = {
  /** Enables authentication. The user `root` must exist and have the role `root`. */
  readonly enableAuth: (options?: CallOptions) => Promise<AuthReply>;
  /** Disables authentication, which allows every request. */
  readonly disableAuth: (options?: CallOptions) => Promise<AuthReply>;
  readonly authStatus: (options?: CallOptions) => Promise<AuthStatusReply>;
  /** Creates a user. The client hashes the password in a worker thread and sends only the hash. */
  readonly addUser: (user: string, options?: NewUserOptions) => Promise<AuthReply>;
  readonly deleteUser: (user: string, options?: CallOptions) => Promise<AuthReply>;
  /** Changes a user's password, sending only its hash. The user must then log in again. */
  readonly setPassword: (
    user: string,
    password: string,
    options?: CallOptions,
  ) => Promise<AuthReply>;
  readonly grantRole: (user: string, role: string, options?: CallOptions) => Promise<AuthReply>;
  readonly revokeRole: (user: string, role: string, options?: CallOptions) => Promise<AuthReply>;
  readonly users: (options?: CallOptions) => Promise<NamesReply>;
  /** Returns a user's roles. */
  readonly rolesOf: (user: string, options?: CallOptions) => Promise<NamesReply>;
  readonly addRole: (role: string, options?: CallOptions) => Promise<AuthReply>;
  readonly deleteRole: (role: string, options?: CallOptions) => Promise<AuthReply>;
  readonly roles: (options?: CallOptions) => Promise<NamesReply>;
  readonly role: (role: string, options?: CallOptions) => Promise<RoleReply>;
  /** Adds a rule to a role, replacing any existing rule for the same keys. */
  readonly grantPermission: (
    role: string,
    key: Bytes,
    options?: PermissionOptions,
  ) => Promise<AuthReply>;
  /** Removes a role's allow or deny rule for exactly these keys. */
  readonly revokePermission: (
    role: string,
    key: Bytes,
    options?: CallOptions & KeySpan,
  ) => Promise<AuthReply>;
  /** Sets whether a range that the role may read only in part returns the readable part. */
  readonly filterRanges: (
    role: string,
    filters: boolean,
    options?: CallOptions,
  ) => Promise<AuthReply>;
  /**
   * Computes, in a worker thread, the bcrypt hash of a password for use with `changeAuth`.
   *
   * @param cost base-2 logarithm of the number of rounds; default 10
   */
  readonly hashPassword: (password: string, cost?: number) => Promise<string>;
  /**
   * Returns a token that authenticates the user at every member until it has gone unused for a
   * while. The client's own identity does not change.
   */
  readonly logIn: (user: string, password: string, options?: CallOptions) => Promise<LoginReply>;
  /** Sends a raw auth change. Passwords must already be hashed. */
  readonly changeAuth: (request: AuthRequest, options?: CallOptions) => Promise<AuthReply>;
  /** Sends a raw auth query. */
  readonly queryAuth: (query: AuthQuery, options?: CallOptions) => Promise<AuthQueryReply>;
};
