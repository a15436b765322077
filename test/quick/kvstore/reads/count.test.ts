/** Each page of a list reports the remaining key count without visiting all remaining keys. */

import t from 'tap';
import { OpKind, type Store } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { CountCache } from '../../../../src/kvstore/state/count-cache.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { deleteOf, putOf, putOp, rangeOf, txnOf } from '../../../support/kvstore/store-requests.ts';

const KEYS = 1_000;

const keyOf = (number: number): string => `k${String(number).padStart(4, '0')}`;

async function createFilled(): Promise<Store> {
  const store = await openStore(createMemoryLocation(), { ...STORE_LIMITS, readVisitsMax: 10 });
  for (let number = 0; number < KEYS; number += 1) store.put(putOf(keyOf(number), 'v'));
  return store;
}

/** Reads a page of ten keys, and returns its count and the number of steps taken. */
function page(store: Store, from: number, to: number, revision: number) {
  const begun = store.beginRange(rangeOf(keyOf(from), keyOf(to), { revision, limit: 10 }));
  for (let turns = 1; ; turns += 1) {
    const result = typeof begun === 'object' && 'step' in begun ? begun.step() : begun;
    if (typeof result === 'number') throw new Error(`refused with ${result}`);
    if (result !== undefined) return { count: result.count, turns };
  }
}

t.test('a later page does not visit the remaining keys, even after many changes', async (t) => {
  const store = await createFilled();
  const revision = store.revision();
  for (let number = 0; number < KEYS; number += 5) store.deleteRange(deleteOf(keyOf(number)));
  const [first, later] = [page(store, 0, KEYS, revision), page(store, 30, KEYS, revision)];
  t.strictSame([first.count, later.count], [KEYS, KEYS - 30]);
  t.ok(later.turns < first.turns / 5, 'a later page takes few steps', { first, later });
});

t.test('a later page does not visit the remaining keys at the newest revision', async (t) => {
  const store = await createFilled();
  for (let number = 0; number < KEYS; number += 1) store.put(putOf(`other${number}`, 'v'));
  store.setApplied({ index: 1, term: 1 });
  const [first, later] = [page(store, 0, KEYS, 0), page(store, 10, KEYS, 0)];
  t.strictSame([first.count, later.count], [KEYS, KEYS - 10]);
  t.ok(later.turns < first.turns / 2, 'a later page takes few steps', { first, later });
});

t.test('a range with nearly all keys is counted by the others', async (t) => {
  const store = await createFilled();
  const revision = store.revision();
  for (const key of [keyOf(1), keyOf(500), keyOf(999)]) store.deleteRange(deleteOf(key));
  const [half, most] = [page(store, 250, 750, 0), page(store, 3, KEYS - 2, 0)];
  t.strictSame([half.count, most.count], [499, KEYS - 6]);
  t.ok(most.turns < half.turns, 'in fewer steps', { half, most });
  t.equal(page(store, 3, KEYS - 2, revision).count, KEYS - 5, 'also at an earlier revision');
});

t.test('a transaction counts its own changes each time', async (t) => {
  const store = await createFilled();
  store.setApplied({ index: 1, term: 1 });
  const count = { kind: OpKind.Range, request: rangeOf('k', 'l', { limit: 1 }) };
  const { results } = store.txn(txnOf([], [putOp('ka', ''), count, putOp('kb', ''), count]));
  t.strictSame([results[1].result.count, results[3].result.count], [KEYS + 1, KEYS + 2]);
});

t.test('counts are correct for pages in any order, at several revisions and ends', async (t) => {
  const store = await createFilled();
  const filled = store.revision();
  const random = createRandom(1);
  const wrong: string[] = [];
  for (let turn = 0; turn < 400; turn += 1) {
    const missing = random.below(2);
    const [from, to] = [50 * random.below(20), random.below(2) === 0 ? KEYS : KEYS / 2];
    const expected = Math.max(0, Math.min(to, KEYS - missing) - from);
    const { count } = page(store, from, to, filled - missing);
    if (count !== expected) wrong.push(`${from} to ${to}: ${count}, not ${expected}`);
    const key = keyOf(random.below(KEYS));
    if (turn % 2 === 0) store.deleteRange(deleteOf(key));
    else store.put(putOf(`${key}+`, 'v'));
  }
  t.strictSame(wrong, []);
});

t.test('the count cache evicts its oldest entry, and skips ranges with long keys', async (t) => {
  const counts = new CountCache();
  const range = { from: Buffer.from('a'), to: undefined, reverse: false };
  for (let revision = 1; revision <= 65; revision += 1) counts.add(range, revision, 7);
  t.strictSame([counts.find(range, 1), counts.find(range, 2)?.count], [undefined, 7]);
  counts.add({ ...range, from: Buffer.alloc(10_000) }, 99, 7);
  t.equal(counts.find(range, 99), undefined);
});
