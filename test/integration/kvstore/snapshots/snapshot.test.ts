/**
 * The store's side of a Raft snapshot: the leader's store (`source`) exports a stream of chunks,
 * and a follower's store (`target`) imports it beside its own data and then installs it.
 *
 *   source.exportSnapshot() -> reader.next() ... -> writer.write() ... -> writer.finish()
 *                                                                      -> target.installSnapshot()
 *
 * The tests cover complete transfers, then snapshots that must be rejected, then the cleanup.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import t from 'tap';
import {
  type ByteMap,
  SNAPSHOT_CHUNK_BYTES,
  type Store,
  Table,
} from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { ALL_PAIRS } from '../../../../src/kvstore/map/pair-cursor.ts';
import { encodeRevisionKey } from '../../../../src/kvstore/records/key.ts';
import { SnapshotSummary } from '../../../../src/kvstore/snapshots/summary.ts';
import { loadState, saveState } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { chunksOf, installSnapshotOf, snapshotOf } from '../../../support/kvstore/entries.ts';
import { HOMES as LOCATION_KINDS } from '../../../support/kvstore/map/map-homes.ts';
import { deleteOf, putOf, rangeOf, showRange } from '../../../support/kvstore/store-requests.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

/** A joint configuration with a learner, so that a snapshot must carry all three lists. */
const CONFIGURATION = { voters: [0, 1, 2], outgoing: [1], learners: [9] };

/** Too long for a two-byte length field. */
const LONG_KEY_BYTES = 100_000;

/** Runs a write as the next log entry, as a member does. Returns the entry's index. */
function applyEntry(store: Store, write: () => unknown): number {
  write();
  const index = store.applied().index + 1;
  store.setApplied({ index, term: 4, configuration: CONFIGURATION });
  return index;
}

function put(store: Store, key: string, value: string): void {
  applyEntry(store, () => store.put(putOf(key, value)));
}

function openMemoryStore(): Promise<Store> {
  return openStore(createMemoryLocation());
}

/**
 * Fills a store with several chunks of varied state: overwritten and deleted keys, a value larger
 * than a chunk, leases, a client session with cached responses, and an unfinished compaction.
 */
function fill(store: Store): { session: number; grantIndexes: Map<bigint, number> } {
  const random = createRandom(5);
  const randomKey = (): string => `k${random.below(400)}`;
  for (let count = 0; count < 2000; count += 1) {
    const valueBytes = count === 1000 ? 1_500_000 : random.below(600);
    put(store, randomKey(), 'v'.repeat(valueBytes));
  }
  applyEntry(store, () => store.deleteRange(deleteOf('k1', 'k2')));

  // A session's id is the index of the entry that opened it. This one makes 400 writes, and
  // acknowledges the first 100 responses, so the store caches the other 300.
  const session = applyEntry(store, () => store.sessionOpen({ ttlSeconds: 60 }));
  const grantIndexes = new Map<bigint, number>();
  for (let sequence = 1; sequence <= 400; sequence += 1) {
    // Leases 1, 101, 201 and 301. Puts 100, 200, 300 and 400 name a lease that is not granted yet,
    // so the cached responses include errors.
    const lease = BigInt(sequence - (sequence % 100) + 1);
    if (sequence % 100 === 1) {
      const index = applyEntry(store, () => store.leaseGrant({ id: lease, ttlSeconds: 60 }));
      grantIndexes.set(lease, index);
    }
    const key = sequence === 7 ? 'l'.repeat(LONG_KEY_BYTES) : randomKey();
    const request = putOf(key, 'v'.repeat(400), { lease, prevKv: true });
    const header = { session, sequence, acknowledged: Math.max(0, sequence - 300) };
    applyEntry(store, () => store.once(header, () => store.put(request)));
  }

  applyEntry(store, () => store.compact({ revision: 900, physical: false }));
  store.compactStep();
  return { session, grantIndexes };
}

async function openFilledStore(): Promise<Store> {
  const store = await openMemoryStore();
  fill(store);
  return store;
}

