/** The semantics of leases, rule by rule, on LMDB and in memory. */

import t from 'tap';
import { KEY_BYTES_MAX, type Lease, type Store } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { shownEntry } from '../../../support/kvstore/entries.ts';
import { HOMES } from '../../../support/kvstore/map/map-homes.ts';
import {
  deleteOf,
  LEASES,
  putOf,
  rangeOf,
  showRange,
} from '../../../support/kvstore/store-requests.ts';

function grant(store: Store, id: bigint, ttlSeconds = 60): string {
  return shownEntry(store, () => store.leaseGrant({ id, ttlSeconds }));
}

function put(store: Store, key: string, lease: bigint, more: object = {}): string {
  return shownEntry(store, () => store.put(putOf(key, 'v', { lease, ...more })));
}

function revoke(store: Store, id: bigint): string {
  return shownEntry(store, () => store.leaseRevoke({ id }));
}

function keysOf(store: Store, id: bigint): string {
  return store.leaseKeys(id).join(' ');
}

function idsOf(store: Store): bigint[] {
  const ids: bigint[] = [];
  store.visitLeases(({ id }) => ids.push(id));
  return ids.sort();
}

for (const home of HOMES) {
  t.test(`${home.name}: a lease is granted once, and creates no revision`, async (t) => {
    const place = await home.create(t);
    let store = await openStore(place);
    for (const id of LEASES) t.equal(grant(store, id), `{id:${id}n revision:1 ttlSeconds:60}`);
    t.equal(grant(store, -1n), 'LeaseExists');
    t.equal(store.lease(3n), undefined);
    t.strictSame(idsOf(store), [...LEASES].sort());
    const expected: Lease = { id: 2n, ttlSeconds: 60, remainingSeconds: 0, grantIndex: 2 };
    t.strictSame(store.lease(2n), expected);
    await store.close();
    store = await openStore(place);
    t.strictSame(store.lease(2n), expected, 'the lease survives a restart');
    t.strictSame(idsOf(store), [...LEASES].sort());
    await store.close();
  });

  t.test(`${home.name}: a key is attached to the lease of its last put`, async (t) => {
    const store = await openStore(await home.create(t));
    t.equal(put(store, 'a', 1n), 'LeaseNotFound');
    grant(store, 1n);
    grant(store, 2n);
    put(store, 'b', 1n);
    put(store, 'a', 1n);
    t.equal(keysOf(store, 1n), 'a b', 'in key order');
    t.equal(showRange(store.range(rangeOf('a'))), '@3 count=1 [a=v 3/3/1 lease=1]');
    put(store, 'a', 2n);
    t.equal(keysOf(store, 1n), 'b');
    t.equal(keysOf(store, 2n), 'a');
    put(store, 'a', 0n, { ignoreLease: true });
    t.equal(keysOf(store, 2n), 'a', 'the lease is kept');
    put(store, 'a', 0n);
    t.equal(keysOf(store, 2n), '', 'a put without a lease detaches the key');
    shownEntry(store, () => store.deleteRange(deleteOf('b')));
    t.equal(keysOf(store, 1n), '', 'so does its deletion');
    await store.close();
  });

  t.test(`${home.name}: a revocation deletes its keys in one revision`, async (t) => {
    const store = await openStore(await home.create(t));
    grant(store, 1n);
    for (const key of ['c', 'a', 'b']) put(store, key, 1n);
    put(store, 'd', 0n);
    t.equal(revoke(store, 2n), 'LeaseNotFound');
    t.equal(revoke(store, 1n), '{revision:6}');
    t.equal(showRange(store.range(rangeOf('a', 'z'))), '@6 count=1 [d=v 5/5/1]');
    t.equal(store.lease(1n), undefined);
    t.equal(revoke(store, 1n), 'LeaseNotFound');
    grant(store, 1n);
    t.equal(keysOf(store, 1n), '', 'a lease of the same id starts without keys');
    t.equal(revoke(store, 1n), '{revision:6}', 'without keys there is no revision');
    await store.close();
  });

  t.test(`${home.name}: an expiry ends a lease unless it was granted again`, async (t) => {
    const store = await openStore(await home.create(t));
    for (const id of [1n, 2n, 3n, 4n]) grant(store, id);
    for (const id of [1n, 2n, 3n]) put(store, `of-${id}`, id);
    revoke(store, 2n);
    grant(store, 2n);
    put(store, 'of-2', 2n);
    const leases = [1n, 2n, 3n, 4n, 9n].map((id) => ({ id, grantIndex: Number(id) }));
    shownEntry(store, () => store.expire({ leases, sessions: [] }));
    t.strictSame(idsOf(store), [2n]);
    t.equal(store.revision(), 8, 'each lease with keys makes a revision');
    t.equal(showRange(store.range(rangeOf('o', 'p'))), '@8 count=1 [of-2=v 6/6/1 lease=2]');
    const before = showRange(store.range(rangeOf('o', 'p', { revision: 7 })));
    t.match(before, /count=2 .*of-2.*of-3/, 'one after the other');
    await store.close();
  });

  t.test(`${home.name}: a checkpoint sets the remaining TTL until the next one`, async (t) => {
    const store = await openStore(await home.create(t));
    grant(store, 1n);
    const left = (remainingSeconds: number) => {
      const checkpoints = [1n, 5n].map((id) => ({ id, remainingSeconds }));
      shownEntry(store, () => store.leaseCheckpoint({ checkpoints }));
      return store.lease(1n)?.remainingSeconds;
    };
    t.equal(left(40), 40);
    t.equal(left(0), 0);
    t.equal(store.lease(5n), undefined, 'a checkpoint grants nothing');
    await store.close();
  });

  t.test(`${home.name}: the longest key can be attached to a lease`, async (t) => {
    const place = await home.create(t);
    let store = await openStore(place);
    grant(store, -1n);
    const longest = '\xff'.repeat(KEY_BYTES_MAX);
    put(store, longest, -1n);
    await store.close();
    store = await openStore(place);
    t.strictSame(store.leaseKeys(-1n), [Buffer.from(longest, 'latin1')]);
    revoke(store, -1n);
    t.match(store.range(rangeOf('\0', '\0')), { count: 0 });
    await store.close();
  });
}

