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
  AuthQueryKind,
  type AuthRequest,
  CLUSTER_SECRET_BYTES,
  PermissionType,
} from '../../../include/kvstore.ts';
import {
  type AuthQueryReply,
  type AuthReply,
  FrameType,
  LoginMethod,
} from '../../../include/rpc.ts';
import { FIRST_KEY } from '../../base/key-prefix.ts';
import { checkPassword } from '../../base/passwords/check-password.ts';
import type { Passwords } from '../../base/passwords/passwords.ts';
import { spanOf } from '../requests/key-requests.ts';
import type { SendRequest } from '../routing/send-request.ts';
import { writeWhenPrepared } from './prepared-write.ts';

/** Creates the client's user and role methods. @param client has the runtime that orders writes */
export function authRequests(send: SendRequest, client: object = {}): AuthRequests {
  const changeAuth = (body: AuthRequest, options: CallOptions = {}): Promise<AuthReply> =>
    send(options, () => ({ type: FrameType.Auth, body }));
  const queryAuth = (body: AuthQuery, options: CallOptions = {}): Promise<AuthQueryReply> =>
    send(options, () => ({ type: FrameType.AuthQuery, body }));
  const names = async (
    question: AuthQueryKind,
    name: string,
    options?: CallOptions,
  ): Promise<NamesReply> => {
    const reply = await queryAuth({ question, name }, options);
    return { ...headerOf(reply), names: reply.names };
  };
  const hashPassword = hasher();
  return {
    changeAuth,
    queryAuth,
    hashPassword,
    logIn: (user, password, options = {}) => {
      const method = LoginMethod.Password;
      const build = () => {
        checkPassword(password);
        return { method, user, password, origin: '', wantsToken: true } as const;
      };
      return send(options, () => ({ type: FrameType.Login, body: build() }));
    },
    enableAuth: (options) => {
      const secret = crypto.getRandomValues(Buffer.alloc(CLUSTER_SECRET_BYTES));
      return changeAuth({ action: AuthAction.Enable, secret }, options);
    },
    disableAuth: (options) => changeAuth({ action: AuthAction.Disable }, options),
    authStatus: async (options) => {
      const reply = await queryAuth({ question: AuthQueryKind.Status, name: '' }, options);
      const { isEnabled, revision: authRevision } = reply.status;
      return { ...headerOf(reply), isEnabled, authRevision };
    },
    users: (options) => names(AuthQueryKind.UserList, '', options),
    rolesOf: (user, options) => names(AuthQueryKind.UserGet, user, options),
    roles: (options) => names(AuthQueryKind.RoleList, '', options),
    role: async (name, options) => {
      const reply = await queryAuth({ question: AuthQueryKind.RoleGet, name }, options);
      const { permissions, filtersRanges } = reply;
      return { ...headerOf(reply), permissions, filtersRanges };
    },
    ...userChanges(client, changeAuth, hashPassword),
    ...roleChanges(changeAuth),
  };
}

function userChanges(
  client: object,
  change: AuthRequests['changeAuth'],
  hash: AuthRequests['hashPassword'],
) {
  return {
    addUser: (user, options = {}) => {
      const { password } = options;
      const prepare = async () => (password === undefined ? '' : await hash(password));
      return writeWhenPrepared(client, options, [], prepare, (passwordHash) =>
        change({ action: AuthAction.UserAdd, user, passwordHash }, options),
      );
    },
    deleteUser: (user, options) => change({ action: AuthAction.UserDelete, user }, options),
    setPassword: (user, password, options = {}) => {
      const prepare = () => hash(password);
      return writeWhenPrepared(client, options, [], prepare, (passwordHash) =>
        change({ action: AuthAction.UserPassword, user, passwordHash }, options),
      );
    },
    grantRole: (user, role, options) =>
      change({ action: AuthAction.UserGrantRole, user, role }, options),
    revokeRole: (user, role, options) =>
      change({ action: AuthAction.UserRevokeRole, user, role }, options),
  } satisfies Partial<AuthRequests>;
}

function roleChanges(change: AuthRequests['changeAuth']) {
  return {
    addRole: (role, options) => change({ action: AuthAction.RoleAdd, role }, options),
    deleteRole: (role, options) => change({ action: AuthAction.RoleDelete, role }, options),
    grantPermission: async (role, key, options = {}) => {
      const { type = PermissionType.ReadWrite, denies: isDenial = false } = options;
      const permission = { type, isDenial, ...keysOf(key, options) };
      return change({ action: AuthAction.RoleGrantPermission, role, permission }, options);
    },
    revokePermission: async (role, key, options = {}) =>
      change({ action: AuthAction.RoleRevokePermission, role, ...keysOf(key, options) }, options),
    filterRanges: (role, filtersRanges, options) =>
      change({ action: AuthAction.RoleFilterRanges, role, filtersRanges }, options),
  } satisfies Partial<AuthRequests>;
}

/** Returns a permission's key range. As in etcd, an empty key means the smallest key. */
function keysOf(key: Bytes, span: KeySpan): { key: Buffer; rangeEnd: Buffer } {
  const keys = spanOf(key, span);
  return keys.key.length > 0 ? keys : { ...keys, key: FIRST_KEY };
}

/** Returns a password hash function that loads the hashing module on first use. */
function hasher(): AuthRequests['hashPassword'] {
  let loading: Promise<Passwords> | undefined;
  const load = async (): Promise<Passwords> => {
    const { Passwords } = await import('../../base/passwords/passwords.ts');
    return new Passwords();
  };
  return async (password, cost) => {
    loading ??= load();
    return (await loading).hash(password, cost);
  };
}

function headerOf({ clusterId, nodeId, revision, term }: AuthQueryReply) {
  return { clusterId, nodeId, revision, term };
}
