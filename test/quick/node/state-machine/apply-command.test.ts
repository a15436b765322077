/** Authorization at apply time, against the principal that the entry records. */

import t from 'tap';
import {
  AlarmAction,
  AlarmKind,
  AuthAction,
  CLUSTER,
  type Principal,
  type Store,
  V2Method,
  type V2WriteRequest,
} from '../../../../include/kvstore.ts';
import { type Command, FrameType, type OnceCommand } from '../../../../include/rpc.ts';
import { applyCommand } from '../../../../src/node/state-machine/apply-command.ts';
import {
  addUser,
  change,
  guardedStore,
  nameOf,
  permissionOf,
  userNow,
} from '../../../support/kvstore/auth/auth-requests.ts';
import { entry } from '../../../support/kvstore/entries.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { treeDelete, treePut } from '../../../support/kvstore/v2/tree-requests.ts';

const put = (key: string, prevKv = false) => {
  return { type: FrameType.Put, body: putOf(key, `by ${key}`, { prevKv }) } as const;
};
const once = (session: number, sequence: number, command: ReturnType<typeof put>) => {
  return {
    type: FrameType.Once,
    sessionHeader: { session, sequence, acknowledged: 0 },
    command,
  } as const;
};
const v2 = (body: V2WriteRequest) => ({ type: FrameType.V2Write, body }) as const;
const apply = (store: Store, command: Command | OnceCommand, principal: Principal) => {
  const logged = principal === undefined ? command : { type: FrameType.As, principal, command };
  return entry(store, () => applyCommand(store, logged));
};

function openSession(store: Store, principal: Principal): number {
  const result = apply(store, { type: FrameType.SessionOpen, body: { ttlSeconds: 60 } }, principal);
  if (typeof result === 'number' || !('session' in result)) throw new Error('it was not opened');
  return result.session;
}

t.test('a write is authorized by the permissions at its log position', async (t) => {
  const store = await guardedStore();
  addUser(store, 'ann', 'readwrite a');
  const ann = userNow(store, 'ann');
  const answer = (principal: Principal): string => nameOf(apply(store, put('a'), principal));
  t.strictSame([answer(ann), answer(undefined), answer(CLUSTER)], ['ok', 'UserEmpty', 'ok']);
  const { key, rangeEnd } = permissionOf('read a');
  change(store, { action: AuthAction.RoleRevokePermission, role: 'ann', key, rangeEnd });
  const revision = store.revision();
  t.equal(answer(ann), 'PermissionDenied', 'though it was permitted when it was proposed');
  t.equal(store.revision(), revision);
});

t.test('a retried write returns its first result after permissions are revoked', async (t) => {
  const store = await guardedStore();
  addUser(store, 'ann', 'readwrite a');
  const ann = userNow(store, 'ann');
  const session = openSession(store, ann);
  const first = apply(store, once(session, 1, put('a')), ann);
  t.equal(nameOf(first), 'ok');
  change(store, { action: AuthAction.UserRevokeRole, user: 'ann', role: 'ann' });
  t.strictSame(apply(store, once(session, 1, put('a')), ann), first);
  t.equal(nameOf(apply(store, once(session, 2, put('a')), ann)), 'PermissionDenied');
});

t.test('a user cannot get the results of writes in another session', async (t) => {
  const store = await guardedStore();
  addUser(store, 'ann', 'readwrite a');
  addUser(store, 'bob', 'readwrite b');
  const [ann, bob] = [userNow(store, 'ann'), userNow(store, 'bob')];
  const session = openSession(store, ann);
  apply(store, once(session, 1, put('a')), ann);
  apply(store, once(session, 2, put('a', true)), ann);
  t.equal(nameOf(apply(store, once(session, 2, put('b')), bob)), 'PermissionDenied');
  t.equal(nameOf(apply(store, once(session, 2, put('b')), undefined)), 'UserEmpty');
});

t.test('a session is ended by its owner or by root', async (t) => {
  const store = await guardedStore();
  addUser(store, 'ann');
  addUser(store, 'bob');
  const end = (principal: string, owner: string): string => {
    const session = openSession(store, userNow(store, owner));
    const command = { type: FrameType.SessionEnd, body: { session } } as const;
    return nameOf(apply(store, command, userNow(store, principal)));
  };
  t.strictSame([end('ann', 'ann'), end('root', 'ann')], ['ok', 'ok']);
  t.equal(end('bob', 'ann'), 'PermissionDenied');
});

t.test('an entry needs no principal while authentication is disabled', async (t) => {
  const store = await guardedStore();
  change(store, { action: AuthAction.Disable });
  const session = openSession(store, undefined);
  t.equal(nameOf(apply(store, once(session, 1, put('a')), undefined)), 'ok');
});

t.test('a v2 write needs permission for its path and for every path that it affects', async (t) => {
  const store = await guardedStore();
  apply(store, v2(treePut('/own/dir/a', '1')), CLUSTER);
  apply(store, v2(treePut('/own/secret', '1')), CLUSTER);
  addUser(store, 'ann', 'write /own/ /own0', 'read /own/dir/ /own/dir0', 'deny write /own/dir/b');
  const write = (request: V2WriteRequest): string => {
    return nameOf(apply(store, v2(request), userNow(store, 'ann')));
  };
  const no = 'PermissionDenied';
  t.equal(write(treePut('/own/a', '1')), 'ok');
  t.equal(write(treePut('/other', '1')), no);
  t.equal(write(treePut('/own/dir/a', '2', { prevValue: Buffer.from('1') })), 'ok');
  t.equal(write(treePut('/own/secret', '2', { prevValue: Buffer.from('0') })), no, 'needs read');
  t.equal(write(treePut('/own/queue', '', { method: V2Method.Post })), 'ok');
  t.equal(write(treePut('/', '', { method: V2Method.Post })), no);
  t.equal(write(treeDelete('/own/dir', { isRecursive: true })), no, 'a name in it is denied');
  t.equal(write(treeDelete('/own/dir', { isDirectory: true })), no);
  t.equal(write(treeDelete('/own/dir/a')), 'ok');
});

t.test('a full store rejects v2 growth but accepts TTL refreshes and deletes', async (t) => {
  const store = await guardedStore();
  const write = (request: V2WriteRequest): string => nameOf(apply(store, v2(request), CLUSTER));
  write(treePut('/a', '1', { ttlSeconds: 5 }));
  const body = { nodeId: 0, kind: AlarmKind.NoSpace, action: AlarmAction.Raise };
  apply(store, { type: FrameType.AlarmSet, body }, CLUSTER);
  t.equal(write(treePut('/a', '2')), 'NoSpace');
  t.equal(write(treePut('/', '', { method: V2Method.Post })), 'NoSpace');
  t.equal(write(treePut('/b', '', { isRefresh: true, prevExist: false })), 'NoSpace');
  t.equal(write(treePut('/a', '', { isRefresh: true, ttlSeconds: 9 })), 'ok');
  t.equal(write(treeDelete('/a')), 'ok');
});
