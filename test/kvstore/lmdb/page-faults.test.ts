/** When page faults count as frequent, and how often they are checked. */

import t from 'tap';
import {
  CHECK_MS,
  LOOKUPS_PER_FAULT,
  PageFaults,
  SCORE_MAX,
} from '../../../src/kvstore/lmdb/page-faults.ts';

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
