/** Lists of leases and of their keys, read in steps. */

import t from 'tap';
import type { LongRead, Store } from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import {
  applyPut,
  entry,
  finishRead,
  isLongRead,
  STEPPED_LIMITS,
} from '../../../support/kvstore/entries.ts';
import { deleteOf, LEASES } from '../../../support/kvstore/store-requests.ts';

const isReadable = (key: Buffer): boolean => key.toString() < 'z';

async function openWith(ids: readonly bigint[]): Promise<Store> {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  for (const id of ids) entry(store, () => store.leaseGrant({ id, ttlSeconds: 60 }));
  return store;
}

t.test('a list has the leases without an unreadable key, in signed order', async (t) => {
  for (let seed = 1; seed <= 30; seed += 1) {
    const random = createRandom(seed);
    const drawn = Array.from({ length: 40 }, () => BigInt(random.below(999) - 500) << 40n);
    const ids = [...new Set([...LEASES, ...drawn])].filter(Boolean).sort((a, b) => Number(a - b));
    const store = await openWith(ids);
    const hidden = new Set<bigint>();
    for (let count = 0; count < 200; count += 1) {
      const id = ids[random.below(ids.length)]!;
      const isHidden = random.below(10) === 0;
      if (isHidden) hidden.add(id);
      applyPut(store, `${isHidden ? 'z' : 'a'}${count}`, '', id);
    }
    t.strictSame(finishRead(store.beginLeaseList()), { ids }, `seed ${seed}`);
    const visible = { ids: ids.filter((id) => !hidden.has(id)), isPartial: true };
    t.strictSame(finishRead(store.beginLeaseList(isReadable)), visible, `seed ${seed}`);
  }
});

t.test('a key that is being deleted neither hides its lease nor is listed', async (t) => {
  const store = await openWith([1n]);
  for (let count = 0; count < 50; count += 1) applyPut(store, `z${count}`, '', 1n);
  entry(store, () => store.deleteRange(deleteOf('z', '{')));
  t.equal(store.deletions.count(), 1);
  t.strictSame(finishRead(store.beginLeaseList(isReadable)), { ids: [1n] });
  t.strictSame(finishRead(store.beginLeaseKeys(1n, 1e9, isReadable)), []);
});

t.test("a list of a lease's keys follows what happens between its steps", async (t) => {
  const store = await openWith([1n]);
  for (let count = 10; count < 60; count += 1) applyPut(store, `a${count}`, '', 1n);
  const begin = (bytesMax = 1e9): LongRead<Buffer[]> => {
    const begun = store.beginLeaseKeys(1n, bytesMax, isReadable);
    if (!isLongRead<Buffer[]>(begun)) throw new Error('it took one step');
    return begun;
  };
  t.equal(finishRead(begin(2_000)), ErrorCode.ReplyTooLarge);
  t.match(finishRead(begin()), { length: 50 });
  const [denied, revoked] = [begin(), begin()];
  applyPut(store, 'z', '', 1n);
  t.equal(finishRead(denied), ErrorCode.PermissionDenied);
  entry(store, () => store.leaseRevoke({ id: 1n }));
  t.strictSame(finishRead(revoked), []);
});

t.test("a lease's keys are those of one revision, whatever is written meanwhile", async (t) => {
  for (let seed = 1; seed <= 30; seed += 1) {
    const random = createRandom(seed);
    const store = await openWith([1n]);
    for (let count = 10; count < 99; count += 2) applyPut(store, `a${count}`, '', 1n);
    const states = [`${store.leaseKeys(1n)}`];
    const reading = store.beginLeaseKeys(1n, 1e9, isReadable);
    let keys = reading.step();
    for (; keys === undefined; keys = reading.step()) {
      for (let count = 0; count < 4; count += 1) {
        const [choice, key] = [random.below(30), `a${10 + random.below(90)}`];
        if (choice === 0) entry(store, () => store.compact({ revision: store.revision() }));
        else if (choice < 8) entry(store, () => store.deleteRange(deleteOf(key)));
        else applyPut(store, key, '', choice < 12 ? 0n : 1n);
        while (store.compactStep());
        states.push(`${store.leaseKeys(1n)}`);
      }
    }
    t.ok(states.includes(`${keys}`), `seed ${seed}`);
  }
});
