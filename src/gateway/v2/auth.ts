/**
 * `/v2/auth`: exposes v3's users and roles through the v2 API. A v2 pattern (a path, or a prefix
 * such as `/a/*`) maps to a v3 key or prefix permission. One v2 request can become several
 * sequential v3 changes.
 */

import { randomBytes } from 'node:crypto';
import {
  AuthAction,
  AuthQueryKind,
  type AuthRequest,
  CLUSTER_SECRET_BYTES,
  ROOT,
} from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, KvorumError } from '../../../include/rpc.ts';
import { quote } from '../../base/go-json.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { type Caller, GATEWAY_CALLER } from '../calls/principal.ts';
import { type HashPassword, queryAuth } from '../v3/auth.ts';
import { checkRoot } from '../v3/check-root.ts';
import { changePermissions, showRole, type V2Permissions } from './auth-permissions.ts';
import { MessageError, missing } from './messages.ts';

/** The context of an auth request: the node, the caller and the password hasher. */
export type AuthCall = {
  readonly node: NodeClient;
  readonly caller: Caller;
  readonly hash: HashPassword;
};

/** A requested change to a user. */
export type UserChange = {
  readonly user: string;
  readonly password: string;
  readonly roles: readonly string[];
  readonly grant: readonly string[];
  readonly revoke: readonly string[];
};

/** A requested change to a role. */
export type RoleChange = {
  readonly role: string;
  readonly permissions: V2Permissions;
  readonly grant: V2Permissions;
  readonly revoke: V2Permissions;
};

/** Returns JSON that reports whether authentication is enabled. */
export async function getEnabled({ node }: AuthCall): Promise<string> {
  const { status } = await queryAuth(node, AuthQueryKind.Status, '', GATEWAY_CALLER);
  return `{"enabled":${status.isEnabled}}\n`;
}

/** Enables or disables authentication. */
export async function enable(call: AuthCall, isWanted: boolean): Promise<void> {
  const { status } = await queryAuth(call.node, AuthQueryKind.Status, '', GATEWAY_CALLER);
  if (status.isEnabled) await checkRoot(call.node, call.caller);
  if (status.isEnabled === isWanted) {
    throw new MessageError(409, `auth: already ${isWanted ? 'enabled' : 'disabled'}`);
  }
  const secret = randomBytes(CLUSTER_SECRET_BYTES);
  const request: AuthRequest = isWanted
    ? { action: AuthAction.Enable, secret }
    : { action: AuthAction.Disable };
  await change(call, request).catch((error: unknown) => {
    const codes: readonly ErrorCode[] = [ErrorCode.RootUserMissing, ErrorCode.RootRoleMissing];
    const isRootMissing = error instanceof KvorumError && codes.includes(error.code);
    if (!isRootMissing) throw error;
    throw new MessageError(409, 'auth: No root user available, please create one');
  });
}

/** Returns all users as JSON, with their roles and permissions. */
export async function listUsers(call: AuthCall): Promise<string> {
  const { names } = await queryAuth(call.node, AuthQueryKind.UserList, '', call.caller);
  const users: string[] = [];
  for (const name of names) users.push(await showUser(call, name));
  return `{"users":${users.length === 0 ? 'null' : `[${users.join(',')}]`}}\n`;
}

/** Returns one user as JSON, with roles and permissions. */
export async function getUser(call: AuthCall, name: string): Promise<string> {
  return `${await showUser(call, name)}\n`;
}

async function showUser(call: AuthCall, name: string): Promise<string> {
  const roles: string[] = [];
  for (const role of await rolesOf(call, name))
    roles.push(await showRole(call.node, call.caller, role));
  const list = roles.length === 0 ? '' : `,"roles":[${roles.join(',')}]`;
  return `{"user":${quote(name)}${list}}`;
}

async function rolesOf({ node, caller }: AuthCall, name: string): Promise<readonly string[]> {
  const reply = await queryAuth(node, AuthQueryKind.UserGet, name, caller).catch(
    missing(ErrorCode.UserNotFound, `User ${name} does not exist.`),
  );
  return reply.names;
}

/** Creates or updates a user. @returns whether to respond 201 Created, and the user as JSON */
export async function putUser(
  call: AuthCall,
  { user, password, roles, grant, revoke }: UserChange,
): Promise<[isNew: boolean, text: string]> {
  const isUpdate = grant.length > 0 || revoke.length > 0;
  if (isUpdate && roles.length > 0) {
    throw new MessageError(400, 'User JSON contains both roles and grant/revoke');
  }
  const { names } = await queryAuth(call.node, AuthQueryKind.UserList, '', call.caller);
  const exists = names.includes(user);
  if (isUpdate && !exists) throw new MessageError(404, `auth: User ${user} does not exist.`);
  if (exists && roles.length > 0) {
    throw new MessageError(409, `auth: User ${user} already exists.`);
  }
  if (!exists) await createUser(call, user, password, roles);
  else await updateUser(call, user, password, grant, revoke);
  const held = (await rolesOf(call, user)).map(quote).join(',');
  return [!exists && roles.length === 0, `{"user":${quote(user)},"roles":[${held}]}\n`];
}

