/** A store that has skipped ahead after a restore or a force: its reads, watches and v2 index. */

import t from 'tap';
import {
  BUMP_BY_CLOCK,
  DowngradeAction,
  type Store,
  V2ErrorCode,
  WATCH_AHEAD_REVISIONS_MAX,
} from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { RULE_VERSIONS } from '../../../../src/kvstore/records/replay-rules.ts';
import { fillFromSnapshot, restoreStore } from '../../../../src/kvstore/snapshots/restore.ts';
import { SnapshotSummary } from '../../../../src/kvstore/snapshots/summary.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import {
  applyPut,
  CONFIGURATION,
  entry,
  installSnapshotOf,
  STEPPED_LIMITS,
  snapshotOf,
} from '../../../support/kvstore/entries.ts';
import { deleteOf, rangeOf, rangeOp, txnOf } from '../../../support/kvstore/store-requests.ts';
import { treePut } from '../../../support/kvstore/v2/tree-requests.ts';
import { Listener, watchOf } from '../../../support/kvstore/watch/watch-requests.ts';
import { catchUp, sweep } from '../../../support/kvstore/watch/watched-store.ts';

const TIME_MS = Date.UTC(2020, 0, 2);
/** One day, in units of 10 µs. */
const END = 8_640_000_000;
const HOUR_MS = 3_600_000;
const VERSION = RULE_VERSIONS['skipped-revisions'];

/** Returns a store that has written `a` at revisions 2 and 3, and two v2 events. */
async function createSource(): Promise<Store> {
  const store = await openStore(createMemoryLocation());
  entry(store, () => store.raiseClusterVersion(VERSION - 1));
  for (const value of ['1', '2']) {
    applyPut(store, 'a', value);
    entry(store, () => store.v2.write(treePut('/a', value)));
  }
  return store;
}

async function restore(source: Store, bumpRevision = BUMP_BY_CLOCK): Promise<Store> {
  const stream = await snapshotOf(source);
  const summary = new SnapshotSummary();
  summary.write(Buffer.from(stream));
  const fill = fillFromSnapshot(ReadableStream.from([stream]), summary.finish().hash);
  const home = createMemoryLocation();
  const changes = { configuration: CONFIGURATION, bumpRevision, marksCompacted: false };
  await restoreStore(home, fill, changes);
  return openStore(home, STEPPED_LIMITS);
}

async function createSkipped(timeMs = TIME_MS): Promise<Store> {
  const store = await restore(await createSource());
  entry(store, () => store.stamp(timeMs));
  return store;
}

/** Returns what a watch of the key `a` receives, which must equal that of a range. */
function watched(store: Store, startRevision: number): readonly string[] {
  const [key, range] = ['', 'b'].map((end) => {
    const listener = new Listener();
    const stream = store.watches.open(listener.sink);
    stream.create(1, watchOf('a', end, { startRevision }));
    catchUp(store);
    stream.close();
    return listener.lines;
  });
  t.strictSame(range, key);
  return key!;
}

function isCompacted(store: Store, revision: number): boolean {
  return store.range(rangeOf('a', '', { revision })) === ErrorCode.Compacted;
}

t.test('a restored store skips once, to the time of its first stamp', async (t) => {
  const store = await restore(await createSource());
  t.strictSame([store.revision(), store.isSkipPending()], [3, true]);
  t.equal(
    store.clusterVersion(),
    RULE_VERSIONS['clock-fallback'],
    'an older release cannot open it',
  );
  const late = await installSnapshotOf(store, await openStore(createMemoryLocation()));
  const kept = await restore(store, 0);
  for (const each of [store, late, kept]) {
    for (const timeMs of [TIME_MS, TIME_MS + 5_000]) entry(each, () => each.stamp(timeMs));
  }
  t.strictSame([store.revision(), store.isSkipPending()], [END, false]);
  t.equal(late.hash(), store.hash());
  t.equal(kept.revision(), 3, 'a later restore decides for itself');
});

t.test('a clock that is behind, or far ahead, still skips a billion revisions', async (t) => {
  t.equal((await createSkipped(1)).revision(), 1_320_000_100);
  t.equal((await createSkipped(Date.UTC(2500, 0))).revision(), 1_880_000_000);
});

t.test('two restores of a store that is ahead of the clock share no revision', async (t) => {
  const ahead = await createSkipped();
  const restoreAt = async (timeMs: number): Promise<Store> => {
    const store = await restore(ahead);
    entry(store, () => store.stamp(timeMs));
    applyPut(store, 'a', 'new');
    return store;
  };
  const first = await restoreAt(TIME_MS - 2 * HOUR_MS);
  const second = await restoreAt(TIME_MS - HOUR_MS);
  t.equal(first.revision(), END + 1_280_000_001);
  t.equal(second.revision(), END + 1_640_000_001);
  t.strictSame(watched(second, first.revision() + 1), [`1: Compacted ${END + 1_640_000_000}`]);
  const before = await restoreAt(TIME_MS - 3 * HOUR_MS);
  t.ok(before.revision() > first.revision() + WATCH_AHEAD_REVISIONS_MAX, 'or a watch is far ahead');
});

