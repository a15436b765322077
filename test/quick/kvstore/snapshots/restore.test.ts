/** Summarizing a snapshot from its stream, and restoring it as the store of a new cluster. */

import t from 'tap';
import {
  AlarmAction,
  AlarmKind,
  type SnapshotInfo,
  type Store,
  Table,
} from '../../../../include/kvstore.ts';
import { ANCESTORS_MAX } from '../../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../../include/rpc.ts';
import { encodeLineage, LINEAGE_KEY } from '../../../../src/kvstore/records/lineage.ts';
import {
  type FillStore,
  fillFromSnapshot,
  restoreStore,
} from '../../../../src/kvstore/snapshots/restore.ts';
import { SnapshotSummary } from '../../../../src/kvstore/snapshots/summary.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { firstConfiguration } from '../../../../src/node/peers/roster.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { snapshotOf } from '../../../support/kvstore/entries.ts';
import { deleteOf, putOf, rangeOf, showRange } from '../../../support/kvstore/store-requests.ts';

const OLD = { voters: [0, 1, 2], outgoing: [], learners: [] };
const NEW = { voters: [7], outgoing: [], learners: [] };

async function createSource(): Promise<Store> {
  const store = await openStore(createMemoryLocation());
  const account = (): void =>
    store.setApplied({ index: store.applied().index + 1, term: 4, configuration: OLD });
  for (let count = 0; count < 40; count += 1) {
    store.put(putOf(`k${count % 9}`, `v${count}`));
    account();
  }
  store.leaseGrant({ id: 77n, ttlSeconds: 60 });
  account();
  store.put(putOf('leased', 'x', { lease: 77n }));
  account();
  store.deleteRange(deleteOf('k3'));
  account();
  return store;
}

async function* cut(stream: Buffer, sizeBytes: number): AsyncIterable<Buffer> {
  for (let offset = 0; offset < stream.length; offset += sizeBytes) {
    yield Buffer.from(stream.subarray(offset, offset + sizeBytes));
  }
}

function summarize(stream: Buffer, sizeBytes = stream.length): SnapshotInfo {
  const summary = new SnapshotSummary();
  for (let offset = 0; offset < stream.length; offset += sizeBytes) {
    summary.write(Buffer.from(stream.subarray(offset, offset + sizeBytes)));
  }
  return summary.finish();
}

function fillOf(stream: Buffer): FillStore {
  return fillFromSnapshot(cut(stream, 50), summarize(stream).hash);
}

t.test('a summary matches the store, however the stream is chunked', async (t) => {
  const source = await createSource();
  const stream = await snapshotOf(source);
  const facts = summarize(stream);
  t.match(facts, { revision: 43, compactRevision: -1, keyCount: 9, applied: { index: 43 } });
  for (const sizeBytes of [1, 7, 100]) t.strictSame(summarize(stream, sizeBytes), facts);
});

t.test('a stream that is corrupt or truncated at any byte is rejected', async (t) => {
  const stream = await snapshotOf(await createSource());
  for (let offset = 0; offset < stream.length; offset += 1) {
    const damaged = Buffer.from(stream);
    damaged.writeUInt8(damaged.readUInt8(offset) ^ 1, offset);
    if (!isRefused(damaged)) t.fail(`byte ${offset} was changed`);
    if (!isRefused(stream.subarray(0, offset))) t.fail(`${offset} bytes were left`);
  }
  t.equal(isRefused(stream), false);
});

function isRefused(stream: Buffer): boolean {
  try {
    summarize(stream);
    return false;
  } catch (error) {
    return error instanceof KvorumError && error.code === ErrorCode.FrameMalformed;
  }
}

t.test('a restored store has the same data and the new membership', async (t) => {
  const source = await createSource();
  const stream = await snapshotOf(source);
  const home = createMemoryLocation();
  const changes = { configuration: NEW, bumpRevision: 0, marksCompacted: false };
  const { hash } = summarize(stream);
  await restoreStore(home, fillFromSnapshot(cut(stream, 50), hash), changes);
  const other = fillFromSnapshot(cut(stream, 50), hash + 1);
  await t.rejects(
    restoreStore(createMemoryLocation(), other, changes),
    /the snapshot has hash \d+; check/,
  );

  const store = await openStore(home);
  t.equal(store.hash(), source.hash());
  t.strictSame(store.applied(), { index: 43, term: 4, configuration: NEW });
  t.equal(store.revision(), 43);
  t.equal(
    showRange(store.range(rangeOf('k1', '', { revision: 12 }))),
    '@43 count=1 [k1=v10 3/12/2]',
  );
  t.strictSame(store.leaseKeys(77n).map(String), ['leased']);
});

