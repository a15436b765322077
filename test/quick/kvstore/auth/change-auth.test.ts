/**
 * Auth changes: their errors, limits and effect on the auth revision. The table holds the responses
 * of etcd 3.5.30, and its auth revision after each request.
 */

import t from 'tap';
import {
  AUTH_NAME_BYTES_MAX,
  AuthAction,
  type AuthRequest,
  ROOT,
} from '../../../../include/kvstore.ts';
import { AUTH_LIMITS, changeAuth } from '../../../../src/kvstore/auth/change-auth.ts';
import { loadState } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import {
  addUser,
  change,
  guardedStore,
  nameOf,
  permissionOf,
  SECRET,
} from '../../../support/kvstore/auth/auth-requests.ts';

const {
  Enable,
  Disable,
  UserAdd,
  UserDelete,
  UserPassword,
  UserGrantRole,
  UserRevokeRole,
  RoleAdd,
  RoleDelete,
  RoleGrantPermission,
  RoleRevokePermission,
} = AuthAction;

const enable = { action: Enable, secret: SECRET } as const;
const disable = { action: Disable } as const;
const add = (user: string): AuthRequest => ({ action: UserAdd, user, passwordHash: 'h' });
const grant = (role: string, rule: string): AuthRequest => ({
  action: RoleGrantPermission,
  role,
  permission: permissionOf(rule),
});
const revoke = (role: string, key: string): AuthRequest => {
  return { action: RoleRevokePermission, role, key: Buffer.from(key), rangeEnd: Buffer.alloc(0) };
};

/** In order, on one store. */
const STEPS: readonly (readonly [request: AuthRequest, answer: string, revision: number])[] = [
  [enable, 'RootUserMissing', 1],
  [disable, 'ok', 1],
  [add(ROOT), 'ok', 2],
  [add(ROOT), 'UserExists', 2],
  [add(''), 'UserEmpty', 2],
  [enable, 'RootRoleMissing', 2],
  [{ action: UserGrantRole, user: ROOT, role: ROOT }, 'ok', 3],
  [{ action: UserGrantRole, user: ROOT, role: ROOT }, 'ok', 3],
  [{ action: RoleAdd, role: ROOT }, 'ok', 4],
  [{ action: RoleAdd, role: 'r1' }, 'ok', 5],
  [{ action: RoleAdd, role: 'r1' }, 'RoleExists', 5],
  [{ action: RoleAdd, role: '' }, 'RoleEmpty', 5],
  [grant('nope', 'read a'), 'RoleNotFound', 5],
  [grant('r1', 'read a'), 'ok', 6],
  [grant('r1', 'read a'), 'ok', 7],
  [grant('r1', 'write a'), 'ok', 8],
  [grant('r1', 'read b a'), 'InvalidAuthManagement', 8],
  [grant('r1', 'read b b'), 'InvalidAuthManagement', 8],
  [grant('r1', 'read b *'), 'ok', 9],
  [grant('r1', 'read'), 'InvalidAuthManagement', 9],
  [grant('r1', 'read \0 *'), 'ok', 10],
  [grant(ROOT, 'read a'), 'ok', 11],
  [revoke('r1', 'a'), 'ok', 12],
  [revoke('r1', 'a'), 'PermissionNotGranted', 12],
  [revoke('nope', 'a'), 'RoleNotFound', 12],
  [{ action: UserAdd, user: 'np', passwordHash: '' }, 'ok', 13],
  [{ action: UserPassword, user: 'np', passwordHash: 'h' }, 'ok', 14],
  [{ action: UserPassword, user: 'nope', passwordHash: 'h' }, 'UserNotFound', 14],
  [add('ep'), 'ok', 15],
  [{ action: UserGrantRole, user: 'np', role: 'nope' }, 'RoleNotFound', 15],
  [{ action: UserGrantRole, user: 'nope', role: 'r1' }, 'UserNotFound', 15],
  [{ action: UserGrantRole, user: 'np', role: 'r1' }, 'ok', 16],
  [{ action: UserRevokeRole, user: 'np', role: ROOT }, 'RoleNotGranted', 16],
  [{ action: UserRevokeRole, user: 'nope', role: ROOT }, 'UserNotFound', 16],
  [{ action: UserDelete, user: 'nope' }, 'UserNotFound', 16],
  [{ action: RoleDelete, role: 'nope' }, 'RoleNotFound', 16],
  [enable, 'ok', 16],
  [enable, 'ok', 16],
  [{ action: UserDelete, user: ROOT }, 'InvalidAuthManagement', 16],
  [{ action: RoleDelete, role: ROOT }, 'InvalidAuthManagement', 16],
  [{ action: UserRevokeRole, user: ROOT, role: ROOT }, 'InvalidAuthManagement', 16],
  [{ action: RoleDelete, role: 'r1' }, 'ok', 17],
  [disable, 'ok', 18],
  [disable, 'ok', 18],
];

