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
import { ErrorCode, FrameType } from '../../../include/rpc.ts';
import { ignoreCode } from '../../base/errors.ts';
import { type Json, omitEmpty } from '../../base/go-json.ts';
import { GATEWAY_CALLER } from '../calls/principal.ts';
import { queryAuth } from '../v3/auth.ts';
import { checkRoot } from '../v3/check-root.ts';
import { roleChangeIn, userChangeIn } from './auth-changes.ts';
import {
  type AuthCall,
  changePermissions,
  getRole,
  type V2Permissions,
} from './auth-permissions.ts';
import { MessageError, translate } from './messages.ts';

/** The operations on users, or on roles. */
export type Collection = {
  readonly list: (call: AuthCall) => Promise<Json>;
  readonly get: (call: AuthCall, name: string) => Promise<Json>;
  /** Creates or updates one. `isNew` selects the status 201 Created. */
  readonly put: (call: AuthCall, name: string, body: string) => Promise<[isNew: boolean, Json]>;
  readonly delete: (call: AuthCall, name: string) => Promise<void>;
};

/** Returns whether authentication is enabled. */
export async function isEnabled({ node }: AuthCall): Promise<boolean> {
  return (await queryAuth(node, AuthQueryKind.Status, '', GATEWAY_CALLER)).status.isEnabled;
}

/** Enables or disables authentication. */
export async function enable(call: AuthCall, isWanted: boolean): Promise<void> {
  const wasEnabled = await isEnabled(call);
  if (wasEnabled) await checkRoot(call.node, call.caller);
  if (wasEnabled === isWanted) {
    throw new MessageError(409, `auth: already ${isWanted ? 'enabled' : 'disabled'}`);
  }
  const secret = randomBytes(CLUSTER_SECRET_BYTES);
  const request: AuthRequest = isWanted
    ? { action: AuthAction.Enable, secret }
    : { action: AuthAction.Disable };
  const noRoot = 'auth: No root user available, please create one';
  await change(call, request)
    .catch(translate(ErrorCode.RootUserMissing, 409, noRoot))
    .catch(translate(ErrorCode.RootRoleMissing, 409, noRoot));
}

/** `/v2/auth/users`. A user is shown with roles and permissions. */
export const USERS: Collection = {
  list: listUsers,
  get: getUser,
  put: putUser,
  delete: deleteUser,
};

/** `/v2/auth/roles`. The list always includes `root`. */
export const ROLES: Collection = {
  list: listRoles,
  get: getRole,
  put: putRole,
  delete: deleteRole,
};

async function listUsers(call: AuthCall): Promise<Json> {
  const { names } = await queryAuth(call.node, AuthQueryKind.UserList, '', call.caller);
  const users: Json[] = [];
  for (const name of names) users.push(await getUser(call, name));
  return { users: users.length === 0 ? null : users };
}

async function getUser(call: AuthCall, user: string): Promise<Json> {
  const roles: Json[] = [];
  for (const role of await rolesOf(call, user)) roles.push(await getRole(call, role));
  return { user, roles: omitEmpty(roles) };
}

async function rolesOf({ node, caller }: AuthCall, name: string): Promise<readonly string[]> {
  const reply = await queryAuth(node, AuthQueryKind.UserGet, name, caller).catch(
    translate(ErrorCode.UserNotFound, 404, `auth: User ${name} does not exist.`),
  );
  return reply.names;
}

async function putUser(call: AuthCall, user: string, body: string): ReturnType<Collection['put']> {
  const { password, roles, grant, revoke } = userChangeIn(body, user);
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
  return [!exists && roles.length === 0, { user, roles: await rolesOf(call, user) }];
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
    await change(call, { action: AuthAction.RoleAdd, role: ROOT }).catch(
      ignoreCode(ErrorCode.RoleExists),
    );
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
    translate(ErrorCode.RoleNotFound, 404, `auth: Role ${role} does not exist.`),
  );
}

async function deleteUser(call: AuthCall, user: string): Promise<void> {
  await change(call, { action: AuthAction.UserDelete, user }).catch(
    translate(ErrorCode.UserNotFound, 404, `auth: User ${user} does not exist`),
  );
}

async function listRoles(call: AuthCall): Promise<Json> {
  const { names } = await queryAuth(call.node, AuthQueryKind.RoleList, '', call.caller);
  const roles: Json[] = [];
  for (const name of new Set([...names, ROOT])) roles.push(await getRole(call, name));
  return { roles };
}

async function putRole(call: AuthCall, role: string, body: string): ReturnType<Collection['put']> {
  const { permissions, grant, revoke } = roleChangeIn(body, role);
  const isEmpty = ({ read, write }: V2Permissions): boolean => read.length + write.length === 0;
  const isNew = isEmpty(grant) && isEmpty(revoke);
  if (!isNew && !isEmpty(permissions)) {
    throw new MessageError(400, 'Role JSON contains both permissions and grant/revoke');
  }
  checkModifiable(role);
  if (isNew) {
    await change(call, { action: AuthAction.RoleAdd, role }).catch(
      translate(ErrorCode.RoleExists, 409, `auth: Role ${role} already exists.`),
    );
  }
  const requests = await changePermissions(call, role, isNew ? permissions : grant, revoke);
  if (!isNew && requests.length === 0) {
    const reason = 'Use grant/revoke to update the role.';
    throw new MessageError(400, `auth: Role not updated. ${reason}`);
  }
  for (const request of requests) await change(call, request);
  return [isNew, await getRole(call, role)];
}

async function deleteRole(call: AuthCall, role: string): Promise<void> {
  checkModifiable(role);
  await change(call, { action: AuthAction.RoleDelete, role }).catch(
    translate(ErrorCode.RoleNotFound, 404, `auth: Role ${role} doesn't exist.`),
  );
}

function checkModifiable(role: string): void {
  if (role !== ROOT) return;
  throw new MessageError(403, `auth: Cannot modify role ${role}: is root role.`);
}

async function change({ node, caller }: AuthCall, body: AuthRequest): Promise<void> {
  await node.request({ type: FrameType.Auth, body }, caller);
}
