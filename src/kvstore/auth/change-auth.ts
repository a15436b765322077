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
import { assert } from '../../assert.ts';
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
export type AuthGround = {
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
export function changeAuth(ground: AuthGround, request: AuthRequest): ErrorCode | 0 {
  switch (request.action) {
    case AuthAction.Enable:
      return enable(ground, request.secret);
    case AuthAction.Disable:
      return disable(ground);
    case AuthAction.UserAdd:
      return addUser(ground, request.user, request.passwordHash);
    case AuthAction.UserDelete:
      return deleteUser(ground, request.user);
    case AuthAction.UserPassword:
      return changePassword(ground, request.user, request.passwordHash);
    case AuthAction.UserGrantRole:
      return grantRole(ground, request.user, request.role);
    case AuthAction.UserRevokeRole:
      return revokeRole(ground, request.user, request.role);
    case AuthAction.RoleAdd:
      return addRole(ground, request.role);
    case AuthAction.RoleDelete:
      return deleteRole(ground, request.role);
    case AuthAction.RoleGrantPermission:
      return grantPermission(ground, request.role, request.permission);
    case AuthAction.RoleRevokePermission:
      return revokePermission(ground, request.role, request);
    case AuthAction.RoleFilterRanges:
      return filterRanges(ground, request.role, request.filtersRanges);
    case AuthAction.TokenGrant:
      return grantToken(ground, request.user, request.authRevision, request.digest);
    case AuthAction.TokenEnd:
      for (const digest of request.digests) endToken(ground, digest.toString('latin1'));
      return 0;
  }
}

/** Orders names by their bytes, as etcd lists them. */
export function compareNames(a: string, b: string): number {
  return Buffer.from(a).compare(Buffer.from(b));
}

function enable(ground: AuthGround, secret: Buffer): ErrorCode | 0 {
  const { auth, map } = ground;
  assert(secret.length === CLUSTER_SECRET_BYTES, 'a secret has its length', secret.length);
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

function disable(ground: AuthGround): ErrorCode | 0 {
  const { auth, map } = ground;
  if (!auth.status.isEnabled) return 0;
  for (const [digest] of auth.tokens.entries()) deleteToken(map, digest);
  auth.tokens = createTokens();
  auth.status = { ...auth.status, isEnabled: false };
  return noteChange(ground);
}

function addUser(ground: AuthGround, name: string, passwordHash: string): ErrorCode | 0 {
  const { users, status } = ground.auth;
  if (name === '') return ErrorCode.UserEmpty;
  if (isTooLong(name, AUTH_NAME_BYTES_MAX)) return ErrorCode.AuthNameTooLong;
  if (isTooLong(passwordHash, PASSWORD_HASH_BYTES_MAX)) return ErrorCode.AuthFailed;
  if (users.has(name)) return ErrorCode.UserExists;
  if (users.size >= ground.limits.usersMax) return ErrorCode.AuthFull;
  return putUser(ground, { name, passwordHash, roles: [], provenSince: status.revision + 1 });
}

function deleteUser(ground: AuthGround, name: string): ErrorCode | 0 {
  const { auth, map } = ground;
  if (auth.status.isEnabled && name === ROOT) return ErrorCode.InvalidAuthManagement;
  if (!auth.users.delete(name)) return ErrorCode.UserNotFound;
  endTokensOf(ground, name);
  saveUser(map, auth, name);
  return noteChange(ground);
}

/** Changes a password. As in etcd, a user without a password does not get one. */
function changePassword(ground: AuthGround, name: string, hash: string): ErrorCode | 0 {
  const user = ground.auth.users.get(name);
  if (user === undefined) return ErrorCode.UserNotFound;
  if (isTooLong(hash, PASSWORD_HASH_BYTES_MAX)) return ErrorCode.AuthFailed;
  endTokensOf(ground, name);
  const passwordHash = user.passwordHash === '' ? '' : hash;
  const provenSince = ground.auth.status.revision + 1;
  return putUser(ground, { ...user, passwordHash, provenSince });
}

/** The role root need not exist to be granted. Granting a role twice is no change. */
function grantRole(ground: AuthGround, name: string, role: string): ErrorCode | 0 {
  const { users, roles } = ground.auth;
  const user = users.get(name);
  if (user === undefined) return ErrorCode.UserNotFound;
  if (role !== ROOT && !roles.has(role)) return ErrorCode.RoleNotFound;
  if (user.roles.includes(role)) return 0;
  if (user.roles.length >= ground.limits.userRolesMax) return ErrorCode.AuthFull;
  return putUser(ground, { ...user, roles: [...user.roles, role].sort(compareNames) });
}

function revokeRole(ground: AuthGround, name: string, role: string): ErrorCode | 0 {
  const { status, users } = ground.auth;
  if (status.isEnabled && name === ROOT && role === ROOT) return ErrorCode.InvalidAuthManagement;
  const user = users.get(name);
  if (user === undefined) return ErrorCode.UserNotFound;
  if (!user.roles.includes(role)) return ErrorCode.RoleNotGranted;
  return putUser(ground, { ...user, roles: user.roles.filter((granted) => granted !== role) });
}

function addRole(ground: AuthGround, name: string): ErrorCode | 0 {
  const { roles } = ground.auth;
  if (name === '') return ErrorCode.RoleEmpty;
  if (isTooLong(name, AUTH_NAME_BYTES_MAX)) return ErrorCode.AuthNameTooLong;
  if (roles.has(name)) return ErrorCode.RoleExists;
  if (roles.size >= ground.limits.rolesMax) return ErrorCode.AuthFull;
  return putRole(ground, name, [], false);
}

/** Deletes a role, and revokes it from all users. */
function deleteRole(ground: AuthGround, name: string): ErrorCode | 0 {
  const { auth, map } = ground;
  if (auth.status.isEnabled && name === ROOT) return ErrorCode.InvalidAuthManagement;
  if (!auth.roles.delete(name)) return ErrorCode.RoleNotFound;
  saveRole(map, auth, name);
  for (const user of auth.users.values()) {
    if (!user.roles.includes(name)) continue;
    auth.users.set(user.name, { ...user, roles: user.roles.filter((role) => role !== name) });
    saveUser(map, auth, user.name);
  }
  return noteChange(ground);
}

/** Adds or replaces a permission. As in etcd, they are sorted by key, then by grant order. */
function grantPermission(ground: AuthGround, name: string, permission: Permission): ErrorCode | 0 {
  if (!isPermissible(permission)) return ErrorCode.InvalidAuthManagement;
  const role = ground.auth.roles.get(name);
  if (role === undefined) return ErrorCode.RoleNotFound;
  const { permissions } = role;
  const key = Buffer.from(permission.key);
  const rangeEnd = Buffer.from(permission.rangeEnd);
  const granted = { ...permission, key, rangeEnd };
  const slot = permissions.findIndex((other) => isAboutSame(other, permission));
  if (slot >= 0) return putRole(ground, name, permissions.with(slot, granted), role.filtersRanges);
  if (permissions.length >= ground.limits.rolePermissionsMax) return ErrorCode.AuthFull;
  const sorted = [...permissions, granted].sort((a, b) => a.key.compare(b.key));
  if (isRoleTooLarge(sorted)) return ErrorCode.AuthFull;
  return putRole(ground, name, sorted, role.filtersRanges);
}

function revokePermission(ground: AuthGround, name: string, keys: KeySpan): ErrorCode | 0 {
  const role = ground.auth.roles.get(name);
  if (role === undefined) return ErrorCode.RoleNotFound;
  const permissions = role.permissions.filter((permission) => !isAboutSame(permission, keys));
  if (permissions.length === role.permissions.length) return ErrorCode.PermissionNotGranted;
  return putRole(ground, name, permissions, role.filtersRanges);
}

function filterRanges(ground: AuthGround, name: string, filtersRanges: boolean): ErrorCode | 0 {
  const role = ground.auth.roles.get(name);
  if (role === undefined) return ErrorCode.RoleNotFound;
  return putRole(ground, name, role.permissions, filtersRanges);
}

/** Grants a token. If the password changed while it was verified, the user must log in again. */
function grantToken(
  ground: AuthGround,
  name: string,
  authRevision: number,
  digest: Buffer,
): ErrorCode | 0 {
  const { auth, map, index, limits } = ground;
  assert(digest.length === TOKEN_DIGEST_BYTES, 'a digest has its length', digest.length);
  if (!auth.status.isEnabled) return ErrorCode.AuthNotEnabled;
  const user = auth.users.get(name);
  if (user === undefined) return ErrorCode.AuthFailed;
  if (authRevision < user.provenSince) return ErrorCode.AuthOldRevision;
  const text = digest.toString('latin1');
  auth.tokens.add(text, name);
  saveToken(map, text, name, index);
  const oldest = auth.tokens.oldestBeyond(name, limits.userTokensMax, limits.tokensMax);
  if (oldest !== undefined) endToken(ground, oldest);
  return 0;
}

function endToken({ auth, map }: AuthGround, digest: string): void {
  if (auth.tokens.delete(digest)) deleteToken(map, digest);
}

function endTokensOf(ground: AuthGround, user: string): void {
  for (const digest of ground.auth.tokens.of(user)) endToken(ground, digest);
}

function putUser(ground: AuthGround, user: UserRecord): 0 {
  ground.auth.users.set(user.name, user);
  saveUser(ground.map, ground.auth, user.name);
  return noteChange(ground);
}

function putRole(
  ground: AuthGround,
  name: string,
  permissions: readonly Permission[],
  filtersRanges: boolean,
): 0 {
  ground.auth.roles.set(name, { name, permissions, filtersRanges });
  saveRole(ground.map, ground.auth, name);
  return noteChange(ground);
}

/** Advances the auth revision. */
function noteChange({ auth, map }: AuthGround): 0 {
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
function isPermissible({ key, rangeEnd }: KeySpan): boolean {
  if (key.length === 0) return false;
  const isOpen = rangeEnd.length === 0 || (rangeEnd.length === 1 && rangeEnd[0] === 0);
  return isOpen || key.compare(rangeEnd) < 0;
}

function isAboutSame(a: KeySpan, b: KeySpan): boolean {
  return a.key.equals(b.key) && a.rangeEnd.equals(b.rangeEnd);
}

function isTooLong(text: string, bytesMax: number): boolean {
  return Buffer.byteLength(text) > bytesMax;
}