/** Opens a store in memory that counts its scans. */
async function openCounted(deleteAtOnceKeysMax = STORE_LIMITS.deleteAtOnceKeysMax) {
  const location = createMemoryLocation();
  const scans = { count: 0 };
  const open: typeof location.open = async () => {
    const map = await location.open();
    const scan: typeof map.scan = (...args) => {
      scans.count += 1;
      map.scan(...args);
    };
    return { ...map, scan };
  };
  const store = await openStore({ ...location, open }, { ...STORE_LIMITS, deleteAtOnceKeysMax });
  return { store, scans };
}

function expire(store: Store, ids: readonly bigint[]): void {
  const leases = ids.map((id) => ({ id, grantIndex: store.lease(id)?.grantIndex ?? 0 }));
  shownEntry(store, () => store.expire({ leases, sessions: [] }));
}

/** Describes the leases and keys of a store, and its key count at each revision from `from` on. */
function historyOf(store: Store, from: number): string {
  const lines = [idsOf(store).join(), showRange(store.range(rangeOf('k', 'l')))];
  for (let revision = from; revision <= store.revision(); revision += 1) {
    lines.push(showRange(store.range(rangeOf('k', 'l', { revision, countOnly: true }))));
  }
  return lines.join('\n');
}

t.test('leases that expire in ID order share one scan', async (t) => {
  const { store, scans } = await openCounted();
  const all = Array.from({ length: 600 }, (_, slot) => BigInt(slot + 1));
  for (const id of all) {
    grant(store, id);
    put(store, `of-${id}`, id);
  }
  await store.flush();
  const ids = all.filter((id) => id % 3n === 0n);
  scans.count = 0;
  t.equal(store.countLeasesWithin(ids, 1_000), 200);
  expire(store, ids);
  t.equal(scans.count, 2);
  t.equal(store.keyCount(), 400);
  await store.close();
});

t.test('an expiry writes the same as one revocation per lease, in any order', async (t) => {
  for (let seed = 1; seed <= 30; seed += 1) {
    const random = createRandom(seed);
    const keysMax = 1 + random.below(80);
    const stores = [(await openCounted(keysMax)).store, (await openCounted()).store] as const;
    const all = Array.from({ length: 60 }, (_, slot) => BigInt(slot < 30 ? slot + 1 : slot - 60));
    for (const id of all) {
      const keys = Array.from({ length: random.below(4) }, () => `k${random.below(200)}`);
      const isFlushed = random.below(10) === 0;
      for (const store of stores) {
        grant(store, id);
        for (const key of keys) put(store, key, id);
        if (isFlushed) await store.flush();
      }
    }
    // Ascending with gaps of any size, and a few leases out of order or repeated.
    const gap = 1 + random.below(10);
    const ids = all
      .filter(() => random.below(gap) === 0)
      .flatMap((id) => (random.below(8) === 0 ? [all[random.below(all.length)]!, id] : [id]));
    const [store, twin] = stores;
    let keysLeft = keysMax;
    const within = ids.filter((id) => {
      keysLeft -= twin.leaseKeys(id).length;
      return keysLeft >= 0;
    });
    t.equal(store.countLeasesWithin(ids, keysMax), within.length, `seed ${seed}`);
    const before = store.revision();
    expire(store, ids);
    while (store.deletions.step());
    for (const id of ids) revoke(twin, id);
    t.equal(historyOf(store, before), historyOf(twin, before), `seed ${seed}`);
    for (const each of stores) await each.close();
  }
});

t.test('applying a grant without an ID or a TTL fails an assertion', async (t) => {
  const store = await openStore(createMemoryLocation());
  t.throws(() => store.leaseGrant({ id: 0n, ttlSeconds: 5 }), /lease ID is chosen/);
  t.throws(() => store.leaseGrant({ id: 1n, ttlSeconds: 0 }), /TTL is positive/);
  await store.close();
});
