/** Long histories and large revisions are delivered in batches, in order and without loss. */

import t from 'tap';
import {
  CATCH_UP_COHORTS_MAX,
  CATCH_UP_STEP_REVISIONS_MAX,
  OpKind,
  type TxnOp,
  WATCH_BATCH_BYTES,
  WATCH_BATCH_EVENTS_MAX,
} from '../../../../include/kvstore.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { type Listener, watchOf } from '../../../support/kvstore/watch/watch-requests.ts';
import {
  apply,
  applyTogether,
  catchUp,
  openWatched,
  write,
} from '../../../support/kvstore/watch/watched-store.ts';

t.test('catch-up delivers whole revisions, in batches of WATCH_BATCH_EVENTS_MAX', async (t) => {
  const { store, listener, stream } = await openWatched();
  for (let round = 0; round < 30; round += 1) {
    const ops = Array.from({ length: 100 }, (_, slot): TxnOp => {
      return { kind: OpKind.Put, request: putOf(`k${slot}`, `${round}`) };
    });
    applyTogether(store, ops);
  }
  stream.create(1, watchOf('k', 'l', { startRevision: 1 }));
  catchUp(store);
  t.equal(listener.lines.length, 3000);
  for (const { events, isFragment } of listener.batches) {
    t.notOk(isFragment);
    t.equal(events.length, WATCH_BATCH_EVENTS_MAX);
  }
  await store.close();
});

/** Returns the number of events in each batch of a watch, with fragments merged. */
function wholeCounts(listener: Listener, watchId: number): number[] {
  const counts: number[] = [];
  let count = 0;
  for (const { events, isFragment } of listener.batchesOf(watchId)) {
    count += events.length;
    if (isFragment) continue;
    counts.push(count);
    count = 0;
  }
  return counts;
}

t.test('a step that ends inside a revision does not hold back the one before', async (t) => {
  const puts = Array.from({ length: 600 }, (_, slot) => `put a/${slot} ${'x'.repeat(10_000)}`);
  const { store, listener, stream } = await openWatched(...puts);
  stream.create(1, watchOf('a', 'b', { prevKv: true }));
  stream.create(2, watchOf('a', 'b'));
  write(store, 'put a 1', 'del a/ a0');
  const progress = [];
  stream.whenInSync((revision) => progress.push(revision));
  const whole = listener.batchesOf(2).filter(({ isFragment }) => !isFragment);
  const received = whole.flatMap(({ events }) => events.map(({ kv }) => kv.modRevision));
  t.strictSame({ progress, received }, { progress: [602], received: [602] });
  await store.close();
});

t.test('a revision larger than WATCH_BATCH_BYTES is delivered in fragments', async (t) => {
  const value = 'v'.repeat(WATCH_BATCH_BYTES / 4);
  const ops = Array.from({ length: 10 }, (_, slot): TxnOp => {
    return { kind: OpKind.Put, request: putOf(`k${slot}`, value) };
  });
  for (const startRevision of [0, 1]) {
    const { store, listener, stream } = await openWatched();
    stream.create(1, watchOf('k', 'l', { startRevision }));
    apply(store, 'put k 1');
    applyTogether(store, ops);
    apply(store, 'put k 2');
    store.watches.notify();
    catchUp(store);
    t.strictSame(wholeCounts(listener, 1), [1, 10, 1]);
    t.equal(listener.batches.length, 6);
    for (const { events } of listener.batches) {
      const bytes = events.reduce((sum, { kv }) => sum + kv.key.length + kv.value.length, 0);
      t.ok(bytes <= WATCH_BATCH_BYTES);
    }
    await store.close();
  }
});

t.test('a revision too large for one step is delivered in several', async (t) => {
  const count = 5 * CATCH_UP_STEP_REVISIONS_MAX;
  const keys = Array.from({ length: count }, (_, slot) => `k${String(slot).padStart(5, '0')}`);
  for (const startRevision of [0, 2]) {
    const { store, listener, stream } = await openWatched();
    for (const key of keys) apply(store, `put ${key} 1`);
    store.watches.notify();
    stream.create(1, watchOf('k', 'l', { startRevision, noPut: true, prevKv: true }));
    stream.create(2, watchOf('k', 'k00010', { startRevision, noPut: true }));
    stream.create(3, watchOf('k00007', '', { startRevision, noPut: true }));
    apply(store, 'del k l');
    store.watches.notify();
    if (startRevision === 0) t.ok(listener.lines.length < count, 'delivery takes several steps');
    catchUp(store);
    for (const [id, own] of [
      [1, count],
      [2, 10],
      [3, 1],
    ] as const) {
      t.strictSame(wholeCounts(listener, id), [own]);
    }
    const mine = listener.lines.filter((line) => line.startsWith('1:'));
    t.strictSame(
      mine.map((line) => line.split(' ')[2]),
      keys,
    );
    await store.close();
  }
});

t.test('a watch that is blocked within a revision resumes where it stopped', async (t) => {
  const count = 6 * CATCH_UP_STEP_REVISIONS_MAX;
  const keys = Array.from({ length: count }, (_, slot) => `k${String(slot).padStart(5, '0')}`);
  for (const own of [count, count / 2 + 500]) {
    const { store, listener, stream } = await openWatched();
    for (const key of keys) apply(store, `put ${key} 1`);
    store.watches.notify();
    stream.create(1, watchOf('k', keys[own] ?? 'l'));
    listener.isFullAfterNext = true;
    apply(store, 'del k l', 'put k 2');
    store.watches.notify();
    catchUp(store);
    t.equal(listener.batches.length, 1);
    t.ok(listener.batches[0]?.isFragment);
    while (listener.isFull) {
      listener.isFull = false;
      stream.drained();
      catchUp(store);
    }
    t.strictSame(wholeCounts(listener, 1), [own, 1]);
    t.equal(new Set(listener.lines).size, own + 1);
    await store.close();
  }
});

