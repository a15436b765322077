/**
 * Applies changes to users, roles and tokens from the log. The errors, their order, and which
 * requests advance the auth revision all match etcd.
 */

import {
  AUTH_NAME_BYTES_MAX,
  AuthAction,
  type AuthRequest,
  type ByteMap,
  CLUSTER_SECRET_BYTES,
  type KeySpan,
  PASSWORD_HASH_BYTES_MAX,
  type Permission,
  ROLE_BYTES_MAX,
  ROLE_PERMISSIONS_MAX,
  ROLES_MAX,
  ROOT,
  TOKEN_DIGEST_BYTES,
  TOKENS_MAX,
  USER_ROLES_MAX,
  USER_TOKENS_MAX,
  USERS_MAX,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import {
  type AuthTable,
  deleteToken,
  saveRole,
  saveStatus,
  saveToken,
  saveUser,
  type UserRecord,
} from '../state/auth-table.ts';
import { createTokens } from '../state/tokens.ts';

/** The context of an auth change. */
export type AuthContext = {
  readonly map: ByteMap;
  readonly auth: AuthTable;
  /** The log index of the entry being applied. */
  readonly index: number;
  readonly limits: AuthLimits;
};

/** Limits on users, roles, permissions and tokens. They must be the same on all members. */
export type AuthLimits = {
  readonly usersMax: number;
  readonly rolesMax: number;
  readonly userRolesMax: number;
  readonly rolePermissionsMax: number;
  readonly userTokensMax: number;
  readonly tokensMax: number;
};

/** The default auth limits. */
export const AUTH_LIMITS: AuthLimits = {
  usersMax: USERS_MAX,
  rolesMax: ROLES_MAX,
  userRolesMax: USER_ROLES_MAX,
  rolePermissionsMax: ROLE_PERMISSIONS_MAX,
  userTokensMax: USER_TOKENS_MAX,
  tokensMax: TOKENS_MAX,
};

/** Applies an auth change. @returns the error code, or 0 on success */
export function changeAuth(context: AuthContext, request: AuthRequest): ErrorCode | 0 {
  switch (request.action) {
    case AuthAction.Enable:
      return enable(context, request.secret);
    case AuthAction.Disable:
      return disable(context);
    case AuthAction.UserAdd:
      return addUser(context, request.user, request.passwordHash);
    case AuthAction.UserDelete:
      return deleteUser(context, request.user);
    case AuthAction.UserPassword:
      return changePassword(context, request.user, request.passwordHash);
    case AuthAction.UserGrantRole:
      return grantRole(context, request.user, request.role);
    case AuthAction.UserRevokeRole:
      return revokeRole(context, request.user, request.role);
    case AuthAction.RoleAdd:
      return addRole(context, request.role);
    case AuthAction.RoleDelete:
      return deleteRole(context, request.role);
    case AuthAction.RoleGrantPermission:
      return grantPermission(context, request.role, request.permission);
    case AuthAction.RoleRevokePermission:
      return revokePermission(context, request.role, request);
    case AuthAction.RoleFilterRanges:
      return filterRanges(context, request.role, request.filtersRanges);
    case AuthAction.TokenGrant:
      return grantToken(context, request.user, request.authRevision, request.digest);
    case AuthAction.TokenEnd:
      for (const digest of request.digests) revokeToken(context, digest.toString('latin1'));
      return 0;
  }
}

/** Orders names by their bytes, as etcd lists them. */
export function compareNames(a: string, b: string): number {
  return Buffer.from(a).compare(Buffer.from(b));
}

function enable(context: AuthContext, secret: Buffer): ErrorCode | 0 {
  const { auth, map } = context;
  assert(
    secret.length === CLUSTER_SECRET_BYTES,
    'the cluster secret has the expected length',
    secret.length,
  );
  if (!auth.status.isEnabled) {
    const root = auth.users.get(ROOT);
    if (root === undefined) return ErrorCode.RootUserMissing;
    if (!root.roles.includes(ROOT)) return ErrorCode.RootRoleMissing;
  }
  auth.status = { ...auth.status, isEnabled: true };
  auth.secret ??= Buffer.from(secret);
  saveStatus(map, auth);
  return 0;
}

function disable(context: AuthContext): ErrorCode | 0 {
  const { auth, map } = context;
  if (!auth.status.isEnabled) return 0;
  for (const [digest] of auth.tokens.entries()) deleteToken(map, digest);
  auth.tokens = createTokens();
  auth.status = { ...auth.status, isEnabled: false };
  return bumpAuthRevision(context);
}

function addUser(context: AuthContext, name: string, passwordHash: string): ErrorCode | 0 {
  const { users, status } = context.auth;
  if (name === '') return ErrorCode.UserEmpty;
  if (isTooLong(name, AUTH_NAME_BYTES_MAX)) return ErrorCode.AuthNameTooLong;
  if (isTooLong(passwordHash, PASSWORD_HASH_BYTES_MAX)) return ErrorCode.AuthFailed;
  if (users.has(name)) return ErrorCode.UserExists;
  if (users.size >= context.limits.usersMax) return ErrorCode.AuthFull;
  return putUser(context, { name, passwordHash, roles: [], passwordRevision: status.revision + 1 });
}

function deleteUser(context: AuthContext, name: string): ErrorCode | 0 {
  const { auth, map } = context;
  if (auth.status.isEnabled && name === ROOT) return ErrorCode.InvalidAuthManagement;
  if (!auth.users.delete(name)) return ErrorCode.UserNotFound;
  revokeTokensOf(context, name);
  saveUser(map, auth, name);
  return bumpAuthRevision(context);
}

/** Changes a password. As in etcd, a user without a password does not get one. */
function changePassword(context: AuthContext, name: string, hash: string): ErrorCode | 0 {
  const user = context.auth.users.get(name);
  if (user === undefined) return ErrorCode.UserNotFound;
  if (isTooLong(hash, PASSWORD_HASH_BYTES_MAX)) return ErrorCode.AuthFailed;
  revokeTokensOf(context, name);
  const passwordHash = user.passwordHash === '' ? '' : hash;
  const provenSince = context.auth.status.revision + 1;
  return putUser(context, { ...user, passwordHash, passwordRevision: provenSince });
}

/** The role root need not exist to be granted. Granting a role twice is no change. */
function grantRole(context: AuthContext, name: string, role: string): ErrorCode | 0 {
  const { users, roles } = context.auth;
  const user = users.get(name);
  if (user === undefined) return ErrorCode.UserNotFound;
  if (role !== ROOT && !roles.has(role)) return ErrorCode.RoleNotFound;
  if (user.roles.includes(role)) return 0;
  if (user.roles.length >= context.limits.userRolesMax) return ErrorCode.AuthFull;
  return putUser(context, { ...user, roles: [...user.roles, role].sort(compareNames) });
}

function revokeRole(context: AuthContext, name: string, role: string): ErrorCode | 0 {
  const { status, users } = context.auth;
  if (status.isEnabled && name === ROOT && role === ROOT) return ErrorCode.InvalidAuthManagement;
  const user = users.get(name);
  if (user === undefined) return ErrorCode.UserNotFound;
  if (!user.roles.includes(role)) return ErrorCode.RoleNotGranted;
  return putUser(context, { ...user, roles: user.roles.filter((granted) => granted !== role) });
}

function addRole(context: AuthContext, name: string): ErrorCode | 0 {
  const { roles } = context.auth;
  if (name === '') return ErrorCode.RoleEmpty;
  if (isTooLong(name, AUTH_NAME_BYTES_MAX)) return ErrorCode.AuthNameTooLong;
  if (roles.has(name)) return ErrorCode.RoleExists;
  if (roles.size >= context.limits.rolesMax) return ErrorCode.AuthFull;
  return putRole(context, name, [], false);
}

/** Deletes a role, and revokes it from all users. */
function deleteRole(context: AuthContext, name: string): ErrorCode | 0 {
  const { auth, map } = context;
  if (auth.status.isEnabled && name === ROOT) return ErrorCode.InvalidAuthManagement;
  if (!auth.roles.delete(name)) return ErrorCode.RoleNotFound;
  saveRole(map, auth, name);
  for (const user of auth.users.values()) {
    if (!user.roles.includes(name)) continue;
    auth.users.set(user.name, { ...user, roles: user.roles.filter((role) => role !== name) });
    saveUser(map, auth, user.name);
  }
  return bumpAuthRevision(context);
}

/** Adds or replaces a permission. As in etcd, they are sorted by key, then by grant order. */
function grantPermission(
  context: AuthContext,
  name: string,
  permission: Permission,
): ErrorCode | 0 {
  if (!isValidPermission(permission)) return ErrorCode.InvalidAuthManagement;
  const role = context.auth.roles.get(name);
  if (role === undefined) return ErrorCode.RoleNotFound;
  const { permissions } = role;
  const key = Buffer.from(permission.key);
  const rangeEnd = Buffer.from(permission.rangeEnd);
  const granted = { ...permission, key, rangeEnd };
  const slot = permissions.findIndex((other) => hasSameKeys(other, permission));
  if (slot >= 0) return putRole(context, name, permissions.with(slot, granted), role.filtersRanges);
  if (permissions.length >= context.limits.rolePermissionsMax) return ErrorCode.AuthFull;
  const sorted = [...permissions, granted].sort((a, b) => a.key.compare(b.key));
  if (isRoleTooLarge(sorted)) return ErrorCode.AuthFull;
  return putRole(context, name, sorted, role.filtersRanges);
}

function revokePermission(context: AuthContext, name: string, keys: KeySpan): ErrorCode | 0 {
  const role = context.auth.roles.get(name);
  if (role === undefined) return ErrorCode.RoleNotFound;
  const permissions = role.permissions.filter((permission) => !hasSameKeys(permission, keys));
  if (permissions.length === role.permissions.length) return ErrorCode.PermissionNotGranted;
  return putRole(context, name, permissions, role.filtersRanges);
}

function filterRanges(context: AuthContext, name: string, filtersRanges: boolean): ErrorCode | 0 {
  const role = context.auth.roles.get(name);
  if (role === undefined) return ErrorCode.RoleNotFound;
  return putRole(context, name, role.permissions, filtersRanges);
}

/** Grants a token. If the password changed while it was verified, the user must log in again. */
function grantToken(
  context: AuthContext,
  name: string,
  authRevision: number,
  digest: Buffer,
): ErrorCode | 0 {
  const { auth, map, index, limits } = context;
  assert(
    digest.length === TOKEN_DIGEST_BYTES,
    'the token digest has the expected length',
    digest.length,
  );
  if (!auth.status.isEnabled) return ErrorCode.AuthNotEnabled;
  const user = auth.users.get(name);
  if (user === undefined) return ErrorCode.AuthFailed;
  if (authRevision < user.passwordRevision) return ErrorCode.AuthOldRevision;
  const text = digest.toString('latin1');
  auth.tokens.add(text, name);
  saveToken(map, text, name, index);
  const oldest = auth.tokens.oldestBeyond(name, limits.userTokensMax, limits.tokensMax);
  if (oldest !== undefined) revokeToken(context, oldest);
  return 0;
}

function revokeToken({ auth, map }: AuthContext, digest: string): void {
  if (auth.tokens.delete(digest)) deleteToken(map, digest);
}

function revokeTokensOf(context: AuthContext, user: string): void {
  for (const digest of context.auth.tokens.of(user)) revokeToken(context, digest);
}

function putUser(context: AuthContext, user: UserRecord): 0 {
  context.auth.users.set(user.name, user);
  saveUser(context.map, context.auth, user.name);
  return bumpAuthRevision(context);
}

function putRole(
  context: AuthContext,
  name: string,
  permissions: readonly Permission[],
  filtersRanges: boolean,
): 0 {
  context.auth.roles.set(name, { name, permissions, filtersRanges });
  saveRole(context.map, context.auth, name);
  return bumpAuthRevision(context);
}

/** Advances the auth revision. */
function bumpAuthRevision({ auth, map }: AuthContext): 0 {
  auth.status = { ...auth.status, revision: auth.status.revision + 1 };
  saveStatus(map, auth);
  return 0;
}

/** Returns whether the keys of a role's permissions exceed ROLE_BYTES_MAX. */
export function isRoleTooLarge(permissions: readonly KeySpan[]): boolean {
  let sizeBytes = 0;
  for (const { key, rangeEnd } of permissions) sizeBytes += key.length + rangeEnd.length;
  return sizeBytes > ROLE_BYTES_MAX;
}

/** Returns whether a permission names a key or a non-empty range, as etcd 3.5 requires. */
function isValidPermission({ key, rangeEnd }: KeySpan): boolean {
  if (key.length === 0) return false;
  const isOpen = rangeEnd.length === 0 || (rangeEnd.length === 1 && rangeEnd[0] === 0);
  return isOpen || key.compare(rangeEnd) < 0;
}

function hasSameKeys(a: KeySpan, b: KeySpan): boolean {
  return a.key.equals(b.key) && a.rangeEnd.equals(b.rangeEnd);
}

function isTooLong(text: string, bytesMax: number): boolean {
  return Buffer.byteLength(text) > bytesMax;
}
