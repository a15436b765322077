/** Client requests that query and change users and roles (RBAC). */

import type {
  AuthRequests,
  Bytes,
  CallOptions,
  KeySpan,
  NamesReply,
} from '../../../include/client.ts';
import {
  AuthAction,
  type AuthQuery,
  AuthQuestion,
  type AuthRequest,
  CLUSTER_SECRET_BYTES,
  PermissionType,
} from '../../../include/kvstore.ts';
import {
  type AuthAskReply,
  type AuthReply,
  FrameType,
  LoginMethod,
  type LoginReply,
  type Reply,
} from '../../../include/rpc.ts';
import { assert } from '../../assert.ts';
import { checkPassword } from '../../passwords/check-password.ts';
import type { Passwords } from '../../passwords/passwords.ts';
import { spanOf } from '../requests/key-requests.ts';
import type { Ask } from '../routing/ask.ts';

/** Creates the client's user and role methods. */
export function authRequests(ask: Ask): AuthRequests {
  const changeAuth = (body: AuthRequest, how: CallOptions = {}): Promise<AuthReply> =>
    ask(how, () => ({ type: FrameType.Auth, body }), pickAuth);
  const askAuth = (body: AuthQuery, how: CallOptions = {}): Promise<AuthAskReply> =>
    ask(how, () => ({ type: FrameType.AuthAsk, body }), pickAnswer);
  const names = async (
    question: AuthQuestion,
    name: string,
    how?: CallOptions,
  ): Promise<NamesReply> => {
    const reply = await askAuth({ question, name }, how);
    return { ...headerOf(reply), names: reply.names };
  };
  const hashPassword = hasher();
  return {
    changeAuth,
    askAuth,
    hashPassword,
    logIn: (user, password, how = {}) => {
      const method = LoginMethod.Password;
      const shape = () => {
        checkPassword(password);
        return { method, user, password, origin: '', wantsToken: true } as const;
      };
      return ask(how, () => ({ type: FrameType.Login, body: shape() }), pickLogin);
    },
    enableAuth: async (how) => {
      const { randomBytes } = await import('node:crypto');
      const secret = randomBytes(CLUSTER_SECRET_BYTES);
      return changeAuth({ action: AuthAction.Enable, secret }, how);
    },
    disableAuth: (how) => changeAuth({ action: AuthAction.Disable }, how),
    authStatus: async (how) => {
      const reply = await askAuth({ question: AuthQuestion.Status, name: '' }, how);
      const { isEnabled, revision: authRevision } = reply.status;
      return { ...headerOf(reply), isEnabled, authRevision };
    },
    users: (how) => names(AuthQuestion.UserList, '', how),
    rolesOf: (user, how) => names(AuthQuestion.UserGet, user, how),
    roles: (how) => names(AuthQuestion.RoleList, '', how),
    role: async (name, how) => {
      const reply = await askAuth({ question: AuthQuestion.RoleGet, name }, how);
      const { permissions, filtersRanges } = reply;
      return { ...headerOf(reply), permissions, filtersRanges };
    },
    ...userChanges(changeAuth, hashPassword),
    ...roleChanges(changeAuth),
  };
}

type UserChanges = Pick<
  AuthRequests,
  'addUser' | 'deleteUser' | 'setPassword' | 'grantRole' | 'revokeRole'
>;

function userChanges(
  change: AuthRequests['changeAuth'],
  hash: AuthRequests['hashPassword'],
): UserChanges {
  return {
    addUser: async (user, how = {}) => {
      const passwordHash = how.password === undefined ? '' : await hash(how.password);
      return change({ action: AuthAction.UserAdd, user, passwordHash }, how);
    },
    deleteUser: (user, how) => change({ action: AuthAction.UserDelete, user }, how),
    setPassword: async (user, password, how) => {
      const passwordHash = await hash(password);
      return change({ action: AuthAction.UserPassword, user, passwordHash }, how);
    },
    grantRole: (user, role, how) => change({ action: AuthAction.UserGrantRole, user, role }, how),
    revokeRole: (user, role, how) => change({ action: AuthAction.UserRevokeRole, user, role }, how),
  };
}

type RoleChanges = Pick<
  AuthRequests,
  'addRole' | 'deleteRole' | 'grantPermission' | 'revokePermission' | 'filterRanges'
>;

function roleChanges(change: AuthRequests['changeAuth']): RoleChanges {
  return {
    addRole: (role, how) => change({ action: AuthAction.RoleAdd, role }, how),
    deleteRole: (role, how) => change({ action: AuthAction.RoleDelete, role }, how),
    grantPermission: async (role, key, how = {}) => {
      const { type = PermissionType.ReadWrite, denies: isDenial = false } = how;
      const permission = { type, isDenial, ...keysOf(key, how) };
      return change({ action: AuthAction.RoleGrantPermission, role, permission }, how);
    },
    revokePermission: async (role, key, how = {}) =>
      change({ action: AuthAction.RoleRevokePermission, role, ...keysOf(key, how) }, how),
    filterRanges: (role, filtersRanges, how) =>
      change({ action: AuthAction.RoleFilterRanges, role, filtersRanges }, how),
  };
}

/** Returns a permission's key range. As in etcd, an empty key means the smallest key. */
function keysOf(key: Bytes, span: KeySpan): { key: Buffer; rangeEnd: Buffer } {
  const keys = spanOf(key, span);
  return keys.key.length > 0 ? keys : { ...keys, key: Buffer.from([0]) };
}

/** Returns a password hash function that loads the hashing module on first use. */
function hasher(): AuthRequests['hashPassword'] {
  let loading: Promise<Passwords> | undefined;
  const load = async (): Promise<Passwords> => {
    const { Passwords } = await import('../../passwords/passwords.ts');
    return new Passwords();
  };
  return async (password, cost) => {
    loading ??= load();
    return (await loading).hash(password, cost);
  };
}

function headerOf({ clusterId, nodeId, revision, term }: AuthAskReply) {
  return { clusterId, nodeId, revision, term };
}

function pickAuth(reply: Reply): AuthReply {
  assert(reply.type === FrameType.Auth, 'a change is answered by its own reply', reply.type);
  return reply.body;
}

function pickLogin(reply: Reply): LoginReply {
  assert(reply.type === FrameType.Login, 'a login is answered by its own reply', reply.type);
  return reply.body;
}

function pickAnswer(reply: Reply): AuthAskReply {
  assert(reply.type === FrameType.AuthAsk, 'a question is answered by its own reply', reply.type);
  return reply.body;
}
