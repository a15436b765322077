/** When page faults count as frequent, and how often they are checked. */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { createLmdbBase } from '../../../../src/kvstore/lmdb/base.ts';
import {
  CHECK_MS,
  LOOKUPS_PER_FAULT,
  PageFaults,
  SCORE_MAX,
} from '../../../../src/kvstore/lmdb/page-faults.ts';
import { NO_RETRY } from '../../../../src/kvstore/lmdb/preallocate.ts';
import { openLmdbTrees } from '../../../../src/kvstore/lmdb/trees.ts';
import { ALL_PAIRS } from '../../../../src/kvstore/map/pair-cursor.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

function createFaults() {
  const state = { nowMs: 0, faultCount: 5_000, readCount: 0 };
  const faults = new PageFaults({ nowMs: () => state.nowMs }, () => {
    state.readCount += 1;
    return state.faultCount;
  });
  /** Returns the verdict after one interval with these lookups and faults. */
  const after = (lookupCount: number, faultCount: number) => {
    for (let count = 0; count < lookupCount; count += 1) faults.countLookup();
    state.faultCount += faultCount;
    state.nowMs += CHECK_MS;
    return faults.areFrequent();
  };
  return { state, faults, after };
}

t.test('occasional faults are not frequent, however long they last', async (t) => {
  const { after } = createFaults();
  const verdicts = Array.from({ length: 1_000 }, () => after(20 * LOOKUPS_PER_FAULT, 20));
  t.notOk(verdicts.includes(true));
});

t.test('a fault in every lookup is frequent, also on a slow disk', async (t) => {
  const { after } = createFaults();
  after(1_000_000, 0);
  const verdicts = Array.from({ length: 100 }, () => after(1, 1));
  t.notOk(verdicts[0]);
  t.ok(verdicts.at(-1));
});

t.test('faults that have ended are forgotten', async (t) => {
  const { after } = createFaults();
  t.ok(after(0, 1_000_000));
  t.ok(after(100, 0));
  t.notOk(after(SCORE_MAX, 0));
});

t.test('the count is read once per interval', async (t) => {
  const { state, faults, after } = createFaults();
  after(1, 0);
  const { readCount } = state;
  state.nowMs += CHECK_MS - 1;
  faults.areFrequent();
  t.equal(state.readCount, readCount);
  state.nowMs += 1;
  faults.areFrequent();
  t.equal(state.readCount, readCount + 1);
});

t.test('every kind of lookup makes a store forget its faults', async (t) => {
  const usage = { majorPageFault: 0 };
  t.capture(process, 'resourceUsage', () => usage);
  const path = join(temporaryDirectory(t), 'store.lmdb');
  const base = createLmdbBase(path, openLmdbTrees(path), NO_RETRY);
  const reads = [
    () => base.get(Table.Keys, Buffer.from('key')),
    () => base.has(Table.Keys, Buffer.from('key')),
    () => base.cursor(Table.Keys, ALL_PAIRS).close(),
    () => base.countSome(Table.Keys, ALL_PAIRS, 1),
  ];
  for (const read of reads) {
    usage.majorPageFault += SCORE_MAX;
    await sleep(2 * CHECK_MS);
    t.ok(base.isReadingFromDisk());
    for (let count = 0; count < SCORE_MAX; count += 1) read();
    await sleep(2 * CHECK_MS);
    t.notOk(base.isReadingFromDisk());
  }
  await base.close();
});
