/** The v2 tree in snapshots, restored stores and hashes, and alongside the v3 keys. */

import t from 'tap';
import { type Store, V2ErrorCode } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { fillFromSnapshot, restoreStore } from '../../../../src/kvstore/snapshots/restore.ts';
import { SnapshotSummary } from '../../../../src/kvstore/snapshots/summary.ts';
import { STORE_LIMITS } from '../../../../src/kvstore/state/store-state.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { eventText, nodeText } from '../../../../src/sim/checks/tree-model.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { CONFIGURATION, chunksOf, entry, finishRead } from '../../../support/kvstore/entries.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { timeAt, treeDelete, treeGet, treePut } from '../../../support/kvstore/v2/tree-requests.ts';

async function createSource(): Promise<Store> {
  const store = await openStore(createMemoryLocation());
  entry(store, () => store.v2.write(treePut('/app/a', '1')));
  entry(store, () => store.v2.write(treePut('/app/b', '2', { ttlSeconds: 5, time: timeAt(100) })));
  entry(store, () => store.v2.write(treePut('/gone', '3', { time: timeAt(200) })));
  entry(store, () => store.v2.write(treeDelete('/gone', { time: timeAt(300) })));
  return store;
}

/** Returns the whole tree as text. */
function show({ v2 }: Store): string[] {
  const answer = finishRead(v2.beginRead(treeGet(), 0));
  if (typeof answer === 'number') throw new Error(`error ${answer}`);
  return (answer.events[0]?.node.nodes ?? []).flatMap((node) =>
    [node, ...(node.nodes ?? [])].map(nodeText),
  );
}

t.test('a snapshot carries the v2 tree, its events and its time', async (t) => {
  const source = await createSource();
  const store = await openStore(createMemoryLocation());
  const told: unknown[] = [];
  const request = { path: '/app', isRecursive: true, eventsMax: 1 };
  store.v2.wait({ ...request, fromIndex: 2 }, { onResponse: (answer) => told.push(answer) });
  store.v2.wait({ ...request, fromIndex: 9 }, { onResponse: (answer) => told.push(answer) });
  const writer = await store.importSnapshot();
  for (const chunk of await chunksOf(source)) await writer.write(chunk);
  await writer.finish();
  await store.installSnapshot();
  t.equal(store.hash(), source.hash());
  t.strictSame(show(store), show(source));
  t.equal(store.v2.index(), 4);
  t.strictSame(store.v2.time(), timeAt(300));
  t.equal(store.v2.nextExpirationMs(), timeAt(5_100).clockMs);
  t.match(told, [{ index: 4, events: [{ node: { key: '/app/b' } }] }], 'the wait gets its event');
  t.equal(store.v2.waitsCount(), 1, 'a wait for a future event remains');
});

t.test('a wait for an event that a snapshot lacks ends with WatcherCleared', async (t) => {
  const source = await openStore(createMemoryLocation(), undefined);
  for (let count = 0; count < 10_002; count += 1) {
    entry(source, () => source.v2.write(treePut('/a', `${count}`)));
  }
  const store = await openStore(createMemoryLocation());
  const told: unknown[] = [];
  const request = { path: '/a', isRecursive: false, eventsMax: 1, fromIndex: 1 };
  store.v2.wait(request, { onResponse: (answer) => told.push(answer) });
  const writer = await store.importSnapshot();
  for (const chunk of await chunksOf(source)) await writer.write(chunk);
  await writer.finish();
  await store.installSnapshot();
  t.match(told, [{ refusal: { errorCode: V2ErrorCode.WatcherCleared }, events: [] }]);
});

t.test('a restored store keeps the v2 tree and its latest time', async (t) => {
  const source = await createSource();
  const chunks = await chunksOf(source);
  const home = createMemoryLocation();
  const changes = { configuration: CONFIGURATION, bumpRevision: 0, marksCompacted: true };
  const summary = new SnapshotSummary();
  for (const chunk of chunks) summary.write(chunk);
  const stream = (async function* () {
    yield* chunks;
  })();
  await restoreStore(home, fillFromSnapshot(stream, summary.finish().hash), changes);
  const store = await openStore(home);
  t.strictSame(show(store), show(source));
  t.strictSame(store.v2.time(), timeAt(300));
});

t.test('the hash changes with the v2 tree and with its time', async (t) => {
  const [one, other] = [await createSource(), await createSource()];
  t.equal(one.hash(), other.hash());
  entry(one, () => one.v2.write(treePut('/app/a', '1', { time: timeAt(400) })));
  entry(other, () => other.v2.write(treePut('/app/a', '1', { time: timeAt(401) })));
  t.not(one.hash(), other.hash());
  entry(other, () => other.v2.write(treePut('/app/a', '1', { time: timeAt(500) })));
  entry(one, () => one.v2.write(treePut('/app/a', '2', { time: timeAt(500) })));
  t.not(one.hash(), other.hash());
});

t.test('a v3 compaction does not change the v2 tree or its events', async (t) => {
  const store = await createSource();
  for (let count = 0; count < 9; count += 1) entry(store, () => store.put(putOf('/app/a', 'v3')));
  const before = show(store);
  const events = (): string[] => {
    const request = { path: '/', isRecursive: true, eventsMax: 100, fromIndex: 1 };
    const answer = store.v2.wait(request, undefined);
    return typeof answer === 'number' ? [] : answer.events.map(eventText);
  };
  const told = events();
  t.equal(told.length, 4);
  entry(store, () => store.compact({ revision: store.revision(), physical: true }));
  while (store.compactStep());
  t.strictSame(show(store), before);
  t.strictSame(events(), told);
});

t.test('members have the same events, whenever they flush and restart', async (t) => {
  const limits = { ...STORE_LIMITS, v2HistoryEventsMax: 60, v2HistoryBytesMax: 150_000 };
  const random = createRandom(5);
  const home = createMemoryLocation();
  const calm = await openStore(createMemoryLocation(), limits);
  let restless = await openStore(home, limits);
  const made: string[] = [];
  for (let index = 1; index <= 600; index += 1) {
    const value = 'v'.repeat(random.below(random.below(15) === 0 ? 30_000 : 900));
    const request = treePut(`/${index % 7}`, value, { time: timeAt(index) });
    made.push(eventText(entry(calm, () => calm.v2.write(request)).v2.events[0]!));
    entry(restless, () => restless.v2.write(request));
    if (random.below(4) === 0) await restless.flush();
    if (random.below(6) > 0) continue;
    await restless.close();
    restless = await openStore(home, limits);
    t.equal(restless.hash(), calm.hash());
    const fromIndex = Math.max(1, index - 5);
    const told = restless.v2.wait(
      { path: '/', isRecursive: true, eventsMax: 100, fromIndex },
      undefined,
    );
    t.strictSame(typeof told === 'object' && told.events.map(eventText), made.slice(fromIndex - 1));
  }
  const stream = Buffer.concat(await chunksOf(restless));
  t.ok(stream.equals(Buffer.concat(await chunksOf(calm))), 'their snapshots are the same');
  t.ok(stream.length < 2 * limits.v2HistoryBytesMax, 'blocks are dropped with their events');
});
