/** Exporting a store as an etcd database, and importing an etcd database into a store. */

import t from 'tap';
import {
  AlarmAction,
  AlarmKind,
  AuthAction,
  AuthQueryKind,
  type AuthQueryResult,
  CLUSTER,
  DowngradeAction,
  FROM_KEY,
  KEY_BYTES_MAX,
  type Lease,
  PermissionType,
  type PutResult,
  QuotaAction,
  type Store,
  V2ErrorCode,
} from '../../../../include/kvstore.ts';
import { ErrorCode, PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { BoltReader } from '../../../../src/etcd/bbolt/reader.ts';
import { crc32c } from '../../../../src/etcd/crc32c.ts';
import {
  Bucket,
  NO_ALARM_BUCKET,
  OwnBucket,
  readAlarms,
  readLeases,
  readRoles,
} from '../../../../src/etcd/database/database.ts';
import { encodeRevisionKey } from '../../../../src/etcd/database/encode.ts';
import { DoubtfulV2Keys, importEtcdDatabase } from '../../../../src/etcd/store/import.ts';
import { readExportedStore } from '../../../../src/etcd/store/own-buckets.ts';
import { DATA_VERSIONS } from '../../../../src/kvstore/records/replay-rules.ts';
import { restoreStore } from '../../../../src/kvstore/snapshots/restore.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { asChanged, databaseOf, savedFor, sourceOf } from '../../../support/etcd/memory-source.ts';
import { applyRandomCommands, KEYS } from '../../../support/fuzz/random-store.ts';
import { account, CONFIGURATION, entry, finishRead } from '../../../support/kvstore/entries.ts';
import { deleteOf, putOf, rangeOf, showRange } from '../../../support/kvstore/store-requests.ts';
import { treeDelete, treeGet, treePut } from '../../../support/kvstore/v2/tree-requests.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { until } from '../../../support/wait.ts';

const CHANGES = { configuration: CONFIGURATION, bumpRevision: 0, marksCompacted: false };

async function adopt(database: Buffer, isJustRestored = false): Promise<Store> {
  const home = createMemoryLocation();
  const reader = () => new BoltReader(sourceOf(database));
  const fill = (map, path) => importEtcdDatabase(map, reader, path, isJustRestored);
  await restoreStore(home, fill, CHANGES);
  return openStore(home);
}

/** What clients see: every key at every revision, leases, users. */
function show(store: Store): object {
  const past: string[] = [];
  for (let revision = 0; revision <= store.revision(); revision += 1) {
    const result = store.range(rangeOf(KEYS[0]!, String(FROM_KEY), { revision }));
    past.push(typeof result === 'number' ? `refused ${result}` : showRange(result));
  }
  const leases: Lease[] = [];
  store.visitLeases((lease) => leases.push({ ...lease, grantIndex: 0, remainingSeconds: 0 }));
  const keys = leases.map(({ id }) => store.leaseKeys(id).map(String));
  const hashes = KEYS.map((name) => store.auth.passwordHash(name));
  const roles = KEYS.map((name) => store.auth.user(name)?.roles);
  return { past, leases, keys, hashes, roles, status: store.auth.status() };
}

t.test('a store is unchanged by an export to etcd and an import', async (t) => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const source = await openStore(createMemoryLocation());
    applyRandomCommands(source, createRandom(seed), 20 * seed);
    const saved = await savedFor(source);
    const store = await adopt(saved);
    t.strictSame(show(store), show(source), `seed ${seed}`);
    t.match(store.applied(), { index: 20 * seed, term: 4, configuration: CONFIGURATION });

    // Compacted revisions are removed in steps, in both stores.
    for (const one of [source, store]) while (one.compactStep());
    t.strictSame(show(store), show(source), `seed ${seed}, swept`);
    const hashes = await Promise.all(
      [source, store].map(async (one) => keysHash(await savedFor(one))),
    );
    t.equal(hashes[0], hashes[1], `seed ${seed}: the history is byte-identical`);
  }
});

t.test('a lease is exported without its checkpoint, which etcd would never clear', async (t) => {
  const source = await openStore(createMemoryLocation());
  source.leaseGrant({ id: 5n, ttlSeconds: 900 });
  source.leaseCheckpoint({ checkpoints: [{ id: 5n, remainingSeconds: 30 }] });
  account(source);
  const leases = readLeases(new BoltReader(sourceOf(await savedFor(source))));
  t.strictSame([...leases], [{ id: 5n, ttlSeconds: 900, remainingSeconds: 0 }]);
});