/** Imports a complete snapshot without installing it. Copies each chunk: the store keeps it. */
async function importChunks(target: Store, chunks: readonly Buffer[]) {
  const writer = await target.importSnapshot();
  for (const chunk of chunks) await writer.write(Buffer.from(chunk));
  return await writer.finish();
}

// Complete transfers.

for (const { name, create: createLocation } of LOCATION_KINDS) {
  t.test(`${name}: installing a snapshot reproduces the source store`, async (t) => {
    const source = await openStore(await createLocation(t));
    const { session, grantIndexes } = fill(source);
    const exportedHash = source.hash();
    const reader = await source.exportSnapshot();
    t.strictSame(reader.applied, source.applied());
    const target = await openStore(await createLocation(t));
    put(target, 'old', 'x');

    await t.test('both stores keep serving during the transfer', async (t) => {
      const writer = await target.importSnapshot();
      const chunkSizes: number[] = [];
      for (let chunk = reader.next(); chunk !== undefined; chunk = reader.next()) {
        // These writes, flushed or not, must stay out of the snapshot.
        put(source, 'k1', `later ${chunkSizes.length}`);
        if (chunkSizes.length % 3 === 0) await source.flush();
        chunkSizes.push(chunk.length);
        await writer.write(chunk);
        // The target is still at revision 2. A key shows as key=value create/mod/version.
        t.equal(showRange(target.range(rangeOf('old'))), '@2 count=1 [old=x 2/2/1]');
      }
      reader.close();
      t.ok(chunkSizes.length > 5, 'the snapshot has many chunks');
      t.equal(Math.max(...chunkSizes), SNAPSHOT_CHUNK_BYTES, 'a large value is split');
      t.strictSame(await writer.finish(), reader.applied);
      t.equal(target.applied().index, 1, 'the target keeps its own state until the install');
    });

    await t.test('the target has the state at the time of the export, durably', async (t) => {
      await target.installSnapshot();
      t.strictSame(target.applied(), reader.applied);
      t.equal(target.durableApplied(), reader.applied.index);
      t.equal(target.hash(), exportedHash);
      while (target.compactStep());
      t.equal(target.hash(), exportedHash, 'also after it has finished the compaction');
    });

    await t.test('the target has the leases and their keys', async (t) => {
      // The leases differ only in their ids and the entries that granted them.
      const grantIndex = grantIndexes.get(201n);
      t.strictSame(target.lease(201n), { ...target.lease(1n), id: 201n, grantIndex });
      t.equal(target.leaseKeys(1n).at(-1)?.length, LONG_KEY_BYTES);
    });

    await t.test("the target does not apply a session's write a second time", async (t) => {
      const retry = (sequence: number): unknown =>
        target.once({ session, sequence, acknowledged: 0 }, () => {
          throw new Error(`write ${sequence} was applied again`);
        });
      applyEntry(target, () => {
        t.match(retry(399), { prevKv: Object }, 'a retried write gets its original response');
        t.equal(retry(100), ErrorCode.AnswerGiven, 'an acknowledged response is not kept');
      });
    });

    t.doesNotThrow(() => put(target, 'new', 'y'), 'the target accepts new writes');
    await source.close();
    await target.close();
  });

  t.test(`${name}: an installed snapshot survives a restart, a partial one is gone`, async (t) => {
    const source = await openStore(await createLocation(t));
    fill(source);
    const chunks = await chunksOf(source);
    const location = await createLocation(t);
    let target = await openStore(location);
    const importFirstChunk = async () => {
      const writer = await target.importSnapshot();
      await writer.write(Buffer.from(chunks[0]!));
      return writer;
    };
    const restart = async (): Promise<void> => {
      await target.close();
      target = await openStore(location);
    };

    // One import is aborted, and a second is superseded by the third, which completes.
    await (await importFirstChunk()).abort();
    await importFirstChunk();
    await importChunks(target, chunks);
    await target.installSnapshot();
    await restart();
    t.equal(target.hash(), source.hash(), 'the complete import is in effect');

    await importFirstChunk();
    await restart();
    t.equal(target.hash(), source.hash(), 'an import that the restart interrupts changes nothing');
    await target.close();
    await source.close();
  });
}

