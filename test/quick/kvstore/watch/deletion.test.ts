/** Watches during a stepwise deletion: which ones wait for it, and which do not. */

import t, { type Test } from 'tap';
import type { Store, WatchStream } from '../../../../include/kvstore.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { account } from '../../../support/kvstore/entries.ts';
import { deleteOf, delOp, putOf, putOp, txnOf } from '../../../support/kvstore/store-requests.ts';
import { Listener, watchOf } from '../../../support/kvstore/watch/watch-requests.ts';
import { catchUp, replace, sweep } from '../../../support/kvstore/watch/watched-store.ts';

/** Limits so low that deleting four keys takes four steps. */
const LIMITS = { ...STORE_LIMITS, deleteAtOnceKeysMax: 2, deleteStepKeysMax: 1 };

type Stage = {
  readonly store: Store;
  readonly listener: Listener;
  readonly stream: WatchStream;
  /** Applies entries and notifies the watches. */
  readonly apply: (...entries: readonly (() => unknown)[]) => void;
  readonly put: (key: string, lease?: bigint) => () => unknown;
};

/** A store with a1, b1 to b4 and c1 at revisions 2 to 7. b1, b2 and b4 are attached to a lease. */
async function createStage(t: Test): Promise<Stage> {
  const store = await openStore(createMemoryLocation(), LIMITS);
  t.teardown(() => store.close());
  const listener = new Listener();
  const stream = store.watches.open(listener.sink);
  const apply = (...entries: readonly (() => unknown)[]): void => {
    for (const entry of entries) {
      entry();
      account(store);
    }
    store.watches.notify();
    catchUp(store);
  };
  const put =
    (key: string, lease = 0n) =>
    () =>
      store.put(putOf(key, 'v', { lease }));
  apply(
    () => store.leaseGrant({ id: 1n, ttlSeconds: 60 }),
    put('a1'),
    ...[put('b1', 1n), put('b2', 1n), put('b3'), put('b4', 1n)],
    put('c1'),
  );
  return { store, listener, stream, apply, put };
}

/** Completes the deletions in progress. */
function finish({ store }: Stage): void {
  while (store.deletions.step());
  store.watches.notify();
  catchUp(store);
}

t.test('a deletion is delivered once it is complete, and before later events', async (t) => {
  const stage = await createStage(t);
  const { store, stream, listener, apply, put } = stage;
  stream.create(1, watchOf('b2'));
  stream.create(2, watchOf('b1', 'b3'));
  stream.create(3, watchOf('\0', '\0'));
  apply(() => store.deleteRange(deleteOf('b', 'c')), put('c1'));
  t.equal(store.deletions.count(), 1);
  for (let step = 0; step < 3; step += 1) {
    store.deletions.step();
    store.watches.notify();
    catchUp(store);
    t.strictSame(listener.take(), [], `after step ${step}`);
  }
  finish(stage);
  const told = listener.take();
  t.strictSame(
    told.filter((line) => line.startsWith('1')),
    ['1: delete b2 8'],
  );
  t.strictSame(
    told.filter((line) => line.startsWith('2')),
    ['2: delete b1 8', '2: delete b2 8'],
  );
  t.strictSame(
    told.filter((line) => line.startsWith('3')),
    [...['b1', 'b2', 'b3', 'b4'].map((key) => `3: delete ${key} 8`), '3: put c1=v 7/9/2'],
  );
  apply(put('b2'));
  t.equal(listener.take().length, 3, 'all are in sync again');
});

for (const [name, deletion] of [
  ['a range', (store: Store) => store.deleteRange(deleteOf('b', 'c'))],
  ['the keys of a lease', (store: Store) => store.leaseRevoke({ id: 1n })],
] as const) {
  t.test(`watches of other keys do not wait for the deletion of ${name}`, async (t) => {
    const stage = await createStage(t);
    const { store, stream, listener, apply, put } = stage;
    stream.create(1, watchOf('c1'));
    stream.create(2, watchOf('c', 'd'));
    stream.create(3, watchOf('a', 'b'));
    stream.create(4, watchOf('c1', '', { startRevision: 2 }));
    apply();
    listener.take();
    apply(() => deletion(store), put('c1'), put('a1'));
    const told = ['1: put c1=v 7/9/2', '2: put c1=v 7/9/2', '3: put a1=v 2/10/2'];
    t.strictSame(listener.take().sort(), [...told, '4: put c1=v 7/9/2']);
    t.ok(store.deletions.count() > 0);
    finish(stage);
    t.strictSame(listener.take(), []);
  });
}

t.test('a watch of a key without the lease does not wait for its revocation', async (t) => {
  const stage = await createStage(t);
  const { store, stream, listener, apply, put } = stage;
  stream.create(1, watchOf('b3'));
  stream.create(2, watchOf('b2'));
  apply(() => store.leaseRevoke({ id: 1n }), put('b3'));
  t.strictSame(listener.take(), ['1: put b3=v 5/9/2']);
  finish(stage);
  t.strictSame(listener.take(), ['2: delete b2 8']);
});

