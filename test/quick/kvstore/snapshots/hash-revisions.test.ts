/** HashKV: the hash of the key history at a revision, computed in steps. */

import t from 'tap';
import type { HashResult, Store } from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { account, applyPut, isLongRead, STEPPED_LIMITS } from '../../../support/kvstore/entries.ts';
import { HOMES } from '../../../support/kvstore/map/map-homes.ts';
import { deleteOf, putOf } from '../../../support/kvstore/store-requests.ts';

t.setTimeout(240_000);

/** Computes a hash, and advances the store's background work between steps. */
function hash(store: Store, revision = 0, meanwhile = (): void => {}): HashResult | ErrorCode {
  const begun = store.beginHash(revision);
  if (!isLongRead(begun)) return begun;
  for (;;) {
    store.deletions.step();
    store.compactStep();
    meanwhile();
    const result = begun.step();
    if (result !== undefined) return result;
  }
}

function compact(store: Store, revision: number): void {
  store.compact({ revision, physical: false });
  account(store);
}

function fill(store: Store, seed: number): void {
  const random = createRandom(seed);
  for (let count = 0; count < 300; count += 1) {
    const key = `k${random.below(60)}`;
    while (store.deletions.touches(deleteOf(key, '\xff'))) store.deletions.step();
    if (random.below(20) === 0) store.deleteRange(deleteOf(key, 'k7'));
    else store.put(putOf(key, `v${random.below(99)}`));
    account(store);
    if (random.below(60) === 0) compact(store, store.revision() - random.below(10));
  }
}

for (const { name, create } of HOMES) {
  t.test(
    `equal histories have equal hashes, however far compaction has got (${name})`,
    async (t) => {
      const stores = await Promise.all(
        [STEPPED_LIMITS, undefined].map(async (limits) => openStore(await create(t), limits)),
      );
      for (const [slot, store] of stores.entries()) {
        fill(store, 5);
        if (slot === 0) while (store.compactStep() || store.deletions.step());
      }
      const [one, other] = stores.map((store) => hash(store));
      t.type(one, 'object');
      t.strictSame(one, other);
      const [first, second] = stores;
      applyPut(first!, 'k1', 'a');
      applyPut(second!, 'k1', 'b');
      t.notSame(hash(first!), hash(second!));
      for (const store of stores) await store.close();
    },
  );
}

t.test('concurrent writes do not change the hash at a revision', async (t) => {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  fill(store, 7);
  const before = hash(store) as HashResult;
  let number = 0;
  const after = hash(store, before.revision, () => {
    number += 1;
    applyPut(store, `k${number % 60}`, 'later');
  });
  t.strictSame(after, before);
  t.ok(number > 10, 'it took many steps');
  t.notSame((hash(store) as HashResult).hash, before.hash);
});

t.test('a compaction during hashing restarts the hash', async (t) => {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  fill(store, 9);
  const revision = store.revision();
  let turns = 0;
  const result = hash(store, 0, () => {
    turns += 1;
    if (turns === 5) compact(store, revision - 3);
  });
  t.match(result, { revision, compactRevision: revision - 3 });
  t.strictSame(result, hash(store));
});

t.test('hashing a compacted or future revision is rejected', async (t) => {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  for (let number = 0; number < 9; number += 1) applyPut(store, 'a', String(number));
  compact(store, 5);
  t.match(hash(store, 5), { revision: 5, compactRevision: 5 }, 'it is still readable');
  t.equal(hash(store, 4), ErrorCode.Compacted);
  t.match(hash(store, 6), { revision: 6, compactRevision: 5 });
  t.equal(hash(store, 99), ErrorCode.FutureRevision);
  compact(store, store.revision());
  t.match(hash(store), { revision: 10, compactRevision: 10 });
  t.strictSame(hash(store, 10), hash(store));

  const gone = hash(store, 0, () => {});
  t.type(gone, 'object');
});

t.test('hashing fails if its revision is compacted meanwhile', async (t) => {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  fill(store, 11);
  const revision = store.revision();
  const result = hash(store, revision, () => {
    applyPut(store, 'b', '1');
    if (store.compactRevision() <= revision) compact(store, store.revision());
  });
  t.equal(result, ErrorCode.Compacted);
});

t.test('a hash without a revision moves on if a compaction removes that revision', async (t) => {
  for (const hasQuotas of [false, true]) {
    const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
    fill(store, 11);
    while (store.deletions.step() || store.compactStep());
    const begun = store.beginHash(0, hasQuotas);
    applyPut(store, 'b', '1');
    compact(store, store.revision());
    while (store.compactStep());
    let result = begun.step();
    while (result === undefined) result = begun.step();
    if (hasQuotas) t.equal(result, ErrorCode.Compacted, 'a hash check keeps its revision');
    else t.strictSame(result, hash(store, store.revision()));
  }
});

t.test('a hash waits for the sweep, as a physical compaction does', async (t) => {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  for (let count = 0; count < 30; count += 1) applyPut(store, 'k', `v${count}`);
  compact(store, 10);
  t.notOk(store.isCompactionAwaited());
  store.beginHash(0);
  t.ok(store.isCompactionAwaited());
  while (store.compactStep());
  compact(store, 20);
  t.notOk(store.isCompactionAwaited(), 'the next compaction is not awaited');
  store.compact({ revision: 25, physical: true });
  t.ok(store.isCompactionAwaited());
  while (store.compactStep());
  t.notOk(store.isCompactionAwaited());
});

t.test('a hash outlasts compactions that have removed nothing yet', async (t) => {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  fill(store, 13);
  const expected = hash(store);
  await store.flush();
  const begun = store.beginHash(0);
  const parts = [];
  let result = begun.step();
  for (; result === undefined; result = begun.step()) {
    const { doneBytes, totalBytes } = begun.position().progress;
    parts.push(doneBytes / totalBytes);
    applyPut(store, 'k1', 'later');
    compact(store, store.revision());
  }
  t.strictSame(result, expected);
  t.ok(parts.length > 2 && parts[0] < 0.5 && parts.at(-1) > 0.8, `progress: ${parts}`);
});
