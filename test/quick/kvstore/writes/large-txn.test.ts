/** Transactions over many keys: planned in steps, with the same outcome as in one step. */

import t, { type Test } from 'tap';
import {
  CompareResult,
  CompareTarget,
  SESSION_RESPONSE_BYTES_MAX,
  SortOrder,
  SortTarget,
  type Store,
  type TxnRequest,
} from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { STORE_LIMITS, type StoreLimits } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { account } from '../../../support/kvstore/entries.ts';
import {
  compareOf,
  deleteOf,
  delOp,
  putOf,
  putOp,
  rangeOf,
  rangeOp,
  showAnswer,
  showRange,
  txnOf,
  txnOp,
} from '../../../support/kvstore/store-requests.ts';

const STEPPED: StoreLimits = {
  ...STORE_LIMITS,
  ...{ deleteAtOnceKeysMax: 10, deleteStepKeysMax: 5, readVisitsMax: 10 },
  responseBytesMax: 2 * SESSION_RESPONSE_BYTES_MAX,
};
const AT_ONCE: StoreLimits = { ...STORE_LIMITS, deleteAtOnceKeysMax: 1_000_000 };

const keyOf = (n: number): string => `k${String(n).padStart(4, '0')}`;

async function filled(
  t: Test,
  limits: StoreLimits,
  keyCount: number,
  value = 'v',
  home = createMemoryLocation(),
): Promise<Store> {
  const store = await openStore(home, limits);
  t.teardown(() => store.close());
  // Not in key order, so that sorting by revision has something to do.
  for (let n = 0; n < keyCount; n += 1) store.put(putOf(keyOf((n * 7) % keyCount), value));
  account(store);
  await store.flush();
  return store;
}

/** Applies a transaction as a member does. Returns its response and the number of steps. */
function apply(store: Store, request: TxnRequest): { answer: string; steps: number } {
  let steps = 1;
  while (!store.prepareTxn(request)) steps += 1;
  const answer = showAnswer(store.txn(request));
  account(store);
  return { answer, steps };
}

const everything = (store: Store): string => showRange(store.range(rangeOf('\0', '\0')));

const CASES: Readonly<Record<string, TxnRequest>> = {
  'one deletion': txnOf([], [delOp('k', 'l')]),
  'a deletion that returns its pairs': txnOf([], [delOp('k', 'l', true)]),
  'overlapping deletions': txnOf([], [delOp('k01', 'k02'), delOp('k0150'), delOp('k', 'l', true)]),
  'many small deletions': txnOf(
    [],
    Array.from({ length: 40 }, (_, n) => delOp(keyOf(5 * n), keyOf(5 * n + 5))),
  ),
  'puts and ranges around a deletion': txnOf(
    [],
    [putOp('k0050'), rangeOp('k', 'l'), delOp('k', '\0', true), putOp('k0100'), rangeOp('k', 'l')],
  ),
  'an older revision of a key that was just put': txnOf(
    [],
    [putOp('k0007'), rangeOp('k', 'l', { revision: 100 }), delOp('k01', 'l')],
  ),
  'a nested deletion': txnOf([], [putOp('a'), txnOp([], [delOp('k', 'l')]), putOp('z')]),
};

for (const [name, request] of Object.entries(CASES)) {
  t.test(`${name}: few keys are removed at once, and the outcome is the same`, async (t) => {
    const [stepped, atOnce] = [await filled(t, STEPPED, 200), await filled(t, AT_ONCE, 200)];
    t.equal(apply(stepped, request).answer, apply(atOnce, request).answer);
    t.ok(stepped.keyCount() >= 200 - 2 * STEPPED.deleteAtOnceKeysMax, 'most are still stored');
    t.equal(everything(stepped), everything(atOnce), 'but no read sees them');
    t.equal(stepped.hash(), atOnce.hash());
  });
}

t.test('a range compare takes many steps, during which the store is unchanged', async (t) => {
  const store = await filled(t, STEPPED, 200);
  const before = everything(store);
  for (const target of [CompareTarget.Version, CompareTarget.Value]) {
    const compare = compareOf(
      'k',
      target,
      CompareResult.Greater,
      target === CompareTarget.Value ? 'a' : 0,
    );
    const request = txnOf(
      [{ ...compare, rangeEnd: Buffer.from('l') }],
      [putOp('a'), rangeOp('k', 'l')],
    );
    let steps = 0;
    for (; !store.prepareTxn(request); steps += 1) {
      if (everything(store) !== before) t.fail('a planned write is visible');
    }
    t.ok(steps >= 400 / STEPPED.readVisitsMax);
    // As if the entry had been rejected.
    account(store);
    t.equal(everything(store), before);
  }
});

