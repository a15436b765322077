/** Users, roles, tokens and session owners in a store: persistence, snapshots and checks. */

import t from 'tap';
import {
  type Auth,
  AuthAction,
  AuthQueryKind,
  CLUSTER,
  type Identity,
  PermissionType,
  type Store,
  StoreError,
  Table,
} from '../../../../include/kvstore.ts';
import { fillFromSnapshot, restoreStore } from '../../../../src/kvstore/snapshots/restore.ts';
import { SnapshotSummary } from '../../../../src/kvstore/snapshots/summary.ts';
import { loadState, STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import {
  addUser,
  change,
  guardedStore,
  nameOf,
  permissionOf,
  SECRET,
  userNow,
} from '../../../support/kvstore/auth/auth-requests.ts';
import { entry, snapshotOf } from '../../../support/kvstore/entries.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';

const DIGEST = Buffer.alloc(32, 1);
const { Read, Write } = PermissionType;

/** The span that a rule names. */
const span = (text: string) => permissionOf(`read ${text}`);

function login(store: Store, user: string, digest = DIGEST, authRevision?: number): string {
  const now = authRevision ?? store.auth.status().revision;
  const request = { action: AuthAction.TokenGrant, user, authRevision: now, digest } as const;
  return nameOf(change(store, request));
}

/** Creates a store with every kind of auth record. */
async function fullStore(home = createMemoryLocation()): Promise<Store> {
  const store = await guardedStore(home);
  addUser(store, 'ann', 'read a c', 'readwrite b *', 'deny write x');
  change(store, { action: AuthAction.RoleFilterRanges, role: 'ann', filtersRanges: true });
  login(store, 'ann');
  const { session } = entry(store, () => store.sessionOpen({ ttlSeconds: 60 })) as {
    session: number;
  };
  entry(store, () => store.auth.claimSession(userNow(store, 'ann'), session));
  return store;
}

/** Returns all observable auth state. */
function describe({ auth }: Store): unknown {
  return {
    status: auth.status(),
    secret: auth.secret(),
    hash: auth.passwordHash('ann'),
    user: auth.user('ann'),
    role: auth.runQuery(CLUSTER, { question: AuthQueryKind.RoleGet, name: 'ann' }),
    token: auth.tokenUser(DIGEST),
  };
}

t.test('users, roles and tokens survive a restart', async (t) => {
  const home = createMemoryLocation();
  const store = await fullStore(home);
  const [before, hash] = [describe(store), store.hash()];
  await store.close();
  const again = await openStore(home);
  t.strictSame(describe(again), before);
  t.equal(again.hash(), hash);
  t.match(before, { token: 'ann', secret: SECRET, hash: 'hash of ann' });
});

t.test('a snapshot carries users, roles and tokens', async (t) => {
  const source = await fullStore();
  const target = await openStore(createMemoryLocation());
  const writer = await target.importSnapshot();
  await writer.write(await snapshotOf(source));
  await writer.finish();
  await target.installSnapshot();
  t.strictSame(describe(target), describe(source));
  t.equal(target.hash(), source.hash());
  t.equal(nameOf(target.auth.checkKeys(undefined, Read, span('a'))), 'UserEmpty');
});

t.test('a cluster restored from a backup has neither tokens nor the old secret', async (t) => {
  const source = await fullStore();
  const stream = await snapshotOf(source);
  const home = createMemoryLocation();
  const { configuration } = source.applied();
  const changes = { configuration, bumpRevision: 0, marksCompacted: false };
  const summary = new SnapshotSummary();
  summary.write(stream);
  const chunks = [stream] as unknown as AsyncIterable<Buffer>;
  // Users and roles are verified against the snapshot's hash.
  await restoreStore(home, fillFromSnapshot(chunks, summary.finish().hash), changes);

  const store = await openStore(home);
  t.match(describe(store), { secret: undefined, token: undefined, hash: 'hash of ann' });
  t.equal(store.auth.status().isEnabled, true);
  change(store, { action: AuthAction.Enable, secret: Buffer.alloc(32, 9) });
  t.strictSame(store.auth.secret(), Buffer.alloc(32, 9), 'enabling again sets a new secret');
});

t.test('a change to a role, token or password changes the hash', async (t) => {
  const hashes = new Set<number>();
  const changes: readonly ((store: Store) => unknown)[] = [
    (store) => change(store, { action: AuthAction.RoleAdd, role: 'x' }),
    (store) => change(store, { action: AuthAction.TokenEnd, digests: [DIGEST] }),
    (store) => change(store, { action: AuthAction.UserPassword, user: 'ann', passwordHash: 'x' }),
    (store) => change(store, { action: AuthAction.TokenEnd, digests: [] }),
  ];
  for (const apply of changes) {
    const store = await fullStore();
    apply(store);
    hashes.add(store.hash());
  }
  t.equal(hashes.size, changes.length);
});

t.test('an auth record that is truncated or has a dangling reference is rejected', async (t) => {
  const home = createMemoryLocation();
  await (await fullStore(home)).close();
  const map = await home.open();
  const pairs: [Buffer, Buffer][] = [];
  const bounds = { from: Buffer.alloc(0), to: undefined, reverse: false };
  map.scan(Table.Auth, bounds, (key, value) => pairs.push([key, value]) > 0);
  t.equal(pairs.length, 5, 'state, role, token, two users');
  for (const [key, value] of pairs) {
    map.put(Table.Auth, key, value.subarray(0, -1));
    t.throws(() => loadState(map, 'of the test'), StoreError, key.toString('latin1'));
    map.put(Table.Auth, key, value);
  }
  t.doesNotThrow(() => loadState(map, 'of the test'));
  for (const name of ['rann', 'uann']) {
    const [key, value] = pairs.find((pair) => pair[0].toString() === name)!;
    map.delete(Table.Auth, key);
    t.throws(() => loadState(map, 'of the test'), StoreError, name);
    map.put(Table.Auth, key, value);
  }
});

t.test('a user must log in again after a password change', async (t) => {
  const store = await fullStore();
  const before = userNow(store, 'ann');
  const check = (principal: Identity): string =>
    nameOf(store.auth.checkKeys(principal, Read, span('a')));
  change(store, { action: AuthAction.RoleAdd, role: 'other' });
  t.equal(check(before), 'ok', 'an unrelated change does not affect the user');
  change(store, { action: AuthAction.UserPassword, user: 'ann', passwordHash: 'new' });
  t.equal(check(before), 'AuthOldRevision');
  t.equal(store.auth.tokenUser(DIGEST), undefined, 'the token is revoked');
  t.equal(login(store, 'ann', DIGEST, before.authRevision), 'AuthOldRevision');
  t.equal(check(userNow(store, 'ann')), 'ok');
});

t.test('a recreated user does not inherit the logins or tokens of the old one', async (t) => {
  const store = await fullStore();
  const before = userNow(store, 'ann');
  change(store, { action: AuthAction.UserDelete, user: 'ann' });
  t.equal(nameOf(store.auth.checkUser(before)), 'PermissionDenied');
  change(store, { action: AuthAction.UserAdd, user: 'ann', passwordHash: 'x' });
  change(store, { action: AuthAction.UserGrantRole, user: 'ann', role: 'ann' });
  t.equal(nameOf(store.auth.checkUser(before)), 'AuthOldRevision');
  t.equal(store.auth.tokenUser(DIGEST), undefined);
  t.equal(store.session(store.applied().index), undefined, "the old user's sessions ended");
});

t.test('revoking a permission takes effect immediately', async (t) => {
  const store = await fullStore();
  const ann = userNow(store, 'ann');
  const may = (): string => nameOf(store.auth.checkKeys(ann, Write, span('b')));
  t.equal(may(), 'ok');
  const { key, rangeEnd } = span('b *');
  change(store, { action: AuthAction.RoleRevokePermission, role: 'ann', key, rangeEnd });
  t.equal(may(), 'PermissionDenied');
});

t.test('deleting a user revokes only its tokens, and disabling auth revokes all', async (t) => {
  const store = await fullStore();
  addUser(store, 'bob');
  const other = Buffer.alloc(32, 2);
  t.equal(login(store, 'bob', other), 'ok');
  t.equal(login(store, 'nobody', Buffer.alloc(32, 3)), 'AuthFailed');
  change(store, { action: AuthAction.UserDelete, user: 'ann' });
  t.equal(store.auth.tokenUser(other), 'bob');
  change(store, { action: AuthAction.Disable });
  t.equal(store.auth.tokenUser(other), undefined);
  t.equal(login(store, 'bob', other), 'AuthNotEnabled');
});

t.test('a role that filters ranges yields the readable parts of a range', async (t) => {
  const { auth }: { auth: Auth } = await fullStore();
  const ann = { user: 'ann', authRevision: auth.status().revision, isVouchedFor: false };
  const bounds = (text: string) => ({ key: span(text).key, rangeEnd: span(text).rangeEnd });
  t.equal(auth.filtersRanges(ann), true);
  t.strictSame(auth.readableParts(ann, bounds('A b')), [bounds('a b')]);
  t.strictSame(auth.readableParts(ann, bounds('A a')), []);
  t.strictSame(auth.readableParts(CLUSTER, bounds('A a')), [bounds('A a')]);
  t.equal(nameOf(auth.readableParts(undefined, bounds('a b'))), 'UserEmpty');
});

t.test('only the owner of a session may write in it', async (t) => {
  const store = await fullStore();
  addUser(store, 'bob', 'readwrite a *');
  const [ann, bob] = [userNow(store, 'ann'), userNow(store, 'bob')];
  const open = (): number => {
    const opened = entry(store, () => store.sessionOpen({ ttlSeconds: 60 }));
    return typeof opened === 'object' ? opened.session : 0;
  };
  const claim = (principal: Parameters<Auth['claimSession']>[0], session: number): string =>
    nameOf(store.auth.claimSession(principal, session));

  const own = open();
  t.strictSame([claim(ann, own), claim(ann, own)], ['ok', 'ok']);
  t.strictSame(
    [claim(bob, own), claim({ ...ann, isVouchedFor: true }, own)],
    ['PermissionDenied', 'PermissionDenied'],
  );
  const gateways = open();
  t.equal(claim(CLUSTER, gateways), 'ok');
  t.equal(claim({ ...bob, isVouchedFor: true }, gateways), 'ok', 'a gateway writes for any user');
  t.equal(claim(bob, gateways), 'PermissionDenied', 'but a user cannot use its session');
  t.equal(claim(undefined, gateways), 'UserEmpty');
  t.equal(claim(bob, 1_000_000), 'ok', 'the write itself reports a missing session');
});

t.test('users may query their own record and roles, and root may query all', async (t) => {
  const store = await fullStore();
  addUser(store, 'bob');
  const { UserGet, RoleGet, UserList, Status } = AuthQueryKind;
  const ask = (user: string, question: AuthQueryKind, name = ''): string =>
    nameOf(store.auth.runQuery(userNow(store, user), { question, name }));
  t.strictSame([ask('ann', UserGet, 'ann'), ask('ann', RoleGet, 'ann')], ['ok', 'ok']);
  t.equal(ask('ann', UserGet, 'bob'), 'PermissionDenied');
  t.equal(ask('ann', RoleGet, 'bob'), 'PermissionDenied');
  t.equal(ask('ann', UserList), 'PermissionDenied');
  t.strictSame([ask('root', UserList), ask('root', UserGet, 'x')], ['ok', 'UserNotFound']);
  t.equal(nameOf(store.auth.runQuery(undefined, { question: Status, name: '' })), 'ok');
});

t.test('the lease permission check ignores keys of a deletion in progress', async (t) => {
  const limits = { deleteAtOnceKeysMax: 1, deleteStepKeysMax: 1 };
  const home = createMemoryLocation();
  await (await guardedStore(home)).close();
  const store = await openStore(home, { ...STORE_LIMITS, ...limits });
  addUser(store, 'ann', 'readwrite a b');
  entry(store, () => store.leaseGrant({ id: 5n, ttlSeconds: 60 }));
  for (const key of ['a', 'x1', 'x2', 'x3'])
    entry(store, () => store.put(putOf(key, '', { lease: 5n })));
  const check = (): string => nameOf(store.auth.checkLease(userNow(store, 'ann'), Write, 5n));
  t.equal(check(), 'PermissionDenied');
  const [key, rangeEnd] = [Buffer.from('x'), Buffer.from('y')];
  entry(store, () => store.deleteRange({ key, rangeEnd, prevKv: false }));
  t.equal(store.deletions.count(), 1, 'it takes several steps');
  t.equal(check(), 'ok');
  while (store.deletions.step());
  t.equal(check(), 'ok');
});
