/** Which time counts against leases. */

import t from 'tap';
import { LEASE_STALL_GRACE_MS } from '../../../../include/kvstore.ts';
import { TICK_MS, TICKS_SLEPT_MAX } from '../../../../include/node.ts';
import { LeaseClock } from '../../../../src/node/leases/lease-clock.ts';

const NO_ROUND = Number.POSITIVE_INFINITY;

/** Returns the lease time that passes in 10 s, observed every `stepMs`. */
function countedMs(stepMs: number, stateAt: (nowMs: number) => [number, number, number]): number {
  let nowMs = 0;
  const clock = new LeaseClock({ nowMs: () => nowMs });
  clock.observe(...stateAt(nowMs));
  while (nowMs < 10_000) {
    nowMs += stepMs;
    clock.observe(...stateAt(nowMs));
  }
  return clock.nowMs();
}

t.test('all time counts on a leader that is idle, or busy and making progress', async (t) => {
  t.equal(
    countedMs(TICKS_SLEPT_MAX * TICK_MS, () => [5, 5, NO_ROUND]),
    10_000,
  );
  t.equal(
    countedMs(100, (nowMs) => [nowMs, nowMs + 5_000, nowMs - 10]),
    10_000,
  );
});

t.test('only the start of a stall counts', async (t) => {
  t.equal(
    countedMs(100, () => [5, 6, NO_ROUND]),
    LEASE_STALL_GRACE_MS,
    'nothing is applied',
  );
  t.equal(
    countedMs(100, () => [5, 5, 0]),
    LEASE_STALL_GRACE_MS,
    'no majority confirms',
  );
  const pausedMs = countedMs(10_000, () => [5, 5, NO_ROUND]);
  t.equal(pausedMs, TICKS_SLEPT_MAX * TICK_MS + LEASE_STALL_GRACE_MS, 'the process is paused');
});

t.test('time counts again after a stall', async (t) => {
  const totalMs = countedMs(100, (nowMs) => [nowMs < 4_000 ? 5 : 6, 6, NO_ROUND]);
  t.equal(totalMs, LEASE_STALL_GRACE_MS + 6_000);
});
