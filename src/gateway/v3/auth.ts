/**
 * etcd's Auth service: authentication, users, roles and permissions.
 *
 * kvorum's extensions are not exposed here: deny rules and partially permitted range reads.
 */

import { randomBytes } from 'node:crypto';
import { GATEWAY_TIMEOUT_MS, LOGIN_TIMEOUT_MS } from '../../../include/gateway.ts';
import {
  AuthAction,
  AuthQuestion,
  type AuthRequest,
  CLUSTER_SECRET_BYTES,
  type Permission,
  PermissionType,
} from '../../../include/kvstore.ts';
import {
  type AuthAskReply,
  ErrorCode,
  FrameType,
  KvorumError,
  LoginMethod,
} from '../../../include/rpc.ts';
import { type Behalf, GATEWAY } from '../calls/asker.ts';
import type { Call } from '../calls/call.ts';
import type { Methods } from '../calls/methods.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Method } from '../protobuf/schema.ts';
import {
  type AuthenticateRequest,
  type AuthenticateResponse,
  AuthService,
} from '../schema/auth.ts';
import type { AuthUserChangePasswordRequest } from '../schema/auth-users.ts';
import type { Permission as PermissionMessage } from '../schema/authpb.ts';
import type { ResponseHeader } from '../schema/header.ts';
import { checkRoot } from './check-root.ts';
import { decodeHashedPassword, UNUSABLE_HASH } from './password-fields.ts';

/** Hashes a password. */
export type HashPassword = (password: string) => Promise<string>;

/**
 * Registers the Auth service.
 *
 * @param hash hashes a password off the event loop
 */
export function addAuth(methods: Methods, node: NodeClient, hash: HashPassword): void {
  addStatus(methods, node);
  addUsers(methods, node, hash);
  addRoles(methods, node);
}

/** Registers a method that changes auth state. `requestOf` builds its native request. */
function change<Request>(
  methods: Methods,
  node: NodeClient,
  method: Method<Request, { header: ResponseHeader | undefined }>,
  requestOf: (request: Request, by: Behalf) => AuthRequest | Promise<AuthRequest>,
): void {
  methods.answering(method, async (request, call) => {
    const body = await requestOf(request, call);
    const reply = await node.request({ type: FrameType.Auth, body }, call);
    return { header: node.header(reply) };
  });
}

/** Queries users and roles linearizably. On its own, a node would return its local state. */
export async function askAuth(
  node: NodeClient,
  question: AuthQuestion,
  name: string,
  by: Behalf,
): Promise<AuthAskReply> {
  // After a linearizable read, the local node has applied every acknowledged change.
  await node.askOwn({ type: FrameType.MemberList, body: { serializable: false } });
  const body = { question, name };
  return node.askOwn({ type: FrameType.AuthAsk, body }, GATEWAY_TIMEOUT_MS, by);
}

function addStatus(methods: Methods, node: NodeClient): void {
  change(methods, node, AuthService.AuthEnable, () => ({
    action: AuthAction.Enable,
    secret: randomBytes(CLUSTER_SECRET_BYTES),
  }));
  change(methods, node, AuthService.AuthDisable, () => ({ action: AuthAction.Disable }));
  methods.answering(AuthService.AuthStatus, async () => {
    // Needs no credentials: a client must be able to find out whether it has to log in.
    const { status, ...reply } = await askAuth(node, AuthQuestion.Status, '', GATEWAY);
    const { isEnabled: enabled, revision: authRevision } = status;
    return { header: node.header(reply), enabled, authRevision };
  });
  methods.answering(AuthService.Authenticate, (request, call) => logIn(node, request, call));
}

async function logIn(
  node: NodeClient,
  { name: user, password }: AuthenticateRequest,
  { origin, asks }: Call<AuthenticateResponse>,
): Promise<AuthenticateResponse> {
  const method = LoginMethod.Password;
  const body = { method, user, password, origin, wantsToken: true };
  const by = { asker: undefined, asks };
  const reply = await node.request({ type: FrameType.Login, body }, by, LOGIN_TIMEOUT_MS);
  return { header: node.header(reply), token: reply.token };
}