t.test('the deletions of a transaction continue after a restart', async (t) => {
  const request = CASES['puts and ranges around a deletion']!;
  const home = createMemoryLocation();
  const [first, atOnce] = [await filled(t, STEPPED, 200, 'v', home), await filled(t, AT_ONCE, 200)];
  apply(first, request);
  apply(atOnce, request);
  first.deletions.step();
  await first.flush();
  home.crash();
  const second = await openStore(home, STEPPED);
  t.equal(second.deletions.count(), 3);
  t.equal(second.hash(), atOnce.hash());
  await second.close();
});

t.test('members with different response limits cache the same session responses', async (t) => {
  const sorted = { sortTarget: SortTarget.Mod, sortOrder: SortOrder.Descend };
  const forgotten = showAnswer(ErrorCode.AnswerForgotten);
  const [small, large] = [await filled(t, STEPPED, 2_500), await filled(t, AT_ONCE, 2_500)];
  const sessions = [small, large].map((store) => {
    store.sessionOpen({ ttlSeconds: 60 });
    account(store);
    return store.applied().index;
  });
  const operations = [
    { op: rangeOp('k', 'l', { ...sorted, limit: 3 }), fits: true },
    { op: rangeOp('k', 'l', { ...sorted, pageBytes: 20 }), fits: true },
    { op: rangeOp('k', 'l', sorted), fits: false },
    { op: rangeOp('k', 'l'), fits: false },
    { op: delOp('k', 'l', true), fits: false },
  ];
  for (const [slot, { op, fits }] of operations.entries()) {
    const [ofSmall, ofLarge] = [small, large].map((store, member) => {
      const sessionHeader = { session: sessions[member]!, sequence: slot + 1, acknowledged: 0 };
      const answer = store.once(sessionHeader, () => store.txn(txnOf([], [putOp('a'), op])));
      account(store);
      return showAnswer(answer);
    });
    t.ok(ofLarge !== forgotten);
    t.ok(ofSmall === (fits ? ofLarge : forgotten), `operation ${slot}`);
    t.equal(small.hash(), large.hash());
  }
  const newest = small.range(rangeOf('k', 'l', { ...sorted, limit: 2, revision: 2_501 }));
  t.match(showRange(newest), /\[k2493=.*, k2486=[^,]*\]/, 'a sort keeps its best candidates');
});

t.test('no range or deletion returns more pairs than the limit', async (t) => {
  const store = await filled(t, { ...STEPPED, responsePairsMax: 20 }, 22);
  t.match(store.range(rangeOf('k', 'l', { limit: 20 })), { more: true });
  t.equal(store.range(rangeOf('k', 'l')), ErrorCode.ReplyTooLarge);
  t.equal(store.range(rangeOf('k', 'l', { sortTarget: SortTarget.Mod })), ErrorCode.ReplyTooLarge);
  store.deleteRange(deleteOf('k', 'l', true));
  account(store);
  while (store.deletions.step());
  t.match(store.deletions.takeFinished(), [{ answer: ErrorCode.AnswerForgotten }]);
});

t.test('deleting a few large values returns no more than the response limit', async (t) => {
  const value = 'v'.repeat(STEPPED.responseBytesMax / 2);
  const deletions = [
    (store: Store) => store.deleteRange(deleteOf('k', 'l', true)),
    (store: Store) => store.txn(txnOf([], [delOp('k', 'l', true)])),
  ];
  for (const remove of deletions) {
    const store = await filled(t, STEPPED, 3, value);
    t.ok(remove(store) === ErrorCode.AnswerForgotten);
    account(store);
    t.equal(store.keyCount(), 0);
  }
});

t.test('the leases of one expiry share the limit on keys deleted at once', async (t) => {
  const [stepped, atOnce] = [await filled(t, STEPPED, 0), await filled(t, AT_ONCE, 0)];
  for (const store of [stepped, atOnce]) {
    const leases = [1n, 2n, 3n, 4n].map((id) => {
      store.leaseGrant({ id, ttlSeconds: 60 });
      for (let n = 0; n < 10; n += 1) store.put(putOf(`${id}/${n}`, 'v', { lease: id }));
      return { id, grantIndex: store.lease(id)!.grantIndex };
    });
    store.expire({ leases, sessions: [] });
    account(store);
  }
  t.equal(stepped.keyCount(), 30);
  t.equal(everything(stepped), everything(atOnce));
  t.equal(stepped.hash(), atOnce.hash());
});
