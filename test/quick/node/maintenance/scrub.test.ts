/** The store scrub: its rate, its schedule, and what stops it. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { StoreCorruption } from '../../../../include/kvstore.ts';
import { NO_LOG } from '../../../../include/log.ts';
import { SCRUB_BYTES_PER_SECOND, SCRUB_STEP_BYTES } from '../../../../include/node.ts';
import { Scrub } from '../../../../src/node/maintenance/scrub.ts';

const TICK_MS = 20;

/** Creates a fake store that a scrub reads in `stepCount` steps. The last fails with `fault`. */
function createStore(stepCount: number, isVerified = true, fault?: Error) {
  const state = { step: 0, reads: 0, isVerified, fault };
  let corruption: StoreCorruption | undefined;
  return {
    state,
    isVerified: () => state.isVerified,
    corruption: () => corruption,
    scrub: async (readBytes: number) => {
      state.reads += 1;
      const isDone = state.step + 1 === stepCount;
      if (isDone && state.fault instanceof StoreCorruption) corruption = state.fault;
      if (isDone && state.fault !== undefined) throw state.fault;
      state.step = isDone ? 0 : state.step + 1;
      state.isVerified ||= isDone;
      return { readBytes, isDone };
    },
  };
}

function createScrub(store: ReturnType<typeof createStore>, scrubMs: number, isOpen = () => true) {
  const time = { nowMs: 1_000 };
  const events: string[] = [];
  const note = (event: string): void => void events.push(event);
  const log = { ...NO_LOG, info: note, warn: note };
  const scrub = new Scrub({ store, clock: { nowMs: () => time.nowMs }, log, scrubMs, isOpen });
  const run = async (forMs: number): Promise<void> => {
    for (let ms = 0; ms < forMs; ms += TICK_MS) {
      time.nowMs += TICK_MS;
      scrub.tick();
      await nextTurn();
    }
  };
  return { scrub, events, run };
}

t.test('a scrub keeps to its rate, ends, and starts again after its interval', async (t) => {
  const store = createStore((4 * SCRUB_BYTES_PER_SECOND) / SCRUB_STEP_BYTES);
  const { scrub, events, run } = createScrub(store, 10_000);
  await run(9_980);
  t.equal(store.state.reads, 0, 'no read before the scrub is due');
  await run(2_000);
  t.equal(scrub.state.readBytes, 2 * SCRUB_BYTES_PER_SECOND);
  t.strictSame(events, []);
  await run(2_200);
  t.strictSame(events, ['store scrubbed']);
  t.match(scrub.state, { count: 1, readBytes: 0 });
  await run(15_000);
  t.strictSame(events, ['store scrubbed', 'store scrubbed']);
});

t.test('a store that the start has not verified is scrubbed at once, at full speed', async (t) => {
  const store = createStore(1_000, false);
  const { events, run } = createScrub(store, 10_000);
  await run(TICK_MS);
  t.strictSame(events, ['store scrubbed']);
  await run(9_000);
  t.equal(store.state.reads, 1_000, 'the next scrub waits for its interval');
});

t.test('a scrub pauses while the store is closed', async (t) => {
  const store = createStore(1_000, false);
  await createScrub(store, 10_000, () => store.state.reads < 5).run(1_000);
  t.equal(store.state.reads, 5);
});

t.test('corruption stops the scrub', async (t) => {
  const store = createStore(10, true, new StoreCorruption('store', 'a page'));
  const { events, run } = createScrub(store, 100);
  await run(30_000);
  t.equal(store.state.reads, 10);
  t.strictSame(events, []);
});

t.test('after any other error, the scrub pauses and continues', async (t) => {
  const store = createStore(10, false, new Error('EMFILE'));
  const { events, run } = createScrub(store, 60_000);
  await run(5_000);
  store.state.fault = undefined;
  await run(6_000);
  t.strictSame(events, ['scrub interrupted', 'store scrubbed']);
  t.equal(store.state.reads, 11);
});

t.test('an interval of 0 disables scrubs', async (t) => {
  const store = createStore(10, false);
  await createScrub(store, 0).run(1_000);
  t.equal(store.state.reads, 0);
});

t.test('a requested scrub reads the whole file at full speed', async (t) => {
  const store = createStore(1_000);
  const { scrub, events, run } = createScrub(store, 10_000);
  scrub.request();
  await run(TICK_MS);
  t.equal(store.state.reads, 1_000);
  await run(10_100);
  t.ok(scrub.state.readBytes > 0, 'the periodic scrub has begun');
  scrub.request();
  await run(TICK_MS);
  t.equal(store.state.reads, 3_000, 'that one ends, and another reads what it had passed');
  t.equal(events.length, 3);
});