t.test('a snapshot may be split into chunks at any byte', async (t) => {
  const source = await openMemoryStore();
  for (let count = 0; count < 5; count += 1) put(source, `k${count}`, 'v'.repeat(count * 3));
  const snapshot = await snapshotOf(source);
  for (let chunkBytes = 1; chunkBytes <= 70; chunkBytes += 1) {
    const chunks: Buffer[] = [];
    for (let offset = 0; offset < snapshot.length; offset += chunkBytes) {
      chunks.push(snapshot.subarray(offset, offset + chunkBytes));
    }
    const target = await openMemoryStore();
    await importChunks(target, chunks);
    await target.installSnapshot();
    t.equal(target.hash(), source.hash(), `chunks of ${chunkBytes} bytes`);
  }
});

t.test(
  'the reader and the writer report the CRC-32 of all chunks, wherever they end',
  async (t) => {
    const source = await openMemoryStore();
    put(source, 'k', 'value');
    const expected = crc32(await snapshotOf(source));
    const reader = await source.exportSnapshot();
    t.teardown(reader.close);
    for (let chunkBytes = 1; chunkBytes <= 70; chunkBytes += 1) {
      const writer = await (await openMemoryStore()).importSnapshot();
      const next = () => reader.next(Buffer.alloc(chunkBytes));
      for (let chunk = next(); chunk !== undefined; chunk = next()) await writer.write(chunk);
      t.strictSame([reader.checksum(), writer.checksum()], [expected, expected], `${chunkBytes}`);
      reader.rewind();
    }
  },
);

t.test('the snapshot of an empty store can be installed', async (t) => {
  const target = await openMemoryStore();
  const applied = await importChunks(target, await chunksOf(await openMemoryStore()));
  t.equal(applied.index, 0);
  await target.installSnapshot();
  t.equal(target.revision(), 1);
});

// Snapshots that must be rejected.

t.test('a corrupt or truncated snapshot is always rejected', async (t) => {
  const source = await openMemoryStore();
  for (let count = 0; count < 5; count += 1) put(source, `k${count}`, 'value');
  const snapshot = await snapshotOf(source);
  const tryImport = async (bytes: Buffer) => importChunks(await openMemoryStore(), [bytes]);
  await t.resolves(tryImport(snapshot), 'the intact snapshot is accepted');
  for (let offset = 0; offset < snapshot.length; offset += 1) {
    const flipped = Buffer.from(snapshot);
    flipped[offset] = flipped[offset]! ^ 0x11;
    await t.rejects(tryImport(flipped), { name: 'KvorumError' }, `byte ${offset} flipped`);
    const truncated = snapshot.subarray(0, offset);
    await t.rejects(tryImport(truncated), { name: 'KvorumError' }, `truncated at ${offset}`);
  }
  const withExtraByte = Buffer.concat([snapshot, Buffer.of(0)]);
  await t.rejects(tryImport(withExtraByte), /data after its end record/);
});

t.test('a snapshot whose pairs are out of order is rejected', async (t) => {
  // A pair with a short key: table u8 | key length u16 | value length u32 | key | value.
  const pairOf = (key: string): Buffer =>
    Buffer.concat([Buffer.of(Table.Sessions, 0, key.length, 0, 0, 0, 0), Buffer.from(key)]);
  const target = await openMemoryStore();
  const writer = await target.importSnapshot();
  await t.rejects(writer.write(Buffer.concat([pairOf('b'), pairOf('a')])), {
    name: 'KvorumError',
    message: /table \d+ are out of order/,
  });
});

/**
 * Returns an inconsistent store: its tables reach revision 8, but its metadata says revision 5.
 * Revisions 6 and 8 are puts of the key `k`. All checksums are valid.
 *
 * @param editTables makes further changes to the tables
 */