t.test('errors and the auth revision match etcd', async (t) => {
  const store = await openStore(createMemoryLocation());
  for (const [slot, [request, answer, revision]] of STEPS.entries()) {
    const result = change(store, request);
    const found = [nameOf(result), store.auth.status().revision];
    t.strictSame(found, [answer, revision], `step ${slot}`);
  }
  t.equal(store.revision(), 1, 'keys have a revision of their own');
  t.strictSame(store.auth.user('np')?.roles, [], 'a deleted role is revoked from its users');
  t.equal(store.auth.passwordHash('np'), undefined, 'a passwordless user stays so');
});

t.test('a permission replaces an earlier permission on the same keys', async (t) => {
  const store = await guardedStore();
  addUser(store, 'ann', 'read a c', 'write a', 'readwrite a c', 'deny read a');
  const answer = store.auth.runQuery('cluster', { question: 4, name: 'ann' });
  if (typeof answer === 'number') throw new Error(nameOf(answer));
  const left = [permissionOf('readwrite a c'), permissionOf('deny read a')];
  t.strictSame(answer.permissions, left, 'rules with the same start key are in grant order');
});

t.test('user names are listed in byte order', async (t) => {
  const store = await guardedStore();
  // UTF-16 has the last two the other way round.
  for (const user of ['\u{1f600}', '\uffee', 'b', 'B']) change(store, add(user));
  const answer = store.auth.runQuery('cluster', { question: 3, name: '' });
  t.match(answer, { names: ['B', 'b', ROOT, '\uffee', '\u{1f600}'] });
});

t.test('the name length limit counts bytes, not characters', async (t) => {
  const store = await openStore(createMemoryLocation());
  const longest = 'é'.repeat(AUTH_NAME_BYTES_MAX / 2);
  t.equal(nameOf(change(store, add(longest))), 'ok');
  t.equal(nameOf(change(store, add(`${longest}.`))), 'AuthNameTooLong');
  t.equal(nameOf(change(store, { action: RoleAdd, role: `${longest}.` })), 'AuthNameTooLong');
});

t.test('users, roles, roles per user and permissions per role are limited', async (t) => {
  const map = await createMemoryLocation().open();
  const limits = { ...AUTH_LIMITS, usersMax: 2, rolesMax: 3, userRolesMax: 2 };
  const { auth } = loadState(map, 'test');
  const ground = { map, auth, index: 1, limits: { ...limits, rolePermissionsMax: 2 } };
  const apply = (request: AuthRequest): string => nameOf(changeAuth(ground, request));
  const addRole = (role: string): string => apply({ action: RoleAdd, role });
  const give = (role: string): string => apply({ action: UserGrantRole, user: 'a', role });

  t.strictSame([add('a'), add('b'), add('c')].map(apply), ['ok', 'ok', 'AuthFull']);
  t.strictSame(['x', 'y', 'z', 'q'].map(addRole), ['ok', 'ok', 'ok', 'AuthFull']);
  t.strictSame(['x', 'y', 'x', 'z'].map(give), ['ok', 'ok', 'ok', 'AuthFull']);
  const rules = ['read a', 'read b', 'write b', 'read c'].map((rule) => grant('x', rule));
  t.strictSame(rules.map(apply), ['ok', 'ok', 'ok', 'AuthFull']);
});
