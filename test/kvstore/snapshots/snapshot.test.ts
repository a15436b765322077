/** Snapshot export and import while both stores keep serving, corrupt snapshots, and cleanup. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { type ByteMap, SNAPSHOT_CHUNK_BYTES, type Store, Table } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { createRandom } from '../../../src/base/random.ts';
import { createLmdbLocation } from '../../../src/kvstore/lmdb/store-directory.ts';
import { ALL_PAIRS } from '../../../src/kvstore/map/pair-cursor.ts';
import { encodeRevisionKey } from '../../../src/kvstore/records/key.ts';
import { SnapshotSummary } from '../../../src/kvstore/snapshots/summary.ts';
import { loadState, saveState } from '../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../src/sim/disk/memory-base.ts';
import { temporaryDirectory } from '../../temporary-directory.ts';
import { chunksOf } from '../entries.ts';
import { HOMES } from '../map/map-homes.ts';
import { deleteOf, putOf, rangeOf, showRange } from '../store-requests.ts';

/** Too long for a two-byte length field. */
const LONG_KEY_BYTES = 100_000;

const CONFIGURATION = { voters: [0, 1, 2], outgoing: [1], learners: [9] };

function account(store: Store): void {
  store.setApplied({ index: store.applied().index + 1, term: 4, configuration: CONFIGURATION });
}

/** Fills a store with history: values of all sizes, deletions, a compaction half removed. */
function fill(store: Store): void {
  const random = createRandom(5);
  for (let count = 0; count < 2000; count += 1) {
    const size = count === 1000 ? 1_500_000 : random.below(600);
    store.put(putOf(`k${random.below(400)}`, 'v'.repeat(size)));
    account(store);
  }
  store.deleteRange(deleteOf('k1', 'k2'));
  account(store);
  store.sessionOpen({ ttlSeconds: 60 });
  account(store);
  const session = store.applied().index;
  for (let count = 1; count <= 400; count += 1) {
    if (count % 100 === 1) {
      store.leaseGrant({ id: BigInt(count), ttlSeconds: 60 });
      account(store);
    }
    const lease = BigInt(count - (count % 100) + 1);
    const key = count === 7 ? 'l'.repeat(LONG_KEY_BYTES) : `k${random.below(400)}`;
    const sessionHeader = { session, sequence: count, acknowledged: Math.max(0, count - 300) };
    store.once(sessionHeader, () =>
      store.put(putOf(key, 'v'.repeat(400), { lease, prevKv: true })),
    );
    account(store);
  }
  store.compact({ revision: 900, physical: false });
  account(store);
  store.compactStep();
}

for (const home of HOMES) {
  t.test(`${home.name}: installing a snapshot reproduces the source store`, async (t) => {
    const source = await openStore(await home.create(t));
    fill(source);
    const hash = source.hash();
    const reader = await source.exportSnapshot();
    t.strictSame(reader.applied, source.applied());

    const target = await openStore(await home.create(t));
    target.put(putOf('old', 'x'));
    account(target);
    const writer = await target.importSnapshot();
    let largest = 0;
    let count = 0;
    for (let chunk = reader.next(); chunk !== undefined; chunk = reader.next()) {
      largest = Math.max(largest, chunk.length);
      // The view does not move, and the target serves meanwhile.
      source.put(putOf('k1', `later ${count}`));
      account(source);
      if (count % 3 === 0) await source.flush();
      count += 1;
      await writer.write(chunk);
      t.equal(showRange(target.range(rangeOf('old'))), '@2 count=1 [old=x 2/2/1]');
    }
    reader.close();
    t.ok(count > 5);
    t.equal(largest, SNAPSHOT_CHUNK_BYTES);
    const applied = await writer.finish();
    t.strictSame(applied, reader.applied);
    t.equal(target.applied().index, 1, 'not in use before it is installed');
    await target.installSnapshot();
    t.strictSame(target.applied(), applied);
    t.equal(target.durableApplied(), applied.index);
    t.equal(target.hash(), hash);
    while (target.compactStep());
    t.equal(target.hash(), hash);
    t.strictSame(target.lease(201n), { ...target.lease(1n), id: 201n, grantIndex: 2205 });
    t.equal(target.leaseKeys(1n).at(-1)?.length, LONG_KEY_BYTES);
    const id = 2002;
    const again = target.once({ session: id, sequence: 399, acknowledged: 0 }, () => 36);
    t.match(again, { prevKv: Object }, 'a retried write gets its original response');
    const given = target.once({ session: id, sequence: 100, acknowledged: 0 }, () => 36);
    t.equal(given, ErrorCode.AnswerGiven);
    account(target);
    target.put(putOf('new', 'y'));
    account(target);
    await source.close();
    await target.close();
  });

  t.test(
    `${home.name}: an installed snapshot survives a restart, an abandoned one is gone`,
    async (t) => {
      const source = await openStore(await home.create(t));
      fill(source);
      const chunks = await chunksOf(source);
      const place = await home.create(t);
      let target = await openStore(place);
      const given = await target.importSnapshot();
      await given.write(Buffer.from(chunks[0]!));
      await given.abort();
      const replaced = await target.importSnapshot();
      await replaced.write(Buffer.from(chunks[0]!));
      const writer = await target.importSnapshot();
      for (const chunk of chunks) await writer.write(Buffer.from(chunk));
      await writer.finish();
      await target.installSnapshot();
      await target.close();
      target = await openStore(place);
      t.equal(target.hash(), source.hash());
      const unfinished = await target.importSnapshot();
      await unfinished.write(Buffer.from(chunks[0]!));
      await target.close();
      target = await openStore(place);
      t.equal(target.hash(), source.hash());
      await target.close();
      await source.close();
    },
  );
}