t.test('a force ahead of the clock follows it too, at any cluster version', async (t) => {
  const store = await createSource();
  entry(store, () => store.skipRevisions(TIME_MS));
  entry(store, () => store.skipRevisions(TIME_MS - HOUR_MS));
  t.equal(store.revision(), END + 1_640_000_000);
});

t.test('a skip that release 0.10 has deferred replays with its fixed amount', async (t) => {
  const store = await restore(await createSource());
  entry(store, () => store.downgrade({ action: DowngradeAction.Enable, version: VERSION }));
  entry(store, () => store.stamp(1));
  t.equal(store.revision(), 1_000_000_003);
});

t.test('only the skipped revisions cannot be read', async (t) => {
  const store = await createSkipped();
  const revisions = [1, 2, 3, 4, 5, END - 1, END];
  const lost = () => revisions.filter((revision) => isCompacted(store, revision));
  t.strictSame(lost(), [4, 5, END - 1]);
  applyPut(store, 'a', '3');
  t.strictSame(lost(), [4, 5, END - 1]);
  const txn = txnOf([], [rangeOp('a', 'b', { revision: 4 })]);
  t.equal(
    entry(store, () => store.txn(txn)),
    ErrorCode.Compacted,
  );
  const hold = { id: 1, isReleased: false };
  t.equal(store.range(rangeOf('a', 'b', { revision: 4, hold })), ErrorCode.Compacted);
});

t.test('a deletion in progress after the gap is no part of it', async (t) => {
  const source = await createSource();
  for (let count = 0; count < 50; count += 1) applyPut(source, `d${count}`, '');
  const store = await restore(source);
  entry(store, () => store.stamp(TIME_MS));
  entry(store, () => store.deleteRange(deleteOf('d', 'e')));
  applyPut(store, 'z', '');
  t.equal(store.deletions.count(), 1);
  t.equal(isCompacted(store, END), false);
  t.strictSame(watched(store, 60), [`1: Compacted ${END}`]);
});

t.test('beside an older release, a transaction has the outcome that it has there', async (t) => {
  const store = await createSource();
  entry(store, () => store.skipRevisions(TIME_MS));
  const txn = txnOf([], [rangeOp('a', '', { revision: 4 })]);
  t.match(
    entry(store, () => store.txn(txn)),
    { succeeded: true },
  );
  t.strictSame(watched(store, 5), [`1: Compacted ${END}`]);
});

t.test('a read rejects a skipped revision before the cluster version has risen', async (t) => {
  const store = await createSource();
  entry(store, () => store.skipRevisions(TIME_MS));
  t.equal(store.clusterVersion(), VERSION - 1);
  for (const end of ['', 'b']) {
    const request = rangeOf('a', end, { revision: 4 });
    t.equal(store.range(request), ErrorCode.Compacted);
    t.equal(store.beginRange(request), ErrorCode.Compacted);
    const txn = txnOf([], [rangeOp('a', end, { revision: 4 })]);
    t.equal(store.beginReadTxn(txn), ErrorCode.Compacted);
  }
});

t.test('a watch is cancelled if it resumes after a skipped revision', async (t) => {
  const store = await createSkipped();
  const cancelled = [`1: Compacted ${END}`];
  t.strictSame(watched(store, 5), cancelled);
  t.strictSame(watched(store, END), []);
  applyPut(store, 'a', '3');
  const later = `1: put a=3 2/${END + 1}/3`;
  t.strictSame(watched(store, 3), ['1: put a=2 2/3/2', later]);
  for (const start of [4, END, END + 1]) t.strictSame(watched(store, start), [later]);
  for (const start of [5, END - 1]) t.strictSame(watched(store, start), cancelled);

  entry(store, () => store.compact({ revision: 10, physical: false }));
  sweep(store);
  for (const start of [3, 10, 11]) t.strictSame(watched(store, start), cancelled);
});

t.test('the v2 index skips too, and a wait from a lost index fails', async (t) => {
  const skipped = await createSkipped();
  const store = await installSnapshotOf(skipped, await openStore(createMemoryLocation()));
  t.equal(store.v2.index(), END);
  entry(store, () => store.v2.write(treePut('/a', '3')));
  const wait = (fromIndex: number) =>
    store.v2.wait({ path: '/', isRecursive: true, fromIndex, eventsMax: 9 }, undefined);
  t.match(wait(4), { refusal: { errorCode: V2ErrorCode.EventIndexCleared } });
  t.match(wait(END), {
    events: { length: 1, 0: { node: { modifiedIndex: END + 1 }, prevNode: { modifiedIndex: 2 } } },
  });
});
