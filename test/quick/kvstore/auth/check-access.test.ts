/** RBAC: the permissions that each request needs. */

import t from 'tap';
import {
  AuthAction,
  CLUSTER,
  CompareResult,
  CompareTarget,
  type TxnRequest,
} from '../../../../include/kvstore.ts';
import { FrameType, type OwnRequest } from '../../../../include/rpc.ts';
import { checkAuthRequest } from '../../../../src/kvstore/auth/check-access.ts';
import { authorize } from '../../../../src/node/state-machine/authorize.ts';
import {
  addUser,
  change,
  guardedStore,
  nameOf,
  userNow,
} from '../../../support/kvstore/auth/auth-requests.ts';
import { entry } from '../../../support/kvstore/entries.ts';
import {
  compareOf,
  deleteOf,
  delOp,
  putOf,
  putOp,
  rangeOf,
  rangeOp,
} from '../../../support/kvstore/store-requests.ts';
import { watchOf } from '../../../support/kvstore/watch/watch-requests.ts';

/** Ann may read [a, c) and write [b, d). She may write the key of lease 1, but not of lease 2. */
const store = await guardedStore();
addUser(store, 'ann', 'read a c', 'write b d');
for (const id of [1n, 2n]) entry(store, () => store.leaseGrant({ id, ttlSeconds: 60 }));
entry(store, () => store.put(putOf('c', '', { lease: 1n })));
entry(store, () => store.put(putOf('bb', '', { lease: 2n })));
entry(store, () => store.put(putOf('z', '', { lease: 2n })));

const put = (key: string, more = {}): OwnRequest => {
  return { type: FrameType.Put, body: putOf(key, 'v', more) };
};
const range = (key: string, end = ''): OwnRequest => {
  return { type: FrameType.Range, body: rangeOf(key, end) };
};
const remove = (key: string, end = '', prevKv = false): OwnRequest => {
  return { type: FrameType.DeleteRange, body: deleteOf(key, end, prevKv) };
};
const watch = (key: string, end = ''): OwnRequest => {
  return { type: FrameType.WatchCreate, body: { watchId: 1, ...watchOf(key, end) } };
};
const txnOf = (more: Partial<TxnRequest>): TxnRequest => {
  return { compares: [], success: [], failure: [], ...more };
};
const txn = (more: Partial<TxnRequest>): OwnRequest => ({ type: FrameType.Txn, body: txnOf(more) });
const nested = (more: Partial<TxnRequest>): OwnRequest => {
  const inner = { kind: 3, request: txnOf(more) } as const;
  return txn({ failure: [{ kind: 3, request: txnOf({ success: [inner] }) }] });
};
const compare = (key: string, end = '') =>
  compareOf(key, CompareTarget.Version, CompareResult.Equal, 0, end);
const leaseKeys = (id: bigint): OwnRequest => {
  return { type: FrameType.LeaseTimeToLive, body: { id, keys: true } };
};

const renewal = (id: bigint): OwnRequest => ({ type: FrameType.LeaseKeepAlive, body: { id } });

const PERMITTED: readonly (readonly [name: string, request: OwnRequest])[] = [
  ['a put of a writable key', put('c')],
  ['a put with prevKv of a readable and writable key', put('b', { prevKv: true })],
  ['a put with a lease whose keys are all writable', put('c', { lease: 1n })],
  ['a put with a lease that does not exist', put('c', { lease: 9n })],
  ['a read of a readable range', range('a', 'c')],
  ['a deletion of a writable range', remove('b', 'd')],
  ['a watch of a readable range', watch('a', 'c')],
  [
    'a revocation of a lease whose attached keys are all writable',
    { type: FrameType.LeaseRevoke, body: { id: 1n } },
  ],
  ['a renewal of a lease whose keys are all writable', renewal(1n)],
  ['a transaction on permitted keys', txn({ compares: [compare('a')], success: [putOp('b')] })],
  ['a nested transaction', nested({ success: [putOp('b', 'v', { prevKv: true }), rangeOp('a')] })],
  ['a lease grant', { type: FrameType.LeaseGrant, body: { id: 0n, ttlSeconds: 9 } }],
  ['the TTL of any lease', { type: FrameType.LeaseTimeToLive, body: { id: 2n, keys: false } }],
  ['a status request', { type: FrameType.Status }],
];