t.test('a watch created during a deletion gets all its events in order', async (t) => {
  const stage = await createStage(t);
  const { store, stream, listener, apply, put } = stage;
  apply(() => store.deleteRange(deleteOf('b', 'c')), put('c1'), put('c1'));
  store.deletions.step();
  stream.create(1, watchOf('b4', '', { startRevision: 2 }));
  stream.create(2, watchOf('b1', '', { startRevision: 2 }));
  stream.create(3, watchOf('b', 'd', { startRevision: 6 }));
  stream.create(4, watchOf('b4', '', { startRevision: 9 }));
  stream.create(5, watchOf('b', 'd', { startRevision: 9 }));
  stream.create(6, watchOf('b', 'c'));
  apply();
  const isOf = (id: number) => (line: string) => line.startsWith(`${id}:`);
  const before = listener.take();
  t.strictSame(before.filter(isOf(1)), ['1: put b4=v 6/6/1 lease=1']);
  t.strictSame(before.filter(isOf(3)), ['3: put b4=v 6/6/1 lease=1', '3: put c1=v 7/7/1']);
  t.strictSame(before.filter(isOf(4)), []);
  finish(stage);
  const told = [...before, ...listener.take()];
  t.strictSame(told.filter(isOf(2)), ['2: put b1=v 3/3/1 lease=1', '2: delete b1 8']);
  t.strictSame(told.filter(isOf(1)).slice(1), ['1: delete b4 8']);
  const later = ['put c1=v 7/9/2', 'put c1=v 7/10/3'];
  const deleted = ['delete b1 8', 'delete b2 8', 'delete b3 8', 'delete b4 8'];
  t.strictSame(
    told.filter(isOf(3)).slice(2),
    [...deleted, ...later].map((line) => `3: ${line}`),
  );
  t.strictSame(told.filter(isOf(4)), []);
  t.strictSame(
    told.filter(isOf(5)),
    later.map((line) => `5: ${line}`),
  );
  t.strictSame(told.filter(isOf(6)), []);
  apply(put('b4'));
  t.strictSame(
    listener.take().sort(),
    [1, 3, 4, 5, 6].map((id) => `${id}: put b4=v 11/11/1`),
  );
});

t.test('a stream is not synced while one of its watches waits for a deletion', async (t) => {
  const stage = await createStage(t);
  const { store, stream, apply } = stage;
  stream.create(1, watchOf('b2'));
  apply(() => store.deleteRange(deleteOf('b', 'c')));
  let inSync = 0;
  stream.whenInSync((revision) => {
    inSync = revision;
  });
  t.equal(inSync, 0);
  finish(stage);
  t.equal(inSync, 8);
});

t.test('a compaction during a deletion does not cancel a synced watch', async (t) => {
  const stage = await createStage(t);
  const { store, stream, listener, apply, put } = stage;
  stream.create(1, watchOf('b', 'c'));
  apply(() => store.deleteRange(deleteOf('b', 'c')), put('c1'));
  apply(() => store.compact({ revision: 9, physical: false }));
  while (store.deletions.step());
  while (store.compactStep()) store.watches.catchUp();
  catchUp(store);
  t.strictSame(
    listener.take(),
    ['b1', 'b2', 'b3', 'b4'].map((key) => `1: delete ${key} 8`),
  );
  t.equal(store.compactedPhysically(), 9);
});

t.test('thousands of watches are held back in steps, and all get their events', async (t) => {
  const stage = await createStage(t);
  const { store, stream, listener, apply, put } = stage;
  const watchers = 2_500;
  for (let id = 0; id < watchers; id += 1) {
    stream.create(id, id % 2 === 0 ? watchOf('b2') : watchOf('b2', `b3${id}`));
  }
  for (let id = 0; id < 9_000; id += 1) stream.create(watchers + id, watchOf(`a${id}`));
  store.deleteRange(deleteOf('b', 'c'));
  account(store);
  put('a1')();
  account(store);
  store.watches.notify();
  t.strictSame(listener.take(), [], 'not in one step');
  const steps = catchUp(store);
  t.ok(steps > 3, `in ${steps} steps`);
  t.strictSame(listener.take(), [`${watchers + 1}: put a1=v 2/9/2`]);
  finish(stage);
  t.equal(new Set(listener.take()).size, watchers + watchers / 2, 'range watches also get b3');
  apply(put('b2'));
  t.equal(listener.take().length, watchers);
});

t.test('every watch receives its events of a transaction that deletes in steps', async (t) => {
  const stage = await createStage(t);
  const { store, stream, listener, apply } = stage;
  stream.create(1, watchOf('a1'));
  stream.create(2, watchOf('c', 'd'));
  apply(() => store.txn(txnOf([], [putOp('a1', 'w'), delOp('b', 'c'), delOp('c', 'd')])));
  t.equal(store.deletions.count(), 1);
  finish(stage);
  t.match(listener.take().sort(), [/^1: put a1/, '2: delete c1 8']);
});

t.test('a held watch is cancelled if a snapshot lacks the events that it waits for', async (t) => {
  const [behind, ahead] = [await createStage(t), await createStage(t)];
  behind.stream.create(1, watchOf('b', 'c'));
  for (const { store, apply } of [behind, ahead])
    apply(() => store.deleteRange(deleteOf('b', 'c')));
  finish(ahead);
  ahead.apply(ahead.put('b1'), () => ahead.store.compact({ revision: 9, physical: false }));
  sweep(ahead.store);
  await replace(behind.store, ahead.store);
  catchUp(behind.store);
  t.equal(behind.stream.count(), 0);
});