t.test('a snapshot may be split into chunks at any byte', async (t) => {
  const source = await openStore(createMemoryLocation());
  for (let count = 0; count < 5; count += 1) {
    source.put(putOf(`k${count}`, 'v'.repeat(count * 3)));
    account(source);
  }
  const bytes = Buffer.concat(await chunksOf(source));
  for (let chunkBytes = 1; chunkBytes <= 70; chunkBytes += 1) {
    const target = await openStore(createMemoryLocation());
    const writer = await target.importSnapshot();
    for (let offset = 0; offset < bytes.length; offset += chunkBytes) {
      await writer.write(Buffer.from(bytes.subarray(offset, offset + chunkBytes)));
    }
    await writer.finish();
    await target.installSnapshot();
    if (target.hash() !== source.hash()) t.fail(`chunks of ${chunkBytes} bytes differ`);
  }
  t.pass('all sizes of chunks');
});

t.test('a corrupt or truncated snapshot is always rejected', async (t) => {
  const source = await openStore(createMemoryLocation());
  for (let count = 0; count < 5; count += 1) {
    source.put(putOf(`k${count}`, 'value'));
    account(source);
  }
  const bytes = Buffer.concat(await chunksOf(source));
  const take = async (damaged: Buffer) => {
    const target = await openStore(createMemoryLocation());
    const writer = await target.importSnapshot();
    await writer.write(damaged);
    await writer.finish();
  };
  await take(Buffer.from(bytes));
  for (let offset = 0; offset < bytes.length; offset += 1) {
    const flipped = Buffer.from(bytes);
    flipped[offset] = flipped[offset]! ^ 0x11;
    await t.rejects(take(flipped), { name: 'KvorumError' }, `byte ${offset} flipped`);
    const cut = Buffer.from(bytes.subarray(0, offset));
    await t.rejects(take(cut), { name: 'KvorumError' }, `cut at ${offset}`);
  }
  const longer = Buffer.concat([bytes, Buffer.from([0])]);
  await t.rejects(take(longer), /data after its end record/);
});

t.test('a snapshot whose pairs are out of order is rejected', async (t) => {
  const target = await openStore(createMemoryLocation());
  const writer = await target.importSnapshot();
  const pairs = ['b', 'a'].map((key) =>
    Buffer.concat([Buffer.of(Table.Sessions, 0, 1, 0, 0, 0, 0), Buffer.from(key)]),
  );
  const name = 'KvorumError';
  await t.rejects(writer.write(Buffer.concat(pairs)), {
    name,
    message: /table \d+ are out of order/,
  });
});