const REFUSED: readonly (readonly [name: string, request: OwnRequest])[] = [
  ['a put of a read-only key', put('a')],
  ['a put with prevKv of a write-only key', put('c', { prevKv: true })],
  ['a put with a lease that has an unwritable key', put('c', { lease: 2n })],
  ['a range that is to read in part', range('a', 'd')],
  ['all keys from one to read on', range('b', '\0')],
  ['a deletion of a partly writable range', remove('a', 'd')],
  ['a deletion with prevKv of a partly readable range', remove('b', 'd', true)],
  ['a watch of a partly readable range', watch('a', 'd')],
  ['a watch of all keys, starting at the empty key', watch('', '\0')],
  [
    'a revocation of a lease that has an unwritable key',
    { type: FrameType.LeaseRevoke, body: { id: 2n } },
  ],
  ['a renewal of a lease that has an unwritable key', renewal(2n)],
  ['listing the keys of a lease that has an unreadable key', leaseKeys(2n)],
  ['a compare of a write-only key', txn({ compares: [compare('c')] })],
  ['a compare of a partly readable range', txn({ compares: [compare('a', 'd')] })],
  ['a failure branch that puts a read-only key', txn({ failure: [putOp('a')] })],
  ['a failure branch that reads a write-only key', txn({ failure: [rangeOp('c')] })],
  ['a compaction', { type: FrameType.Compact, body: { revision: 1, physical: false } }],
  ['a snapshot', { type: FrameType.SnapshotSave, body: {} }],
  ['a defragmentation', { type: FrameType.Defragment }],
  ['a hash', { type: FrameType.HashKv, body: { revision: 0 } }],
  ['a leadership transfer', { type: FrameType.MoveLeader, body: { target: 1 } }],
  ['the metrics', { type: FrameType.Metrics }],
  ['the activity', { type: FrameType.Activity }],
  ['observing a member', { type: FrameType.Observe }],
];

const ann = userNow(store, 'ann');
const answerTo = (
  request: OwnRequest,
  principal: Parameters<typeof authorize>[1] = ann,
): string => {
  return nameOf(authorize(store.auth, principal, request));
};

for (const [name, request] of PERMITTED) {
  t.test(`permitted: ${name}`, async (t) => t.equal(answerTo(request), 'ok'));
}
for (const [name, request] of REFUSED) {
  t.test(`denied: ${name}`, async (t) => t.equal(answerTo(request), 'PermissionDenied'));
}

t.test('root and the cluster may make every request, and anonymous clients none', async (t) => {
  for (const [name, request] of [...PERMITTED, ...REFUSED]) {
    t.equal(answerTo(request, userNow(store, 'root')), 'ok', `root: ${name}`);
    t.equal(answerTo(request, CLUSTER), 'ok', `the cluster: ${name}`);
    t.equal(authorize(store.auth, undefined, request), 116, `anonymous: ${name}`);
  }
});

t.test('a role that filters ranges allows partly readable ranges, and nothing else', async (t) => {
  const filter = (filtersRanges: boolean): void => {
    change(store, { action: AuthAction.RoleFilterRanges, role: 'ann', filtersRanges });
  };
  filter(true);
  const permitted = REFUSED.filter(([, request]) => answerTo(request) === 'ok');
  t.strictSame(
    permitted.map(([name]) => name),
    ['a range that is to read in part', 'all keys from one to read on'],
  );
  t.equal(answerTo(range('c', '')), 'PermissionDenied', 'a key');
  t.equal(nameOf(authorize(store.auth, undefined, range('a', 'd'))), 'UserEmpty', 'nobody');
  filter(false);
  t.equal(answerTo(range('a', 'd')), 'PermissionDenied');
});

/** CVE-2026-33343: etcd did not authorize nested transactions. */
t.test('a nested transaction is authorized like a top-level one', async (t) => {
  const hidden: readonly Partial<TxnRequest>[] = [
    { success: [putOp('a')] },
    { failure: [putOp('a')] },
    { success: [rangeOp('c')] },
    { success: [delOp('a')] },
    { compares: [compare('c')] },
  ];
  for (const [slot, inner] of hidden.entries()) {
    t.equal(answerTo(nested(inner)), 'PermissionDenied', `case ${slot}`);
  }
});

t.test('a nested put needs permission for its prevKv and for the keys of its lease', async (t) => {
  t.equal(answerTo(nested({ success: [putOp('c')] })), 'ok');
  const prevKv = nested({ success: [putOp('c', 'v', { prevKv: true })] });
  t.equal(answerTo(prevKv), 'PermissionDenied');
  const lease = nested({ success: [putOp('c', 'v', { lease: 2n })] });
  t.equal(answerTo(lease), 'PermissionDenied');
});

/** GHSA-xg4h-6gfc-h4m8: etcd authorized only the first key of such a watch. */
t.test('an open-ended watch needs read permission for all keys from its start on', async (t) => {
  t.equal(answerTo(watch('b')), 'ok');
  t.equal(answerTo(watch('b', '\0')), 'PermissionDenied');
});

t.test('only root may change roles, and only the cluster may change tokens', async (t) => {
  const root = userNow(store, 'root');
  const add = { action: AuthAction.RoleAdd, role: 'x' } as const;
  const end = { action: AuthAction.TokenEnd, digests: [] } as const;
  const check = (
    ...[principal, request]: [typeof root | typeof CLUSTER, typeof add | typeof end]
  ) => nameOf(checkAuthRequest(store.auth, principal, request));
  t.strictSame([check(root, add), check(ann, add)], ['ok', 'PermissionDenied']);
  t.strictSame([check(CLUSTER, end), check(root, end)], ['ok', 'PermissionDenied']);
});

t.test('with authentication disabled, anonymous requests are allowed', async (t) => {
  const open = await guardedStore();
  change(open, { action: AuthAction.Disable });
  for (const [name, request] of REFUSED) {
    t.equal(authorize(open.auth, undefined, request), 0, name);
  }
});
