/**
 * etcd's Auth service: authentication, users, roles and permissions.
 *
 * kvorum's extensions are not exposed here: deny rules and partially permitted range reads.
 */

import { randomBytes } from 'node:crypto';
import { GrpcCode, LOGIN_TIMEOUT_MS } from '../../../include/gateway.ts';
import {
  AuthAction,
  AuthQueryKind,
  type AuthRequest,
  CLUSTER_SECRET_BYTES,
  type Permission,
  PermissionType,
} from '../../../include/kvstore.ts';
import {
  type AuthQueryReply,
  ErrorCode,
  FrameType,
  KvorumError,
  LoginMethod,
} from '../../../include/rpc.ts';
import { ignoreCode } from '../../base/errors.ts';
import type { Method } from '../../etcd/protobuf/schema.ts';
import {
  type AuthenticateRequest,
  type AuthenticateResponse,
  AuthService,
} from '../../etcd/schema/auth.ts';
import type { AuthUserChangePasswordRequest } from '../../etcd/schema/auth-users.ts';
import type { Permission as PermissionMessage } from '../../etcd/schema/authpb.ts';
import type { ResponseHeader } from '../../etcd/schema/header.ts';
import { type Call, RpcError } from '../calls/call.ts';
import type { Methods } from '../calls/methods.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { type Caller, GATEWAY_CALLER } from '../calls/principal.ts';
import type { StartGate } from '../calls/start-gate.ts';
import { checkRoot } from './check-root.ts';

/**
 * A stored hash that no password matches. It differs from the empty hash, which marks a user who
 * can never be given a password.
 */
const UNUSABLE_HASH = '*';

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;
const BCRYPT_HASH = /^\$2[aby]\$(?:0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;

/** Longest `hashedPassword` that is parsed. A valid one has 80 characters. */
const FIELD_CHARACTERS_MAX = 1_024;

/**
 * Decodes a `hashedPassword` field: a bcrypt hash in base64. Line breaks are ignored, as in Go,
 * because the `base64` command wraps its output.
 *
 * @throws KvorumError NoPasswordUser if it is not base64, which is etcd's error for this case
 * @throws RpcError if it does not contain a bcrypt hash
 */
function decodeHashedPassword(field: string): string {
  if (field.length <= FIELD_CHARACTERS_MAX) {
    const text = field.replace(/[\r\n]/g, '');
    if (!BASE64.test(text)) throw new KvorumError(ErrorCode.NoPasswordUser);
    const hash = Buffer.from(text, 'base64').toString('latin1');
    if (BCRYPT_HASH.test(hash)) return hash;
  }
  const reason = 'kvorum: hashedPassword must be a base64-encoded bcrypt hash ($2a$, $2b$ or $2y$)';
  throw new RpcError(GrpcCode.InvalidArgument, reason);
}

/** Hashes a password. */
export type HashPassword = (password: string) => Promise<string>;

/**
 * Registers the Auth service.
 *
 * @param hash hashes a password off the event loop
 */
export function addAuth(
  methods: Methods,
  node: NodeClient,
  gate: StartGate,
  hash: HashPassword,
): void {
  addStatus(methods, node, gate);
  addUsers(methods, node, hash);
  addRoles(methods, node);
}

/** Registers a method that changes auth state. `requestOf` builds its native request. */
function change<Request>(
  methods: Methods,
  node: NodeClient,
  method: Method<Request, { header: ResponseHeader | undefined }>,
  requestOf: (request: Request, caller: Caller) => AuthRequest | Promise<AuthRequest>,
): void {
  methods.unaryAsync(method, async (request, call) => {
    const body = await requestOf(request, call);
    const reply = await node.request({ type: FrameType.Auth, body }, call);
    return { header: node.header(reply) };
  });
}

/** Queries users and roles linearizably. On its own, a node would return its local state. */
export async function queryAuth(
  node: NodeClient,
  question: AuthQueryKind,
  name: string,
  caller: Caller,
): Promise<AuthQueryReply> {
  // After a linearizable read, the local node has applied every acknowledged change.
  const read = { type: FrameType.MemberList, body: { serializable: false } };
  // Without a leader this fails at once, but it waits for a snapshot like any other read.
  const reply = await node.requestLocal(read).catch(ignoreCode(ErrorCode.SnapshotFailed));
  if (reply === undefined) await node.request(read, { ...caller, ...GATEWAY_CALLER });
  const body = { question, name };
  return node.requestLocal({ type: FrameType.AuthQuery, body }, node.timeoutMs, caller);
}

function addStatus(methods: Methods, node: NodeClient, gate: StartGate): void {
  change(methods, node, AuthService.AuthEnable, () => ({
    action: AuthAction.Enable,
    secret: randomBytes(CLUSTER_SECRET_BYTES),
  }));
  change(methods, node, AuthService.AuthDisable, () => ({ action: AuthAction.Disable }));
  methods.unaryAsync(AuthService.AuthStatus, async () => {
    // Needs no credentials: a client must be able to find out whether it has to log in.
    const { status, ...reply } = await queryAuth(node, AuthQueryKind.Status, '', GATEWAY_CALLER);
    const { isEnabled: enabled, revision: authRevision } = status;
    return { header: node.header(reply), enabled, authRevision };
  });
  methods.unaryAsync(AuthService.Authenticate, async (request, call) => {
    await new Promise<void>((resolve) => gate.admitInTime(call, node, resolve));
    return logIn(node, request, call);
  });
}

async function logIn(
  node: NodeClient,
  { name: user, password }: AuthenticateRequest,
  { origin, pendingRequests }: Call<AuthenticateResponse>,
): Promise<AuthenticateResponse> {
  const method = LoginMethod.Password;
  const body = { method, user, password, origin, wantsToken: true };
  const caller = { principal: undefined, pendingRequests };
  const reply = await node.request({ type: FrameType.Login, body }, caller, LOGIN_TIMEOUT_MS);
  return { header: node.header(reply), token: reply.token };
}

function addUsers(methods: Methods, node: NodeClient, hashPassword: HashPassword): void {
  /** Returns the hash to store. As in etcd, `password` takes precedence over `hashedPassword`. */
  const hashOf = async (
    request: AuthUserChangePasswordRequest,
    caller: Caller,
  ): Promise<string> => {
    const { password, hashedPassword } = request;
    // Hashing is expensive, so check the permission first.
    await checkRoot(node, caller);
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
  methods.unaryAsync(AuthService.UserGet, async ({ name }, call) => {
    const { names, ...reply } = await queryAuth(node, AuthQueryKind.UserGet, name, call);
    return { header: node.header(reply), roles: [...names] };
  });
  methods.unaryAsync(AuthService.UserList, async (_request, call) => {
    const { names, ...reply } = await queryAuth(node, AuthQueryKind.UserList, '', call);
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
  methods.unaryAsync(AuthService.RoleGet, async ({ role }, call) => {
    const { permissions, ...reply } = await queryAuth(node, AuthQueryKind.RoleGet, role, call);
    const perm = permissions.filter(({ isDenial }) => !isDenial).map(permissionMessage);
    return { header: node.header(reply), perm };
  });
  methods.unaryAsync(AuthService.RoleList, async (_request, call) => {
    const { names, ...reply } = await queryAuth(node, AuthQueryKind.RoleList, '', call);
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