t.test('long keys survive export and import, even if leased or deleted', async (t) => {
  const source = await openStore(createMemoryLocation());
  source.leaseGrant({ id: 5n, ttlSeconds: 60 });
  const lengths = [1_901, 2_000, 70_000, 1_500_000];
  for (const length of lengths) source.put(putOf('k'.repeat(length), 'v', { lease: 5n }));
  source.deleteRange(deleteOf('k'.repeat(2_000)));
  account(source);
  const store = await adopt(await savedFor(source));
  for (const revision of [0, 5]) {
    const request = rangeOf('k', 'l', { revision });
    t.equal(showRange(store.range(request)), showRange(source.range(request)));
  }
  t.strictSame(store.leaseKeys(5n), source.leaseKeys(5n));
  t.equal(store.clusterVersion(), DATA_VERSIONS.oversized, 'no older member joins');

  // The import counted the long keys, so a downgrade is possible only once they are gone.
  const isInTheWay = (): boolean => {
    const answer = store.downgrade({ action: DowngradeAction.Validate, version: 2 });
    account(store);
    return answer === ErrorCode.DowngradeHasOutsized;
  };
  t.ok(isInTheWay());
  store.deleteRange(deleteOf('k'.repeat(1_901), 'l'));
  account(store);
  while (store.deletions.step());
  const { revision } = store.put(putOf('a', 'x')) as PutResult;
  t.ok(isInTheWay(), 'in the history');
  store.compact({ revision, physical: false });
  t.notOk(isInTheWay());
});

/** The checksum of the history of keys alone. */
function keysHash(database: Buffer): number {
  const reader = new BoltReader(sourceOf(database));
  let hash = 0;
  for (const leaf of reader.leaves(Bucket.Key)) {
    for (let slot = 0; slot < leaf.count; slot += 1) {
      hash = crc32c(leaf.value(slot), crc32c(leaf.key(slot), hash));
    }
  }
  return hash;
}

t.test('an export waits for a large range deletion to finish', async (t) => {
  const limits = { ...STORE_LIMITS, deleteAtOnceKeysMax: 2, deleteStepKeysMax: 1 };
  const store = await openStore(createMemoryLocation(), limits);
  for (const key of KEYS) store.put(putOf(key, 'x'));
  store.deleteRange(deleteOf(KEYS[0]!, String(FROM_KEY)));
  account(store);
  const clock = new ManualClock();
  const saving = savedFor(store, clock);
  await until(() => clock.alarmCount !== 0);
  while (store.deletions.step());
  clock.advance(100);
  const restored = await adopt(await saving);
  t.equal(restored.keyCount(), 0);
  t.match(restored.range(rangeOf('k1', '', { revision: 6 })), {
    kvs: [{ key: Buffer.from('k1') }],
  });
});

t.test('keys that any role denies are removed from every exported role', async (t) => {
  const store = await openStore(createMemoryLocation());
  const { ReadWrite, Read } = PermissionType;
  const grant = (
    role: string,
    type: PermissionType,
    key: string,
    end: string,
    isDenial: boolean,
  ) => {
    store.auth.apply({ action: AuthAction.RoleAdd, role });
    const permission = { type, key: Buffer.from(key), rangeEnd: Buffer.from(end), isDenial };
    store.auth.apply({ action: AuthAction.RoleGrantPermission, role, permission });
  };
  grant('all', ReadWrite, 'a', 'z', false);
  grant('few', Read, 'm', 'n', true);
  account(store);
  const database = new BoltReader(sourceOf(await savedFor(store)));
  const permissions = [...readRoles(database)].map(({ permissions }) =>
    permissions.map(({ type, key, rangeEnd }) => `${type} ${key}-${rangeEnd}`),
  );
  t.strictSame(permissions, [['0 a-m', '1 a-z', '0 n-z'], []]);
});