async function openStoreWithStaleMetadata(editTables?: (map: ByteMap) => void): Promise<Store> {
  const location = createMemoryLocation();
  const store = await openStore(location);
  // An empty store is at revision 1, so these are revisions 2 to 8.
  for (const key of ['x', 'x', 'x', 'x', 'k', 'x', 'k']) put(store, key, 'v');
  await store.close();

  const map = await location.open();
  editTables?.(map);
  const metadata = loadState(map, 'of the test');
  metadata.revision = 5;
  // Keep the key count right, so that only the revision can cause a rejection.
  metadata.keyCount = map.count(Table.Keys, ALL_PAIRS);
  saveState(metadata);
  await map.flush();
  await map.close();
  return openStore(location);
}

const KEY_K = Buffer.from('k');
const REVISION_8 = encodeRevisionKey(8, 0);

/** Three tables can refer to a revision. Each edit leaves revision 8 in only the named one. */
const KEEP_REVISION_8_ONLY_IN: Readonly<Record<string, (map: ByteMap) => void>> = {
  Revisions: (map) => map.delete(Table.Keys, KEY_K),
  Keys: (map) => map.delete(Table.Revisions, REVISION_8),
  Tombstones: (map) => {
    map.put(Table.Tombstones, KEY_K, map.get(Table.Keys, KEY_K)!);
    map.delete(Table.Keys, KEY_K);
    map.delete(Table.Revisions, REVISION_8);
  },
};

for (const [table, editTables] of Object.entries(KEEP_REVISION_8_ONLY_IN)) {
  t.test(`a snapshot whose ${table} table is newer than its metadata is rejected`, async (t) => {
    const snapshot = await snapshotOf(await openStoreWithStaleMetadata(editTables));
    const reason = /it contains revision 8, but its metadata specifies revision 5/;
    const target = await openMemoryStore();
    const writer = await target.importSnapshot();
    await writer.write(Buffer.from(snapshot));
    await t.rejects(writer.finish(), reason);
    // Backups validate a snapshot with a summary, without importing it.
    const summary = new SnapshotSummary();
    summary.write(Buffer.from(snapshot));
    t.throws(() => summary.finish(), reason);
  });
}

t.test('writing a revision older than the newest of its key fails an assertion', async (t) => {
  // This is why those snapshots are rejected. The put would create revision 6 with revision 8 as
  // its predecessor, and a historical read would loop between them forever.
  const store = await openStoreWithStaleMetadata();
  t.throws(() => store.put(putOf('k', 'v')), /a revision points only to older revisions/);
});

// The cleanup after an install.

t.test('installing a snapshot closes the open snapshot readers', async (t) => {
  const target = await openStore(createLmdbLocation(temporaryDirectory(t)));
  const readerOfOldState = await target.exportSnapshot();
  await installSnapshotOf(await openFilledStore(), target);
  t.throws(() => readerOfOldState.next(), /the snapshot is closed/);
  readerOfOldState.close();
  await target.close();
});

t.test('a store that is closed during a snapshot install keeps the snapshot', async (t) => {
  const source = await openFilledStore();
  const directory = temporaryDirectory(t);
  const target = await openStore(createLmdbLocation(directory));
  await importChunks(target, await chunksOf(source));
  // `close` flushes, and must not write this to the old state, which the install has closed.
  target.put(putOf('unflushed', 'x'));
  const installing = target.installSnapshot();
  await nextIteration();
  await target.close();
  await installing;
  const reopened = await openStore(createLmdbLocation(directory));
  t.equal(reopened.hash(), source.hash());
  await reopened.close();
});

t.test('installing a snapshot removes the incoming directory', async (t) => {
  const directory = temporaryDirectory(t);
  const incoming = join(directory, 'store.incoming');
  const target = await openStore(createLmdbLocation(directory));
  await importChunks(target, await chunksOf(await openFilledStore()));
  t.ok(existsSync(incoming));
  await target.installSnapshot();
  t.notOk(existsSync(incoming));
  await target.close();
});