/** Creates a store at revision 8 whose state record claims revision 5. */
async function behindItself(spoil: (map: ByteMap) => void = () => {}): Promise<Store> {
  const home = createMemoryLocation();
  const store = await openStore(home);
  for (const key of ['x', 'x', 'x', 'x', 'k', 'x', 'k']) {
    store.put(putOf(key, 'v'));
    account(store);
  }
  await store.close();
  const map = await home.open();
  spoil(map);
  const state = loadState(map, 'of the test');
  state.revision = 5;
  state.keyCount = map.count(Table.Keys, ALL_PAIRS);
  saveState(state);
  await map.flush();
  await map.close();
  return openStore(home);
}

const K = Buffer.from('k');
const NEWEST = encodeRevisionKey(8, 0);

/** Each leaves revision 8 in one table only. */
const LATER: Readonly<Record<string, (map: ByteMap) => void>> = {
  revisions: (map) => map.delete(Table.Keys, K),
  keys: (map) => map.delete(Table.Revisions, NEWEST),
  'deleted keys': (map) => {
    map.put(Table.Tombstones, K, map.get(Table.Keys, K)!);
    map.delete(Table.Keys, K);
    map.delete(Table.Revisions, NEWEST);
  },
};

for (const [where, spoil] of Object.entries(LATER)) {
  t.test(`a snapshot whose ${where} are newer than its state is rejected`, async (t) => {
    const source = await behindItself(spoil);
    const bytes = Buffer.concat(await chunksOf(source));
    const target = await openStore(createMemoryLocation());
    const writer = await target.importSnapshot();
    await writer.write(Buffer.from(bytes));
    await t.rejects(
      writer.finish(),
      /it contains revision 8, but its metadata specifies revision 5/,
    );
    const summary = new SnapshotSummary();
    summary.write(Buffer.from(bytes));
    t.throws(
      () => summary.finish(),
      /it contains revision 8, but its metadata specifies revision 5/,
    );
  });
}

t.test('writing a revision older than the newest of its key fails an assertion', async (t) => {
  const store = await behindItself();
  // Revision 6 would link to revision 8, and a historical read would loop between them forever.
  t.throws(() => store.put(putOf('k', 'v')), /a revision points only to older revisions/);
});

t.test('the snapshot of an empty store can be installed', async (t) => {
  const source = await openStore(createMemoryLocation());
  const target = await openStore(createMemoryLocation());
  const writer = await target.importSnapshot();
  for (const chunk of await chunksOf(source)) await writer.write(chunk);
  t.equal((await writer.finish()).index, 0);
  await target.installSnapshot();
  t.equal(target.revision(), 1);
});

t.test('installing a snapshot closes the open snapshot readers', async (t) => {
  const source = await openStore(createMemoryLocation());
  fill(source);
  const target = await openStore(createLmdbLocation(temporaryDirectory(t)));
  const reader = await target.exportSnapshot();
  const writer = await target.importSnapshot();
  for (const chunk of await chunksOf(source)) await writer.write(chunk);
  await writer.finish();
  await target.installSnapshot();
  t.throws(() => reader.next(), /the snapshot is closed/);
  reader.close();
  await target.close();
});

t.test('a store that is closed during a snapshot install keeps the snapshot', async (t) => {
  const source = await openStore(createMemoryLocation());
  fill(source);
  const directory = temporaryDirectory(t);
  const target = await openStore(createLmdbLocation(directory));
  const writer = await target.importSnapshot();
  for (const chunk of await chunksOf(source)) await writer.write(chunk);
  await writer.finish();
  target.put(putOf('unflushed', 'x'));
  const installed = target.installSnapshot();
  await nextTurn(); // Its old map is closed.
  await target.close();
  await installed;
  const again = await openStore(createLmdbLocation(directory));
  t.equal(again.hash(), source.hash());
  await again.close();
});

t.test('installing a snapshot removes the incoming directory', async (t) => {
  const directory = temporaryDirectory(t);
  const target = await openStore(createLmdbLocation(directory));
  const writer = await target.importSnapshot();
  const source = await openStore(createMemoryLocation());
  fill(source);
  for (const chunk of await chunksOf(source)) await writer.write(chunk);
  await writer.finish();
  t.ok(existsSync(join(directory, 'store.incoming')));
  await target.installSnapshot();
  t.notOk(existsSync(join(directory, 'store.incoming')));
  await target.close();
});
