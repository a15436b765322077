/** The store during a cluster downgrade to an earlier release. */

import t from 'tap';
import {
  AuthAction,
  DowngradeAction,
  OLD_KEY_BYTES_MAX,
  REQUEST_BYTES_MAX,
  type Store,
  Table,
} from '../../../../include/kvstore.ts';
import { protocolVersionOf } from '../../../../include/release.ts';
import { ErrorCode, PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { SnapshotPairs } from '../../../../src/kvstore/snapshots/pairs.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { entry, installSnapshotOf } from '../../../support/kvstore/entries.ts';
import { deleteOf, putOf, showAnswer } from '../../../support/kvstore/store-requests.ts';
import { treeDelete, treePut } from '../../../support/kvstore/v2/tree-requests.ts';

const BEFORE = protocolVersionOf('0.1');

function ask(store: Store, action: DowngradeAction, version = BEFORE) {
  return entry(store, () => store.downgrade({ action, version }));
}

/** The pairs of a snapshot: table, key, bytes of the value. */
async function pairsOf(store: Store): Promise<[Table, string, number][]> {
  const found: [Table, string, number][] = [];
  const pairs = new SnapshotPairs((table, key, value) => {
    found.push([table, key.toString('latin1'), value.length]);
  });
  const snapshot = await store.exportSnapshot();
  for (let chunk = snapshot.next(); chunk !== undefined; chunk = snapshot.next())
    pairs.write(chunk);
  pairs.finish();
  snapshot.close();
  return found;
}

async function openNewest(): Promise<Store> {
  const store = await openStore(createMemoryLocation());
  entry(store, () => store.raiseClusterVersion(PROTOCOL_VERSION));
  return store;
}

t.test('a downgrade to 0.1 rejects roles and v2 keys, and clears their tables', async (t) => {
  const store = await openNewest();
  entry(store, () => store.auth.apply({ action: AuthAction.RoleAdd, role: 'r' }));
  t.equal(ask(store, DowngradeAction.Validate), ErrorCode.DowngradeHasUsers);
  t.equal(ask(store, DowngradeAction.Enable), ErrorCode.DowngradeHasUsers);
  entry(store, () => store.auth.apply({ action: AuthAction.RoleDelete, role: 'r' }));
  entry(store, () => store.v2.write(treePut('/a', '1')));
  t.equal(ask(store, DowngradeAction.Enable), ErrorCode.DowngradeHasV2);
  entry(store, () => store.v2.write(treeDelete('/a')));
  t.equal(ask(store, DowngradeAction.Enable, BEFORE + 1), ErrorCode.DowngradeTargetInvalid);
  t.match(ask(store, DowngradeAction.Validate), { clusterVersion: PROTOCOL_VERSION });
  t.equal(store.clusterVersion(), PROTOCOL_VERSION, 'validation changes nothing');

  t.match(ask(store, DowngradeAction.Enable), { clusterVersion: PROTOCOL_VERSION });
  t.equal(store.clusterVersion(), BEFORE);
  t.ok(store.isDowngrading());
  const pairs = await pairsOf(store);
  t.strictSame(
    pairs.filter(([table]) => table === Table.Auth || table === Table.V2),
    [],
  );
  const meta = pairs.filter(([table]) => table === Table.Meta).map(([, key]) => key);
  t.strictSame(meta, ['state', 'version']);

  ask(store, DowngradeAction.Cancel, 0);
  t.notOk(store.isDowngrading());
});

t.test('a downgrade to 0.2 keeps users and v2 keys', async (t) => {
  const store = await openNewest();
  entry(store, () => store.auth.apply({ action: AuthAction.RoleAdd, role: 'r' }));
  entry(store, () => store.v2.write(treePut('/a', '1')));
  const before = await pairsOf(store);
  t.equal(ask(store, DowngradeAction.Enable, PROTOCOL_VERSION), ErrorCode.DowngradeTargetInvalid);
  ask(store, DowngradeAction.Enable, protocolVersionOf('0.2'));
  t.equal(store.clusterVersion(), protocolVersionOf('0.2'));
  t.strictSame(await pairsOf(store), before);
});

t.test('a downgrade to 0.3 is remembered until it is cancelled', async (t) => {
  const home = createMemoryLocation();
  const store = await openStore(home);
  entry(store, () => store.raiseClusterVersion(PROTOCOL_VERSION));
  const before = await pairsOf(store);
  ask(store, DowngradeAction.Enable, protocolVersionOf('0.3'));
  t.strictSame(await pairsOf(store), before);
  await store.close();
  const again = await openStore(home);
  t.ok(again.isDowngrading(), 'it survives a restart');
  ask(again, DowngradeAction.Cancel, 0);
  await again.close();
  t.notOk((await openStore(home)).isDowngrading());
});

t.test('a member that catches up from snapshots follows the state of a downgrade', async (t) => {
  const leader = await openNewest();
  const home = createMemoryLocation();
  let follower = await openStore(home);
  await installSnapshotOf(leader, follower);
  t.notOk(follower.isDowngrading(), 'before the downgrade');

  ask(leader, DowngradeAction.Enable, protocolVersionOf('0.2'));
  await installSnapshotOf(leader, follower);
  t.ok(follower.isDowngrading(), 'the snapshot covers the entry that enabled it');

  entry(leader, () => leader.put(putOf('a', '1')));
  await installSnapshotOf(leader, follower);
  t.ok(follower.isDowngrading(), 'after another snapshot');
  await follower.close();
  follower = await openStore(home);
  t.ok(follower.isDowngrading(), 'after a restart');

  entry(leader, () => leader.raiseClusterVersion(PROTOCOL_VERSION));
  await installSnapshotOf(leader, follower);
  t.notOk(follower.isDowngrading(), 'after the version was raised again');
});

t.test('oversized keys and pairs block a downgrade until they are compacted away', async (t) => {
  const home = createMemoryLocation();
  let store = await openStore(home);
  entry(store, () => store.raiseClusterVersion(PROTOCOL_VERSION));
  const put = (key: string, value = '') => entry(store, () => store.put(putOf(key, value)));
  const remove = (key: string) => entry(store, () => store.deleteRange(deleteOf(key)));
  const isRefused = () => ask(store, DowngradeAction.Validate) === ErrorCode.DowngradeHasOutsized;
  const compactNewest = () => {
    const revision = store.revision();
    entry(store, () => store.compact({ revision, physical: false }));
  };

  put('k'.repeat(OLD_KEY_BYTES_MAX), 'v'.repeat(REQUEST_BYTES_MAX - OLD_KEY_BYTES_MAX));
  t.notOk(isRefused(), 'the largest pair that the older release accepts');

  const long = [OLD_KEY_BYTES_MAX + 1, 1_978, 1_979, 100_000].map((length) => 'k'.repeat(length));
  const large = 'v'.repeat(REQUEST_BYTES_MAX);
  const cases: [name: string, make: () => void, end: () => void][] = [
    ...long.map((key): (typeof cases)[number] => [
      `a key of ${key.length} bytes`,
      () => [put(key), put(key)],
      () => remove(key),
    ]),
    ['a large pair that is deleted', () => put('a', large), () => remove('a')],
    ['a large pair that is replaced', () => [put('b', large), put('b', large)], () => put('b')],
  ];
  for (const [name, make, end] of cases) {
    make();
    put('other');
    compactNewest();
    t.ok(isRefused(), `${name} exists`);
    await store.flush();
    await store.close();
    store = await openStore(home);
    end();
    t.ok(isRefused(), `${name} is in the history`);
    compactNewest();
    t.ok(isRefused(), `${name}: its end can still be watched`);
    put('other');
    compactNewest();
    t.notOk(isRefused(), `${name} is gone`);
  }

  ask(store, DowngradeAction.Enable);
  while (store.compactStep());
  const pairs = await pairsOf(store);
  t.ok(pairs.every(([, key]) => key.length <= OLD_KEY_BYTES_MAX));
  t.notOk(pairs.some(([table, key]) => table === Table.Meta && key === 'outsized'));
});

t.test('a write that is retried after a downgrade gets its original response', async (t) => {
  const home = createMemoryLocation();
  const store = await openStore(home);
  entry(store, () => store.raiseClusterVersion(PROTOCOL_VERSION));
  entry(store, () => store.sessionOpen({ ttlSeconds: 60 }));
  const session = store.applied().index;
  const write = (from: Store, sequence: number): string => {
    const sessionHeader = { session, sequence, acknowledged: 0 };
    return showAnswer(entry(from, () => from.once(sessionHeader, () => from.put(putOf('a', '1')))));
  };
  const first = write(store, 1);
  ask(store, DowngradeAction.Enable);
  t.equal(write(store, 1), first);
  const second = write(store, 2);
  // The older release's format stores no log index with a response.
  const sizes = (await pairsOf(store)).filter(([table]) => table === Table.Sessions);
  t.strictSame(
    sizes.map(([, , valueBytes]) => valueBytes),
    [24, 2 * (12 + 10)],
  );
  await store.flush();
  await store.close();
  const again = await openStore(home);
  t.ok(again.isDowngrading(), 'the downgrade survives a restart');
  t.equal(write(again, 2), second);
  entry(again, () => again.raiseClusterVersion(PROTOCOL_VERSION));
  t.notOk(again.isDowngrading());
  t.equal(write(again, 1), first);
});