function addUsers(methods: Methods, node: NodeClient, hashPassword: HashPassword): void {
  /** Returns the hash to store. As in etcd, `password` takes precedence over `hashedPassword`. */
  const hashOf = async (request: AuthUserChangePasswordRequest, by: Behalf): Promise<string> => {
    const { password, hashedPassword } = request;
    // Hashing is expensive, so check the permission first.
    await checkRoot(node, by);
    if (password === '' && hashedPassword !== '') return decodeHashedPassword(hashedPassword);
    return hashPassword(password);
  };
  change(methods, node, AuthService.UserAdd, async (request, call) => {
    const passwordHash = request.options?.no_password === true ? '' : await hashOf(request, call);
    return { action: AuthAction.UserAdd, user: request.name, passwordHash };
  });
  change(methods, node, AuthService.UserChangePassword, async (request, call) => {
    // As in etcd 3.5 and later, this disables password logins. It does not set the empty password.
    const isBlank = request.password === '' && request.hashedPassword === '';
    const passwordHash = isBlank ? UNUSABLE_HASH : await hashOf(request, call);
    return { action: AuthAction.UserPassword, user: request.name, passwordHash };
  });
  change(methods, node, AuthService.UserDelete, ({ name: user }) => ({
    action: AuthAction.UserDelete,
    user,
  }));
  change(methods, node, AuthService.UserGrantRole, ({ user, role }) => ({
    action: AuthAction.UserGrantRole,
    user,
    role,
  }));
  change(methods, node, AuthService.UserRevokeRole, ({ name: user, role }) => ({
    action: AuthAction.UserRevokeRole,
    user,
    role,
  }));
  methods.answering(AuthService.UserGet, async ({ name }, call) => {
    const { names, ...reply } = await askAuth(node, AuthQuestion.UserGet, name, call);
    return { header: node.header(reply), roles: [...names] };
  });
  methods.answering(AuthService.UserList, async (_request, call) => {
    const { names, ...reply } = await askAuth(node, AuthQuestion.UserList, '', call);
    return { header: node.header(reply), users: [...names] };
  });
}

function addRoles(methods: Methods, node: NodeClient): void {
  change(methods, node, AuthService.RoleAdd, ({ name: role }) => ({
    action: AuthAction.RoleAdd,
    role,
  }));
  change(methods, node, AuthService.RoleDelete, ({ role }) => ({
    action: AuthAction.RoleDelete,
    role,
  }));
  change(methods, node, AuthService.RoleGrantPermission, async ({ name: role, perm }, call) => {
    const permission = permissionIn(perm);
    if (permission !== undefined) {
      return { action: AuthAction.RoleGrantPermission, role, permission };
    }
    await checkRoot(node, call);
    throw new KvorumError(ErrorCode.PermissionNotGiven);
  });
  change(methods, node, AuthService.RoleRevokePermission, ({ role, key, range_end: rangeEnd }) => ({
    action: AuthAction.RoleRevokePermission,
    role,
    key,
    rangeEnd,
  }));
  methods.answering(AuthService.RoleGet, async ({ role }, call) => {
    const { permissions, ...reply } = await askAuth(node, AuthQuestion.RoleGet, role, call);
    const perm = permissions.filter(({ isDenial }) => !isDenial).map(permissionMessage);
    return { header: node.header(reply), perm };
  });
  methods.answering(AuthService.RoleList, async (_request, call) => {
    const { names, ...reply } = await askAuth(node, AuthQuestion.RoleList, '', call);
    return { header: node.header(reply), roles: [...names] };
  });
}

/** Converts a permission. Returns undefined if it is missing or has an unknown type. */
function permissionIn(message: PermissionMessage | undefined): Permission | undefined {
  const type = Object.values(PermissionType).find((each) => each === message?.permType);
  if (message === undefined || type === undefined) return undefined;
  return { type, key: message.key, rangeEnd: message.range_end, isDenial: false };
}

function permissionMessage({ type, key, rangeEnd }: Permission): PermissionMessage {
  return { permType: type, key, range_end: rangeEnd };
}
