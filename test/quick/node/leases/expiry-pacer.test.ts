/** A mass expiry shares the leader's time with its clients. */

import t from 'tap';
import { EXPIRE_BATCH_MAX } from '../../../../include/kvstore.ts';
import {
  BATCH_MIN,
  BATCH_MS,
  ExpiryPacer,
  IDLE_MS,
  PAUSE_MS_MAX,
} from '../../../../src/node/leases/expiry-pacer.ts';

/** A leader on which a batch takes `proposeMs` to propose and `applyMs` to apply. */
function createLeader(proposeMs: number, applyMs: number) {
  const state = { nowMs: 0, servedCount: 0 };
  const pacer = new ExpiryPacer({ nowMs: () => state.nowMs }, () => state.servedCount);
  const tick = (): boolean => {
    let isProposed = false;
    pacer.run(() => {
      isProposed = true;
      state.nowMs += proposeMs;
    });
    if (!isProposed) return false;
    state.nowMs += applyMs;
    state.servedCount += 1;
    pacer.applied(applyMs, BATCH_MIN);
    return true;
  };
  /** Ticks after each millisecond of other work, and returns the number of batches. */
  const runFor = (durationMs: number, hasClients: boolean): number => {
    let count = 0;
    for (const endMs = state.nowMs + durationMs; state.nowMs < endMs; state.nowMs += 1) {
      if (hasClients) state.servedCount += 1;
      if (tick()) count += 1;
    }
    return count;
  };
  return { runFor };
}

t.test('expiries take a third of the time with clients, and all of it without', async (t) => {
  const { runFor } = createLeader(2, 6);
  t.equal(runFor(2_400, true), 100);
  runFor(2 * IDLE_MS, false);
  t.equal(runFor(900, false), 100);
  runFor(2 * PAUSE_MS_MAX, true);
  t.equal(runFor(2_400, true), 100);
});

t.test('a few expiries cause no pause', async (t) => {
  t.equal(createLeader(0.125, 0.125).runFor(125, true), 100);
});

t.test('a very slow batch causes a limited pause', async (t) => {
  t.equal(createLeader(0, 5_000).runFor(10 * (5_000 + PAUSE_MS_MAX), true), 10);
});

t.test('batches grow while they are quick to apply, and shrink when they are slow', async (t) => {
  let nowMs = 0;
  const pacer = new ExpiryPacer({ nowMs: () => nowMs }, () => 0);
  /** Applies four batches at a cost per expiry, and returns their sizes. */
  const expire = (eachMs, dueCount = Number.POSITIVE_INFINITY) => {
    const counts = [];
    for (let batch = 0; batch < 4; batch += 1) {
      nowMs += PAUSE_MS_MAX;
      pacer.run((countMax) => counts.push(Math.min(countMax, dueCount)));
      pacer.applied(counts[batch] * eachMs, counts[batch]);
    }
    return counts;
  };
  const growing = [BATCH_MIN, 2 * BATCH_MIN, 4 * BATCH_MIN, EXPIRE_BATCH_MAX];
  t.strictSame(expire(0), growing);
  t.strictSame(expire(BATCH_MS / 256), [EXPIRE_BATCH_MAX, 256, 256, 256]);
  t.strictSame(expire(1_000), [256, BATCH_MIN, BATCH_MIN, BATCH_MIN]);
  expire(0.01, 1);
  t.strictSame(expire(0.01), growing, 'single expiries do not raise the size');
});
