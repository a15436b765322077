/** The index of stamps: lookups in both directions, wrong clocks, and its bounds. */

import t from 'tap';
import { DowngradeAction, NO_TIME, Table } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { putRequest } from '../../../../src/client/requests/key-requests.ts';
import { RULE_VERSIONS } from '../../../../src/kvstore/records/replay-rules.ts';
import { addStamp, loadTimeBlocks, TIME_BLOCKS } from '../../../../src/kvstore/state/time-index.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';

const MINUTE = 60_000;

function write(store, timeMs) {
  store.stamp(timeMs);
  return store.put(putRequest('k', 'v', {})).revision;
}

/** Returns a store in which revision 2 was written at the first time, and so on. */
async function storeWith(minutes, location = createMemoryLocation()) {
  const store = await openStore(location);
  store.raiseClusterVersion(RULE_VERSIONS.stamps);
  for (const minute of minutes) write(store, minute * MINUTE);
  return store;
}

function boundsAt(store, atMs) {
  const { revisionMin, revisionMax } = store.times({ revisions: [], atMs });
  return [revisionMin, revisionMax];
}

const timesOf = (store, revisions) => store.times({ revisions, atMs: NO_TIME }).timesMs;

for (const [name, minutes, at, expected] of [
  ['before the first write is the empty store', [10, 20], 5, [1, 1]],
  ['of a write includes it', [10, 20], 10, [2, 2]],
  ['after the last write is the current revision', [10, 20], 25, [3, 3]],
  ['is certain despite a small skew', [10, 9.99, 20], 15, [3, 3]],
  ['before a write whose clock was ahead is uncertain', [10, 70, 20, 80], 15, [2, 4]],
  ['after that write is uncertain', [10, 70, 20, 80], 25, [2, 4]],
  ['after a write whose clock was behind is uncertain', [1, 10, 5, 20], 15, [2, 4]],
  ['is certain again once the clock has passed the step', [10, 70, 20, 80, 90], 85, [5, 5]],
  ['well before a step stays certain', [5, 10, 70, 20], 7, [2, 2]],
]) {
  t.test(`the time ${name}`, async (t) => {
    t.strictSame(boundsAt(await storeWith(minutes), at * MINUTE), expected);
  });
}

t.test('a step back is kept although no write follows it', async (t) => {
  const store = await storeWith([10, 70]);
  for (const minute of [71, 12, 13, 80]) store.stamp(minute * MINUTE);
  t.strictSame(boundsAt(store, 11 * MINUTE), [2, 3]);
});

t.test('lookups match a model across blocks, compactions and restarts', async (t) => {
  const random = createRandom(1);
  const location = createMemoryLocation();
  let store = await storeWith([], location);
  const model = new Map();
  let nowMs = MINUTE;
  for (let round = 0; round < 6; round += 1) {
    for (let count = 0; count < 500; count += 1) {
      nowMs += 100 + random.below(1_000);
      if (random.below(4) === 0) store.stamp(nowMs);
      else model.set(write(store, nowMs), nowMs);
    }
    const oldest = store.revision() - random.below(350);
    store.compact({ revision: oldest, physical: false });
    store.setApplied({ ...store.applied(), index: round + 1 });
    await store.close();
    store = await openStore(location);
    const expected = [...model].map(([revision, timeMs]) => (revision < oldest ? NO_TIME : timeMs));
    t.strictSame(timesOf(store, [...model.keys()]), expected);
    const kept = [...model].filter(([revision]) => revision >= oldest);
    t.strictSame(
      kept.map(([, timeMs]) => boundsAt(store, timeMs + 99)),
      kept.map(([revision]) => [revision, revision]),
    );
    t.strictSame(boundsAt(store, model.get(oldest) - 1), [1, oldest - 1]);
  }
  t.strictSame(timesOf(store, [store.revision() + 1]), [NO_TIME]);
});

t.test('writes under an older cluster version have no time', async (t) => {
  const store = await storeWith([10]);
  store.downgrade({ action: DowngradeAction.Enable, version: RULE_VERSIONS.stamps - 1 });
  write(store, 20 * MINUTE);
  t.strictSame(timesOf(store, [2, 3]), [NO_TIME, NO_TIME]);
  store.raiseClusterVersion(RULE_VERSIONS.stamps);
  write(store, 30 * MINUTE);
  t.strictSame(timesOf(store, [2, 3, 4]), [NO_TIME, NO_TIME, 30 * MINUTE]);
  t.strictSame(boundsAt(store, 15 * MINUTE), [1, 3]);
});

t.test('the index is sparse and bounded, and a malformed block is noticed', async (t) => {
  const map = await createMemoryLocation().open();
  const index = { map, timeBlocks: [] };
  for (let count = 1; count <= 1_000; count += 1) addStamp(index, { revision: 1, timeMs: count });
  t.equal(map.count(Table.Meta, TIME_BLOCKS), 1);
  for (let revision = 2; revision <= 1_000; revision += 1) {
    addStamp(index, { revision, timeMs: revision * MINUTE }, 360);
  }
  t.equal(map.count(Table.Meta, TIME_BLOCKS), 3);
  t.strictSame(loadTimeBlocks(map), index.timeBlocks);
  map.put(Table.Meta, Buffer.from('times/abcdef'), Buffer.alloc(15));
  t.equal(loadTimeBlocks(map), undefined);
});
