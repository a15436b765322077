import t from 'tap';
import { RECENT_BYTES_MAX, SortOrder, SortTarget } from '../../../../include/kvstore.ts';
import { cacheIdOf, ValueCache } from '../../../../src/kvstore/state/value-cache.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { applyPut, entry, STEPPED_LIMITS } from '../../../support/kvstore/entries.ts';
import {
  putOp,
  rangeOf,
  rangeOp,
  showRange,
  txnOf,
} from '../../../support/kvstore/store-requests.ts';

const VALUE_BYTES = 8_000;
const MOST = RECENT_BYTES_MAX / VALUE_BYTES;

const bytesOf = (main: number): Buffer => Buffer.alloc(VALUE_BYTES, String(main));

t.test('the cache stays within its limit, and keeps recently read values', async (t) => {
  const recent = new ValueCache();
  const given = bytesOf(1);
  recent.add(1, given);
  given.fill(0);
  for (let main = 2; main <= 3 * MOST; main += 1) {
    recent.add(main, bytesOf(main));
    if (!recent.get(1)?.equals(bytesOf(1))) t.fail(`the first is gone at ${main}`);
  }
  let keptCount = 0;
  for (let main = 2; main <= 3 * MOST; main += 1) {
    const value = recent.get(main);
    if (value === undefined) continue;
    keptCount += 1;
    if (!value.equals(bytesOf(main))) t.fail(`${main} is another`);
  }
  t.ok(keptCount <= MOST, `${keptCount} of ${MOST} are kept`);
  t.ok(keptCount >= 0.45 * MOST, `${keptCount} of ${MOST} are kept`);
});

t.test('a value is cached only when it is read again', async (t) => {
  const recent = new ValueCache();
  const value = bytesOf(1);
  // Enough to wrap around the bitmap.
  for (let main = 1; main <= 3_000_000; main += 1) recent.offer(main, value);
  t.equal(recent.sizeBytes, 0);
  recent.offer(3_000_000, value);
  t.strictSame(recent.get(3_000_000), value);
});

t.test('a sort and a read-only transaction fill the cache, but no get or write', async (t) => {
  const store = await openStore(createMemoryLocation());
  for (const key of ['a', 'b', 'c']) applyPut(store, key, 'value');
  const addedBytes = (read: () => unknown): number => {
    const before = store.cachedBytes();
    for (let count = 0; count < 3; count += 1) read();
    return store.cachedBytes() - before;
  };
  const byValue = { sortTarget: SortTarget.Value, sortOrder: SortOrder.Ascend };
  t.equal(
    addedBytes(() => store.range(rangeOf('a'))),
    0,
  );
  const write = txnOf([], [putOp('z'), rangeOp('a', 'd')]);
  t.equal(
    addedBytes(() => entry(store, () => store.txn(write))),
    0,
  );
  t.ok(addedBytes(() => store.range(rangeOf('a', 'b', byValue))) > 0);
  t.ok(addedBytes(() => store.beginReadTxn(txnOf([], [rangeOp('b', 'c')]))) > 0);
  await store.close();
});

t.test('a value of a discarded transaction plan is not cached', async (t) => {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  for (let count = 0; count < 30; count += 1) applyPut(store, `k${count}`, 'value');
  const planned = txnOf([], [putOp('key', 'planned'), rangeOp('k', 'l'), rangeOp('k', 'l')]);
  while (!store.prepareTxn(planned));
  entry(store, () => store.txn(txnOf([], [putOp('key', 'applied')])));
  t.match(showRange(store.range(rangeOf('key', 'kez'))), 'key=applied');
  await store.close();
});

t.test('a large value is not cached', async (t) => {
  const recent = new ValueCache();
  recent.add(7, Buffer.alloc(1_000_000));
  t.equal(recent.get(7), undefined);
});

t.test('no two changes share an id', async (t) => {
  const mains = [1, 2, 129, 257, 2 ** 46 - 1, 2 ** 50];
  const ids = mains.flatMap((main) => [0, 1, 2, 127, 128, 129].map((sub) => cacheIdOf(main, sub)));
  const given = ids.filter((id) => id !== undefined);
  t.strictSame([given.length, new Set(given).size], [21, 21]);
});

t.test('a list that exceeds the cache finds a part of its values, and others get in', async (t) => {
  const recent = new ValueCache();
  const value = bytesOf(1);
  const hitsOf = (first, count) => {
    let hitCount = 0;
    for (let main = first; main < first + count; main += 1) {
      if (recent.get(main) === undefined) recent.offer(main, value);
      else hitCount += 1;
    }
    return hitCount;
  };
  const hits = Array.from({ length: 8 }, () => hitsOf(1, 2 * MOST));
  t.ok(
    hits.slice(2).every((count) => count > 0.45 * MOST),
    String(hits),
  );
  const later = Array.from({ length: 20 }, () => hitsOf(100_000, 1_000));
  t.equal(later.at(-1), 1_000);
});