/** Returns a store with each kind of data that etcd's buckets cannot hold, and an alarm. */
async function createExtended(): Promise<Store> {
  const store = await openStore(createMemoryLocation());
  const key = Buffer.from('k');
  const permission = { type: PermissionType.Read, key, rangeEnd: Buffer.alloc(0), isDenial: true };
  const levels = { hardKeys: 9, hardBytes: 0, softKeys: 0, softBytes: 0, isLogOnly: false };
  const changes = [
    () => store.raiseClusterVersion(PROTOCOL_VERSION),
    () => store.stamp(1_000),
    () => store.put(putOf('k', 'v')),
    () => store.v2.write(treePut('/old', 'two')),
    () => store.auth.apply({ action: AuthAction.RoleAdd, role: 'few' }),
    () => store.auth.apply({ action: AuthAction.RoleGrantPermission, role: 'few', permission }),
    () => store.quotas.change({ action: QuotaAction.SetQuota, quota: { prefix: key, ...levels } }),
    () =>
      store.setAlarm({
        action: AlarmAction.Raise,
        nodeId: CONFIGURATION.voters[0]!,
        kind: AlarmKind.Corrupt,
      }),
  ];
  for (const change of changes) entry(store, change);
  return store;
}

function showExtensions(store: Store): object {
  const quotas = store.quotas.list().map(({ prefix }) => `${prefix}`);
  const role = store.auth.runQuery(CLUSTER, { question: AuthQueryKind.RoleGet, name: 'few' });
  const isDenied = (role as AuthQueryResult).permissions.some(({ isDenial }) => isDenial);
  return { quotas, isDenied, v2Index: store.v2.index() };
}

/** Returns the database as a program leaves it that has committed transactions of its own. */
function rewritten(database: Buffer, change: (buckets: Record<string, Buffer[][]>) => void) {
  const reader = new BoltReader(sourceOf(database));
  const buckets = Object.fromEntries(reader.names.map((name) => [name, [...reader.pairs(name)]]));
  change(buckets);
  return asChanged(databaseOf(buckets));
}

t.test("an export keeps what etcd's buckets cannot hold, but no alarm", async (t) => {
  const source = await createExtended();
  const saved = await savedFor(source);
  t.equal(source.alarms().length, 1);
  t.strictSame(readAlarms(new BoltReader(sourceOf(saved))), []);
  const store = await adopt(saved);
  t.strictSame(showExtensions(store), { quotas: ['k'], isDenied: true, v2Index: 2 });
  t.equal(store.clusterVersion(), PROTOCOL_VERSION);
  t.match(readExportedStore(new BoltReader(sourceOf(saved))), {
    clusterId: 9n,
    applied: source.applied(),
  });
});

t.test('an export has no deleted v2 value, and a wait for its events fails', async (t) => {
  const source = await createExtended();
  // These values fill several blocks of the history.
  for (let count = 0; count < 5; count += 1)
    entry(source, () => source.v2.write(treePut('/gone', 'confidential'.repeat(500))));
  entry(source, () => source.v2.write(treeDelete('/gone')));
  const saved = await savedFor(source);
  t.notOk(saved.includes('confidential'));

  const store = await adopt(saved);
  t.match(finishRead(store.v2.beginRead(treeGet('/old'), 0)), {
    events: [{ node: { value: Buffer.from('two') } }],
  });
  const waitFrom = (fromIndex: number) =>
    store.v2.wait({ path: '/', isRecursive: true, fromIndex, eventsMax: 1 }, undefined);
  const index = source.v2.index();
  t.match(waitFrom(index), { refusal: { errorCode: V2ErrorCode.EventIndexCleared } });
  t.hasStrict(waitFrom(index + 1), { index: index + 1, refusal: undefined });
});