t.test('a restore drops the alarms of the old cluster', async (t) => {
  const source = await createSource();
  for (const kind of [AlarmKind.NoSpace, AlarmKind.Corrupt]) {
    source.setAlarm({ nodeId: 1, kind, action: AlarmAction.Raise });
    source.setApplied({ index: source.applied().index + 1, term: 4, configuration: OLD });
  }
  t.equal(source.alarms().length, 2);
  const home = createMemoryLocation();
  const changes = { configuration: OLD, bumpRevision: 0, marksCompacted: false };
  await restoreStore(home, fillOf(await snapshotOf(source)), changes);
  t.strictSame((await openStore(home)).alarms(), []);
});

t.test('after a revision bump, writes continue above the bumped revision', async (t) => {
  const stream = await snapshotOf(await createSource());
  const home = createMemoryLocation();
  const changes = { configuration: NEW, bumpRevision: 1_000, marksCompacted: true };
  t.match(await restoreStore(home, fillOf(stream), changes), { revision: 1_043 });

  const store = await openStore(home);
  t.equal(store.compactRevision(), 1_043);
  t.equal(store.range(rangeOf('k1', '', { revision: 43 })), ErrorCode.Compacted);
  const put = store.put(putOf('k1', 'new'));
  store.setApplied({ index: 44, term: 5, configuration: NEW });
  t.match(put, { revision: 1_044 });
  while (store.compactStep());
  t.equal(store.compactedPhysically(), 1_043);
  t.equal(showRange(store.range(rangeOf('k1'))), '@1044 count=1 [k1=new 3/1044/6]');
  t.equal(showRange(store.range(rangeOf('k2'))), '@1044 count=1 [k2=v38 4/40/5]');
});

const NODE = { id: 0, address: '127.0.0.1', port: 7001 };
const KEPT = { configuration: NEW, bumpRevision: 0, marksCompacted: false };

/** Returns a backup of the history 99 at index 44, read in chunks of a size. */
async function backupOf(ancestors, sizeBytes = 4_096, source?: Store): Promise<Buffer> {
  source ??= await createSource();
  const incarnations = { cluster: 99, isUpgraded: false, members: [] };
  const configuration = { ...firstConfiguration([NODE]), incarnations };
  source.raiseClusterVersion(14);
  do source.setApplied({ index: source.applied().index + 1, term: 4, configuration });
  while (source.applied().index < 44);
  const reader = await source.exportSnapshot(undefined, false, { ancestors });
  const chunks = [];
  const next = () => reader.next(Buffer.alloc(sizeBytes));
  for (let chunk = next(); chunk !== undefined; chunk = next()) chunks.push(chunk);
  reader.close();
  return Buffer.concat(chunks);
}

const ancestorsUpTo = (length: number) =>
  Array.from({ length }, (_, slot) => ({ history: slot + 1, index: 2 * slot }));

t.test("a restore names its snapshot's history, after that history's ancestors", async (t) => {
  const own = { history: 99, index: 44 };
  for (const count of [0, 1, 3, ANCESTORS_MAX]) {
    const earlier = ancestorsUpTo(count);
    const location = createMemoryLocation();
    const { ancestors } = await restoreStore(location, fillOf(await backupOf(earlier)), KEPT);
    t.strictSame(ancestors, [...earlier, own].slice(-ANCESTORS_MAX));
    t.equal((await location.open()).get(Table.Meta, LINEAGE_KEY), undefined, 'no record stays');
  }
});

t.test('a backup has its ancestors once, wherever a chunk ends', async (t) => {
  const whole = await backupOf(ancestorsUpTo(2));
  for (let sizeBytes = 14; sizeBytes < 80; sizeBytes += 1)
    t.strictSame(await backupOf(ancestorsUpTo(2), sizeBytes), whole);
});

t.test('a backup omits the ancestors that release 0.10 has restored into a store', async (t) => {
  const location = createMemoryLocation();
  const map = await location.open();
  map.put(Table.Meta, LINEAGE_KEY, encodeLineage([{ history: 77, index: 1 }]));
  await map.flush();
  await map.close();
  const stream = await backupOf(ancestorsUpTo(1), undefined, await openStore(location));
  const { ancestors } = await restoreStore(createMemoryLocation(), fillOf(stream), KEPT);
  t.strictSame(ancestors, [...ancestorsUpTo(1), { history: 99, index: 44 }]);
});

t.test('a restore rejects an invalid list of ancestors', async (t) => {
  const stream = await backupOf([]);
  for (const record of [
    Buffer.alloc(15, 1),
    Buffer.alloc(16, 0xff),
    encodeLineage([{ history: 0, index: 1 }]),
    encodeLineage([{ history: 2 ** 48, index: 1 }]),
    encodeLineage(ancestorsUpTo(ANCESTORS_MAX + 1)),
  ]) {
    const fill: FillStore = async (load, path) => {
      const map = await fillOf(stream)(load, path);
      map.put(Table.Meta, LINEAGE_KEY, record);
      return map;
    };
    await t.rejects(restoreStore(createMemoryLocation(), fill, KEPT), /its list of ancestors/);
  }
});