async function createUser(
  call: AuthCall,
  user: string,
  password: string,
  roles: readonly string[],
): Promise<void> {
  if (password === '') {
    throw new MessageError(400, `auth: Cannot create user ${user} with an empty password`);
  }
  await change(call, { action: AuthAction.UserAdd, user, passwordHash: await call.hash(password) });
  if (user === ROOT) {
    await change(call, { action: AuthAction.RoleAdd, role: ROOT }).catch((error: unknown) => {
      if (!(error instanceof KvorumError) || error.code !== ErrorCode.RoleExists) throw error;
    });
  }
  const granted = user === ROOT ? new Set([ROOT, ...roles]) : roles;
  for (const role of granted) await grantRole(call, user, role);
}

async function updateUser(
  call: AuthCall,
  user: string,
  password: string,
  grant: readonly string[],
  revoke: readonly string[],
): Promise<void> {
  const held = await rolesOf(call, user);
  const twice = grant.find((role) => held.includes(role));
  if (twice !== undefined) {
    throw new MessageError(409, `auth: Granting duplicate role ${twice} for user ${user}`);
  }
  const missed = revoke.find((role) => !held.includes(role) && !grant.includes(role));
  if (missed !== undefined) {
    throw new MessageError(409, `auth: Revoking ungranted role ${missed} for user ${user}`);
  }
  if (password === '' && grant.length === 0 && revoke.length === 0) {
    const reason = 'Use grant/revoke/password to update the user.';
    throw new MessageError(400, `auth: User not updated. ${reason}`);
  }
  if (password !== '') {
    const passwordHash = await call.hash(password);
    await change(call, { action: AuthAction.UserPassword, user, passwordHash });
  }
  for (const role of grant) await grantRole(call, user, role);
  for (const role of revoke) await change(call, { action: AuthAction.UserRevokeRole, user, role });
}

function grantRole(call: AuthCall, user: string, role: string): Promise<void> {
  return change(call, { action: AuthAction.UserGrantRole, user, role }).catch(
    missing(ErrorCode.RoleNotFound, `Role ${role} does not exist.`),
  );
}

/** Deletes a user. */
export async function deleteUser(call: AuthCall, user: string): Promise<void> {
  await change(call, { action: AuthAction.UserDelete, user }).catch(
    missing(ErrorCode.UserNotFound, `User ${user} does not exist`),
  );
}

/** Returns all roles as JSON. The list always includes `root`. */
export async function listRoles(call: AuthCall): Promise<string> {
  const { names } = await queryAuth(call.node, AuthQueryKind.RoleList, '', call.caller);
  const roles: string[] = [];
  for (const name of new Set([...names, ROOT]))
    roles.push(await showRole(call.node, call.caller, name));
  return `{"roles":[${roles.join(',')}]}\n`;
}

/** Returns one role as JSON. */
export async function getRole(call: AuthCall, name: string): Promise<string> {
  return `${await showRole(call.node, call.caller, name)}\n`;
}

/** Creates a role or changes its permissions. @returns whether it is new, and the role as JSON */
export async function putRole(
  call: AuthCall,
  { role, permissions, grant, revoke }: RoleChange,
): Promise<[isNew: boolean, text: string]> {
  const isEmpty = ({ read, write }: V2Permissions): boolean => read.length + write.length === 0;
  const isNew = isEmpty(grant) && isEmpty(revoke);
  if (!isNew && !isEmpty(permissions)) {
    throw new MessageError(400, 'Role JSON contains both permissions and grant/revoke');
  }
  checkModifiable(role);
  if (isNew) {
    await change(call, { action: AuthAction.RoleAdd, role }).catch((error: unknown) => {
      const exists = error instanceof KvorumError && error.code === ErrorCode.RoleExists;
      throw exists ? new MessageError(409, `auth: Role ${role} already exists.`) : error;
    });
  }
  const requests = await changePermissions(
    call.node,
    call.caller,
    role,
    isNew ? permissions : grant,
    revoke,
  );
  if (!isNew && requests.length === 0) {
    const reason = 'Use grant/revoke to update the role.';
    throw new MessageError(400, `auth: Role not updated. ${reason}`);
  }
  for (const request of requests) await change(call, request);
  return [isNew, `${await showRole(call.node, call.caller, role)}\n`];
}

/** Deletes a role. */
export async function deleteRole(call: AuthCall, role: string): Promise<void> {
  checkModifiable(role);
  await change(call, { action: AuthAction.RoleDelete, role }).catch(
    missing(ErrorCode.RoleNotFound, `Role ${role} doesn't exist.`),
  );
}

function checkModifiable(role: string): void {
  if (role !== ROOT) return;
  throw new MessageError(403, `auth: Cannot modify role ${role}: is root role.`);
}

async function change({ node, caller }: AuthCall, body: AuthRequest): Promise<void> {
  await node.request({ type: FrameType.Auth, body }, caller);
}