t.test("kvorum's buckets count after etcd's restore, and not after etcd has written", async (t) => {
  const source = await createExtended();
  const saved = await savedFor(source);
  const bump = [revisionKey(1_000), Buffer.alloc(0)];
  const restored = rewritten(saved, (buckets) => {
    buckets[Bucket.Key]!.push(bump);
    buckets[Bucket.Meta] = [];
  });
  const store = await adopt(restored, true);
  t.strictSame(showExtensions(store), showExtensions(await adopt(saved)));
  t.equal(store.applied().index, source.applied().index, "the log continues, unlike etcd's");

  const plain = { quotas: [], isDenied: false, v2Index: 0 };
  t.strictSame(showExtensions(await adopt(restored)), plain, 'etcd may have run on this one');
  const writes: Record<string, Parameters<typeof rewritten>[1]> = {
    'a put': (buckets) => {
      const update = Buffer.from('\n\u0001k\u0010\u0002\u0018\u0003 \u0002', 'latin1');
      buckets[Bucket.Key]!.push([revisionKey(3), update]);
    },
    'a compacted deletion': (buckets) => void buckets[Bucket.Key]!.splice(0, 1, bump),
    'a change of a role': (buckets) => void buckets[Bucket.Auth]![1]![1]!.writeUInt8(99, 7),
  };
  const old = rewritten(saved, (buckets) => {
    delete buckets[NO_ALARM_BUCKET];
    buckets[Bucket.Alarm] = [];
  });
  for (const [name, write] of Object.entries(writes)) {
    t.strictSame(showExtensions(await adopt(rewritten(old, write), true)), plain, name);
  }
  const served = rewritten(saved, (buckets) => {
    buckets[Bucket.Alarm] = [];
  });
  t.strictSame(showExtensions(await adopt(served, true)), plain, 'an etcd that only started');
  await t.rejects(adopt(old, true), DoubtfulV2Keys, 'an export of 0.11 does not show that');
  const withoutV2 = rewritten(old, (buckets) => void delete buckets[OwnBucket.V2]);
  t.ok(showExtensions(await adopt(withoutV2, true)).isDenied, 'without v2 keys it is imported');
});

/** Builds a database from raw revision records, which may be invalid. */
function withRevisions(...revisions: readonly (readonly [key: Buffer, value: Buffer])[]): Buffer {
  return databaseOf({ [Bucket.Key]: revisions });
}

function revisionKey(main: number, sub = 0, mark = ''): Buffer {
  const key = Buffer.concat([encodeRevisionKey(main), Buffer.from(mark)]);
  key.writeUInt32BE(sub, 13);
  return key;
}

const KV = Buffer.from('\n\u0001k\u0010\u0002\u0018\u0002 \u0001', 'latin1');

t.test("etcd 3.7's storage version is imported, and an unknown one is rejected", async (t) => {
  const withVersion = (version: string) =>
    databaseOf({
      [Bucket.Key]: [[revisionKey(2), KV]],
      [Bucket.Meta]: [[Buffer.from('storageVersion'), Buffer.from(version)]],
    });
  for (const known of ['', '3.6.0', '3.7.0'])
    t.equal((await adopt(withVersion(known))).revision(), 2);
  for (const newer of ['3.10.0', '4.0.0'])
    await t.rejects(adopt(withVersion(newer)), /upgrade kvorum/);
});

t.test('the record of a revision bump raises the revision and changes no key', async (t) => {
  const bump = [revisionKey(1_000), Buffer.alloc(0)] as const;
  const bumped = await adopt(withRevisions([revisionKey(2), KV], bump));
  t.equal(bumped.revision(), 1_000);
  const later = await adopt(
    withRevisions([revisionKey(2), KV], bump, [revisionKey(1_001, 0, 't'), KV]),
  );
  t.match(later.range(rangeOf('k', '', { revision: 1_000 })), { count: 1 });
  t.match(later.range(rangeOf('k', '')), { count: 0 });
});

const wrong: readonly (readonly [string, Buffer, RegExp])[] = [
  ['a short revision key', withRevisions([Buffer.alloc(5), KV]), /a revision key has 5 bytes/],
  [
    'a revision without a key',
    withRevisions([revisionKey(2), Buffer.from([0x10, 2])]),
    /has an empty key/,
  ],
  ['a truncated field', withRevisions([revisionKey(2), KV.subarray(0, 2)]), /is truncated/],
  [
    'a key that is created twice',
    withRevisions([revisionKey(2), KV], [revisionKey(3), KV]),
    /creates a key that already exists/,
  ],
  [
    'a put and a tombstone at one revision',
    withRevisions([revisionKey(2), KV], [revisionKey(2, 0, 't'), KV]),
    /revision 2 is zero, duplicated or out of order/,
  ],
  [
    'a create revision in the future',
    withRevisions([revisionKey(1), KV]),
    /revision 1 has an invalid create revision \(2\)/,
  ],
  [
    'a key that is too long',
    withRevisions([
      revisionKey(2),
      Buffer.concat([Buffer.of(10, 0x81, 0x80, 0x60), Buffer.alloc(KEY_BYTES_MAX + 1)]),
    ]),
    /a key of 1572865 bytes; kvorum's limit is 1572864/,
  ],
];
for (const [name, database, why] of wrong) {
  t.test(`a database with ${name} is rejected`, async (t) => {
    await t.rejects(adopt(database), { code: ErrorCode.FrameMalformed, message: why });
  });
}
