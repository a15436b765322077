/** A held revision stays readable through compactions, and changes nothing that members share. */

import { deepEqual } from 'node:assert/strict';
import t from 'tap';
import {
  HOLD_GROWTH_BYTES_MAX,
  HOLD_IDLE_MS_MAX,
  HOLD_TOMBSTONE_BYTES_MAX,
  SortOrder,
  SortTarget,
} from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { RevisionHolds } from '../../../../src/kvstore/state/revision-holds.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { applyPut, entry, finishRead, STEPPED_LIMITS } from '../../../support/kvstore/entries.ts';
import { deleteOf, rangeOf, showPair } from '../../../support/kvstore/store-requests.ts';

const open = () => openStore(createMemoryLocation(), STEPPED_LIMITS);
const holdOf = (id, isReleased = false) => ({ id, skipCount: 0, isReleased });

t.test('held reads repeat their result, and the store agrees with one without holds', async (t) => {
  let heldCount = 0;
  for (let seed = 1; seed <= 12; seed += 1) {
    const random = createRandom(seed);
    const [store, twin] = [await open(), await open()];
    const read = (request) => {
      const { kvs, count } = finishRead(store.beginRange(request));
      return [count, ...kvs.map(showPair)];
    };
    const held = new Map();
    for (let step = 0; step < 250; step += 1) {
      const [choice, key, id] = [random.below(10), `k${random.below(12)}`, random.below(3)];
      const revision = store.revision() - random.below(3);
      for (const each of [store, twin]) {
        if (choice < 5) applyPut(each, key, `${step}`);
        else if (choice < 8) entry(each, () => each.deleteRange(deleteOf(key)));
        else entry(each, () => each.compact({ revision, physical: false }));
        while (each.compactStep());
      }
      if (random.below(15) === 0) {
        store.range(rangeOf('k', '', { hold: holdOf(id, true) }));
        const order = [
          {},
          { limit: 3 },
          { sortTarget: SortTarget.Version, sortOrder: SortOrder.Descend },
        ][id];
        const request = rangeOf('k', 'l', {
          ...order,
          revision: store.revision(),
          hold: holdOf(id),
        });
        held.set(id, { request, expected: read(request) });
        while (store.compactStep());
      }
      store.expireHolds(0, 2 ** 40);
      for (const { request, expected } of held.values()) {
        deepEqual(read(request), expected, `seed ${seed}, step ${step}`);
        if (request.revision >= store.compactRevision()) continue;
        deepEqual(store.range({ ...request, hold: undefined }), ErrorCode.Compacted);
        deepEqual(store.range({ ...request, hold: holdOf(9) }), ErrorCode.Compacted);
      }
      heldCount += Number(store.isSweepHeld());
      if (step % 5 === 0) deepEqual(finishRead(store.beginHash(0)), finishRead(twin.beginHash(0)));
    }
    for (const id of held.keys()) store.range(rangeOf('k', '', { hold: holdOf(id, true) }));
    while (store.compactStep());
    t.equal(store.compactedPhysically(), store.compactRevision());
    t.equal(store.hash(), twin.hash(), `seed ${seed}`);
  }
  t.ok(heldCount > 1_000, `the sweep was held in ${heldCount} steps`);
});

t.test('only overtaken holds end, when they are idle or cost too much', async (t) => {
  const oldestAfter = (run, quotaBytes = 2 ** 40) => {
    const holds = new RevisionHolds();
    const expire = (nowMs, bytes) => holds.expire(nowMs, 7, () => bytes, quotaBytes);
    holds.take(1, 5, 0);
    holds.take(2, 7, 0);
    expire(0, 0);
    run(expire, holds);
    return holds.oldest;
  };
  t.equal(
    oldestAfter((expire) => expire(HOLD_IDLE_MS_MAX - 1, HOLD_GROWTH_BYTES_MAX - 1)),
    5,
  );
  t.equal(
    oldestAfter((expire) => expire(HOLD_IDLE_MS_MAX, 0)),
    7,
  );
  t.equal(
    oldestAfter((expire, holds) => holds.take(1, 5, 7) && expire(HOLD_IDLE_MS_MAX, 0)),
    5,
  );
  t.equal(
    oldestAfter((expire) => expire(0, HOLD_GROWTH_BYTES_MAX)),
    7,
  );
  t.equal(
    oldestAfter((expire) => expire(0, 500), 1_000),
    7,
  );
  const [key, record] = [Buffer.alloc(HOLD_TOMBSTONE_BYTES_MAX), Buffer.alloc(64, 1)];
  t.equal(
    oldestAfter((_, holds) => holds.keepTombstone(key, record, 7)),
    7,
  );
});
