/** The store scrub: its rate, its schedule, and what stops it. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { SCRUB_BEGIN, StoreCorruption } from '../../../../include/kvstore.ts';
import { NO_LOG } from '../../../../include/log.ts';
import {
  SCRUB_BYTES_PER_SECOND,
  SCRUB_FIRST_MS,
  SCRUB_STEP_BYTES_MAX,
  STORE_CONFIRM_MS,
} from '../../../../include/node.ts';
import { Scrub } from '../../../../src/node/maintenance/scrub.ts';

const PAGE_BYTES = 4_096;
const TICK_MS = 20;

/** Creates a fake store of `pages` pages, the last of which may be corrupt. */
function createStore(pages: number, isDamaged = false) {
  const found = new StoreCorruption('store', 'a page');
  const state = {
    page: 0,
    reads: 0,
    confirmed: 0,
    damage: undefined as StoreCorruption | undefined,
  };
  return {
    state,
    isReadingFromDisk: () => false,
    corruption: () => state.damage,
    confirm: async () => {
      state.confirmed += 1;
    },
    scrub: () => {
      state.page += 1;
      state.reads += 1;
      if (isDamaged && state.page === pages) {
        state.damage = found;
        throw found;
      }
      const isLast = state.page === pages;
      if (isLast) state.page = 0;
      return { next: isLast ? undefined : SCRUB_BEGIN, readBytes: PAGE_BYTES };
    },
  };
}

function createScrub(store: ReturnType<typeof createStore>, scrubMs: number) {
  const time = { nowMs: 1_000 };
  const events: string[] = [];
  const log = { ...NO_LOG, info: (event: string) => void events.push(event) };
  const clock = { nowMs: () => time.nowMs };
  const scrub = new Scrub({ store, clock, log, scrubMs, isOpen: () => true });
  const run = (forMs: number): void => {
    for (let ms = 0; ms < forMs; ms += TICK_MS) {
      time.nowMs += TICK_MS;
      scrub.tick();
    }
  };
  return { scrub, events, run };
}

t.test('a scrub keeps to its rate, ends, and starts again after its interval', async (t) => {
  const pages = (4 * SCRUB_BYTES_PER_SECOND) / PAGE_BYTES;
  const store = createStore(pages);
  const { scrub, events, run } = createScrub(store, 10_000);
  run(9_980);
  t.equal(store.state.reads, 0, 'no read before the scrub is due');
  run(2_000);
  const half = scrub.state.readBytes;
  t.ok(half > 1.9 * SCRUB_BYTES_PER_SECOND && half < 2.1 * SCRUB_BYTES_PER_SECOND, `${half} bytes`);
  t.strictSame(events, []);
  run(2_200);
  t.strictSame(events, ['store scrubbed']);
  t.match(scrub.state, { count: 1, readBytes: 0 });
  run(15_000);
  t.strictSame(events, ['store scrubbed', 'store scrubbed']);
});

t.test('one tick reads at most SCRUB_STEP_BYTES_MAX', async (t) => {
  const store = createStore(100_000);
  const { run } = createScrub(store, 100);
  run(100);
  const before = store.state.reads;
  run(TICK_MS);
  t.ok(store.state.reads - before <= SCRUB_STEP_BYTES_MAX / PAGE_BYTES + 1);
});

t.test('a scrub of a cold store waits for its pages, and then takes one step', async (t) => {
  const pages = Promise.withResolvers<undefined>();
  const cold = { isReadingFromDisk: () => true, readAhead: () => pages.promise };
  const store = { ...createStore(100_000), ...cold };
  createScrub(store, 100).run(1_000);
  t.equal(store.state.reads, 0);
  pages.resolve(undefined);
  await nextTurn();
  t.equal(store.state.reads, Math.ceil((SCRUB_BYTES_PER_SECOND * TICK_MS) / 1_000 / PAGE_BYTES));
});

t.test('corruption stops the scrub', async (t) => {
  const store = createStore(10, true);
  const { events, run } = createScrub(store, 100);
  run(60_000);
  t.equal(store.state.reads, 10);
  t.strictSame(events, []);
});

t.test('an interval of 0 disables scrubs; otherwise the first starts early', async (t) => {
  const never = createStore(10);
  createScrub(never, 0).run(2 * SCRUB_FIRST_MS);
  t.equal(never.state.reads, 0);
  const daily = createStore(10);
  createScrub(daily, 24 * 3_600_000).run(SCRUB_FIRST_MS + 1_000);
  t.equal(daily.state.reads, 10);
});

t.test('a store is confirmed once, after STORE_PROVEN_MS', async (t) => {
  const store = createStore(10);
  const { run } = createScrub(store, 0);
  run(STORE_CONFIRM_MS - TICK_MS);
  t.equal(store.state.confirmed, 0);
  run(STORE_CONFIRM_MS);
  t.equal(store.state.confirmed, 1);
});
