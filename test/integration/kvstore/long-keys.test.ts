/** Long keys, up to the request size limit, in all store operations. */

import t from 'tap';
import {
  AuthAction,
  AuthQueryKind,
  CLUSTER,
  PermissionType,
  type Store,
  type StoreLocation,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { STORE_LIMITS } from '../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../src/sim/disk/memory-base.ts';
import { applyEach, installSnapshotOf } from '../../support/kvstore/entries.ts';
import { HOMES } from '../../support/kvstore/map/map-homes.ts';
import { deleteOf, putOf, rangeOf } from '../../support/kvstore/store-requests.ts';

/** Low limits, so that deleting a few keys takes several steps. */
const LIMITS = { ...STORE_LIMITS, deleteAtOnceKeysMax: 2, deleteStepKeysMax: 1 };

/** Key lengths at the boundaries of the record encoding, and a very long one. */
const LENGTHS = [1_900, 1_901, 1_978, 1_979, 65_535, 65_536, 131_072, 1_500_000];

const keyOf = (length: number): string => 'k'.repeat(length);
const KEYS = LENGTHS.map(keyOf);

/** Returns the lengths of the stored keys. */
function lengthsIn(store: Store, more: object = {}): number[] {
  const result = store.range(rangeOf('k', 'l', more));
  return typeof result === 'number' ? [] : result.kvs.map(({ key }) => key.length);
}

async function copyOf(source: Store): Promise<Store> {
  return installSnapshotOf(source, await openStore(createMemoryLocation(), LIMITS));
}

for (const { name, create } of HOMES) {
  const open = (home: StoreLocation): Promise<Store> => openStore(home, LIMITS);

  t.test(`${name}: long keys work with leases, deletions, restarts and history`, async (t) => {
    const home = await create(t);
    let store = await open(home);
    applyEach(store, () => store.leaseGrant({ id: 5n, ttlSeconds: 60 }));
    for (const key of KEYS) applyEach(store, () => store.put(putOf(key, 'v', { lease: 5n })));
    t.strictSame(lengthsIn(store), LENGTHS);
    await store.close();
    store = await open(home);
    t.strictSame(lengthsIn(store), LENGTHS);
    t.strictSame(
      store.leaseKeys(5n).map(({ length }) => length),
      LENGTHS,
    );
    t.match(store.range(rangeOf(KEYS.at(-1)!)), { count: 1, kvs: [{ version: 1 }] });
    t.match(store.range(rangeOf(keyOf(65_536), '\0', { countOnly: true })), { count: 3 });

    applyEach(store, () => store.deleteRange(deleteOf(keyOf(1_950), 'l')));
    store.deletions.step();
    await store.flush();
    const half = await copyOf(store);
    await store.close();
    store = await open(home);
    for (const each of [store, half]) {
      while (each.deletions.step());
      t.strictSame(lengthsIn(each), [1_900, 1_901], 'the deletion completes');
      t.strictSame(lengthsIn(each, { revision: 9 }), LENGTHS, 'the history is readable');
    }
    t.equal(half.hash(), store.hash());
    applyEach(store, () => store.compact({ revision: store.revision(), physical: false }));
    while (store.compactStep());
    t.strictSame(lengthsIn(store), [1_900, 1_901]);
    await half.close();
    await store.close();
  });
}

t.test('a role may have permissions on long keys, up to a total size', async (t) => {
  const home = createMemoryLocation();
  const store = await openStore(home);
  const grant = (key: string) => {
    const rangeEnd = Buffer.alloc(0);
    const type = PermissionType.Read;
    const permission = { key: Buffer.from(key), rangeEnd, type, isDenial: false };
    return store.auth.apply({ action: AuthAction.RoleGrantPermission, role: 'r', permission });
  };
  applyEach(store, () => store.auth.apply({ action: AuthAction.RoleAdd, role: 'r' }));
  const answers: unknown[] = [];
  for (const key of [keyOf(70_000), keyOf(1_400_000), keyOf(1_500_000), keyOf(1_450_000), 'a']) {
    applyEach(store, () => answers.push(grant(key)));
  }
  await store.close();
  const again = await openStore(home);
  const role = again.auth.runQuery(CLUSTER, { question: AuthQueryKind.RoleGet, name: 'r' });
  const kept = typeof role === 'number' ? [] : role.permissions.map(({ key }) => key.length);
  t.strictSame(kept, [1, 70_000, 1_400_000, 1_500_000]);
  t.match(answers, [{}, {}, {}, ErrorCode.AuthFull, {}]);
  await again.close();
});