t.test('a single-key watch catches up without reading the history of other keys', async (t) => {
  const { store, listener, stream } = await openWatched('put a 1');
  for (let round = 0; round < 20_000; round += 1) apply(store, `put b${round % 100} ${round}`);
  apply(store, 'put a 2', 'del a');
  store.watches.notify();
  stream.create(1, watchOf('a', '', { startRevision: 1 }));
  stream.create(2, watchOf('nobody', '', { startRevision: 1 }));
  t.equal(catchUp(store), 1, 'in one step');
  t.equal(listener.take().length, 3);
  stream.create(3, watchOf('a', 'aa', { startRevision: 1 }));
  t.ok(catchUp(store) > 10);
  t.equal(listener.take().length, 3);
  await store.close();
});

t.test('a long history of one key is delivered completely, oldest first', async (t) => {
  const { store, listener, stream } = await openWatched();
  const large = 'v'.repeat(100_000);
  for (let round = 0; round < 3000; round += 1) {
    apply(store, `put a ${round % 100 === 7 ? large : round}`);
    if (round === 100) apply(store, 'compact 50');
  }
  for (const startRevision of [50, 51, 64, 1000, 2999, 3001]) {
    stream.create(1, watchOf('a', '', { startRevision, prevKv: true }));
    catchUp(store);
    const revisions = listener.batches.flatMap(({ events }) => events.map((e) => e.kv.modRevision));
    const expected = Array.from({ length: 3002 - startRevision }, (_, at) => startRevision + at);
    t.strictSame(revisions, expected);
    stream.cancel(1);
    listener.take();
  }
  await store.close();
});

t.test('all watches catch up when they have more start revisions than cohorts', async (t) => {
  const { store, listener, stream } = await openWatched();
  const distance = CATCH_UP_STEP_REVISIONS_MAX + 500;
  const starts = Array.from({ length: 2 * CATCH_UP_COHORTS_MAX }, (_, at) => 2 + at * distance);
  const count = starts.length * distance;
  for (let round = 0; round < count; round += 1) apply(store, `put a${round % 100} ${round}`);
  store.watches.notify();
  // Each watch starts before all earlier ones, so that none can join another.
  for (const startRevision of starts.toReversed()) {
    stream.create(startRevision, watchOf('a', 'b', { startRevision }));
  }
  catchUp(store);
  for (const start of starts) {
    const told = listener.batchesOf(start).flatMap(({ events }) => events);
    t.equal(told.length, count + 2 - start);
    t.equal(told[0]?.kv.modRevision, start);
  }
  await store.close();
});

/** Opens a store with a history of `stepCount` catch-up steps, over the keys k0 to k9. */
async function openHistory(stepCount: number): ReturnType<typeof openWatched> {
  const watched = await openWatched();
  for (let round = 0; round < stepCount * CATCH_UP_STEP_REVISIONS_MAX; round += 1) {
    apply(watched.store, `put k${round % 10} ${round}`);
  }
  watched.store.watches.notify();
  return watched;
}

/** Returns whether a watch of k0 has received each of its events from `start` on, in order. */
function hasAll(listener: Listener, watchId: number, start: number, stepCount: number): boolean {
  const events = listener.batchesOf(watchId).flatMap((batch) => batch.events);
  const count = (2 + stepCount * CATCH_UP_STEP_REVISIONS_MAX - start) / 10;
  return (
    events.length === count && events.every(({ kv }, at) => kv.modRevision === start + 10 * at)
  );
}

t.test('watches that resume one by one share two passes over the history', async (t) => {
  const stepCount = 10;
  const { store, listener, stream } = await openHistory(stepCount);
  const deferred: (() => void)[] = [];
  const step = (): boolean => store.watches.catchUp((run) => deferred.push(run));
  const ids = Array.from({ length: 50 }, (_, id) => id);
  for (const id of ids) {
    stream.create(id, watchOf('k0', 'k1', { startRevision: 2 }));
    step();
    step();
  }
  t.notOk(step(), 'watches that wait are no work');
  t.ok(hasAll(listener, 0, 2, stepCount), 'the first watch does not wait');
  t.equal(store.watches.counts().lagging, ids.length - 1);
  t.equal(deferred.length, 1);
  deferred[0]!();
  t.equal(catchUp(store), stepCount);
  t.ok(ids.every((id) => hasAll(listener, id, 2, stepCount)));
  await store.close();
});

t.test('a cohort merges with one that it overtakes', async (t) => {
  const stepCount = 20;
  const { store, listener, stream } = await openHistory(stepCount);
  const starts = [2, 1_502, 3_002, 4_502, 6_002, 7_502];
  for (const startRevision of starts) {
    stream.create(startRevision, watchOf('k0', 'k1', { startRevision }));
  }
  const steps = catchUp(store);
  t.ok(steps < 2 * stepCount, `${steps} steps`);
  t.ok(starts.every((start) => hasAll(listener, start, start, stepCount)));
  await store.close();
});
