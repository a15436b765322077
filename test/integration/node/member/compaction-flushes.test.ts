/** A large compaction is spread over several flushes, because each removal may dirty a page. */

import t from 'tap';
import { COMPACT_STEP_REVISIONS_MAX, FLUSH_REMOVALS_MAX } from '../../../../include/kvstore.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { finishBackgroundWork } from '../../../../src/backup/restore/replay.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { applyPut, entry } from '../../../support/kvstore/entries.ts';
import { putOp, txnOf } from '../../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

const HISTORY = 4 * FLUSH_REMOVALS_MAX;

/** The last step may exceed the limit. */
const PER_FLUSH_MAX = FLUSH_REMOVALS_MAX + COMPACT_STEP_REVISIONS_MAX;

/** Returns a function that lists the removals of each flush that a method began, and the rest. */
function countRemovals(store, method) {
  const original = store[method];
  const totals = [0];
  store[method] = (...args) => {
    const flushing = original(...args);
    if (flushing !== undefined) totals.push(store.compactedCount());
    return flushing;
  };
  return () => totals.map((total, at) => (totals[at + 1] ?? store.compactedCount()) - total);
}

/** Opens a store whose history is flushed and compacted, but not yet removed. */
async function openCompacted(t) {
  const store = await openStore(createMemoryLocation());
  t.teardown(() => store.close());
  for (let count = 0; count < HISTORY + 2; count += 1) applyPut(store, 'key', 'value');
  entry(store, () => store.compact({ revision: store.revision(), physical: false }));
  await store.flush();
  return store;
}

t.test('a member flushes a physical compaction in parts', async (t) => {
  const lone = await LoneMember.start(t);
  const { store } = lone.member;
  const puts = Array.from({ length: 128 }, (_, key) => putOp(`key${key}`));
  for (let count = 0; count <= HISTORY; count += puts.length) {
    await lone.write({ type: FrameType.Txn, body: txnOf([], puts) });
  }
  await store.flush();
  const removals = countRemovals(store, 'flushIfDue');
  const body = { revision: store.revision(), physical: true };
  await lone.write({ type: FrameType.Compact, body });
  t.equal(store.compactedCount(), HISTORY);
  t.ok(Math.max(...removals()) <= PER_FLUSH_MAX, `the flushes remove ${removals()}`);
});

t.test('a restore flushes a compaction in parts', async (t) => {
  const store = await openCompacted(t);
  const removals = countRemovals(store, 'flush');
  await finishBackgroundWork(store);
  t.equal(store.compactedCount(), HISTORY + 1);
  t.ok(Math.max(...removals()) <= PER_FLUSH_MAX, `the flushes remove ${removals()}`);
});

t.test('a flush that is full of removals is due at once', async (t) => {
  const store = await openCompacted(t);
  store.compactStep();
  t.equal(store.flushIfDue(0), undefined);
  while (!store.isFlushFullOfRemovals() && store.compactStep());
  const flushing = store.flushIfDue(0);
  t.ok(flushing);
  t.notOk(store.isFlushFullOfRemovals(), 'the compaction continues during the flush');
  await flushing;
});

t.test('a flush may also remove as many revisions as it writes', async (t) => {
  const store = await openCompacted(t);
  const written = 2 * FLUSH_REMOVALS_MAX;
  for (let count = 0; count < written; count += 1) applyPut(store, 'key', 'value');
  while (!store.isFlushFullOfRemovals() && store.compactStep());
  const more = store.compactedCount() - written;
  t.ok(more >= FLUSH_REMOVALS_MAX && more <= PER_FLUSH_MAX, `it removes ${more} more`);
});
