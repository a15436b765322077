/** Flushes are sized by the last one, and writers slow down gradually while one is late. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import {
  FLUSH_BUDGET_BYTES_MIN,
  FLUSH_BYTES,
  FLUSH_MS,
  FLUSH_TARGET_MS,
  UNFLUSHED_BYTES_MAX,
} from '../../../../include/kvstore.ts';
import { FlushPacer } from '../../../../src/node/apply/flush-pacer.ts';
import { NodeMetrics } from '../../../../src/node/metrics/node-metrics.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

const WRITE_BYTES = 400;

/** A store whose flushes take `fixedMs` plus one millisecond per `bytesPerMs`. */
function start(bytesPerMs: number, fixedMs = 0, flushBudgetBytesMin?: number) {
  const clock = new ManualClock();
  const pressure = { isHigh: false };
  const state = { unflushedBytes: 0, isFlushing: false, pumps: 0, flushMs: [] as number[] };
  const flushIfDue = (_nowMs: number, dueBytes = 0): Promise<void> | undefined => {
    if (state.isFlushing || state.unflushedBytes < dueBytes) return undefined;
    const tookMs = fixedMs + state.unflushedBytes / bytesPerMs;
    Object.assign(state, { unflushedBytes: 0, isFlushing: true });
    state.flushMs.push(tookMs);
    return new Promise((resolve) => {
      clock.after(tookMs, () => {
        state.isFlushing = false;
        resolve();
      });
    });
  };
  const pacer = new FlushPacer({
    onFlushed: () => {},
    store: { flushIfDue, unflushedBytes: () => state.unflushedBytes, lastCommitMs: () => 0 },
    clock,
    interval: { dueMs: () => FLUSH_MS, flushBegan: () => {}, dataRemoved: () => {} },
    pressure,
    flushBudgetBytesMin,
    metrics: new NodeMetrics(),
    schedulePump: () => {
      state.pumps += 1;
    },
    onFatal: (cause) => t.error(cause),
  });
  /** Offers writes every 50 ms, and returns how many were admitted each time. */
  const offer = async (perMs: number, durationMs: number): Promise<number[]> => {
    const counts: number[] = [];
    for (let ms = 0; ms < durationMs; ms += 50) {
      let count = 0;
      for (; count < 50 * perMs && pacer.admit(0, false); count += 1) {
        state.unflushedBytes += WRITE_BYTES;
      }
      counts.push(count);
      pacer.run();
      clock.advance(50);
      await nextTurn();
    }
    return counts;
  };
  return { clock, state, pressure, pacer, offer };
}

t.test('writes that the store can keep up with are never delayed', async (t) => {
  const { offer } = start(20_000, 10);
  t.strictSame(new Set(await offer(10, 20_000)), new Set([500]));
});

t.test('a burst after a quiet period is not delayed by the first flushes', async (t) => {
  const { offer } = start(Number.POSITIVE_INFINITY, 300);
  t.strictSame(new Set(await offer(20, 4_000)), new Set([1_000]));
});

t.test('under overload, writes flow at the rate of the store and never stop', async (t) => {
  const { state, offer } = start(4_000);
  await offer(20, 20_000);
  const counts = await offer(20, 30_000);
  const perMs = counts.reduce((sum, count) => sum + count) / 30_000;
  t.ok(perMs > 9 && perMs < 11, `${perMs} writes per ms, where the store takes 10`);
  t.ok(Math.min(...counts) > 200, 'every 50 ms admit nearly half of the average or more');
  for (const tookMs of state.flushMs.slice(-5)) t.ok(Math.abs(tookMs - FLUSH_TARGET_MS) < 200);
});

t.test('while memory is low, flushes stay small and writes keep flowing', async (t) => {
  const bytesPerMs = 20_000;
  const { state, pressure, offer } = start(bytesPerMs);
  const largestBytes = () => bytesPerMs * Math.max(...state.flushMs.slice(-3));
  await offer(100, 10_000);
  t.ok(largestBytes() > 4 * FLUSH_BUDGET_BYTES_MIN);
  pressure.isHigh = true;
  const counts = await offer(100, 10_000);
  t.ok(largestBytes() < 2 * FLUSH_BUDGET_BYTES_MIN);
  t.ok(Math.min(...counts) > 0);
});

t.test('slow syncs do not shrink flushes below the minimum', async (t) => {
  const { offer } = start(Number.POSITIVE_INFINITY, 2 * FLUSH_TARGET_MS);
  await offer(100, 30_000);
  const counts = await offer(100, 10 * FLUSH_TARGET_MS);
  t.ok(counts.reduce((sum, count) => sum + count) * WRITE_BYTES > 5 * FLUSH_BUDGET_BYTES_MIN);
});

t.test('a flush that hangs slows writers down, and is reported once it delays one', async (t) => {
  const { clock, state, pacer, offer } = start(1, 1e9, FLUSH_BUDGET_BYTES_MIN);
  state.unflushedBytes = FLUSH_BUDGET_BYTES_MIN;
  pacer.run();
  await offer(0.02, 20_000);
  t.equal(pacer.isOverdue, false);
  const counts = await offer(100, 10_000);
  t.ok(counts.at(-1)! > 0 && counts.at(-1)! < counts[20]!, `${counts[20]}, then ${counts.at(-1)}`);
  t.equal(pacer.isOverdue, true);
  t.ok(state.pumps >= 190, 'the member is woken to try again');
  clock.advance(1e7);
  state.unflushedBytes = UNFLUSHED_BYTES_MAX;
  t.equal(pacer.mayApply(), false);
});

/** A pacer that is a quarter of the target into a flush, so its allowance is half the budget. */
function startFlushing(flushMs = 1e9) {
  const started = start(Number.POSITIVE_INFINITY, flushMs, FLUSH_BUDGET_BYTES_MIN);
  const { clock, state, pacer } = started;
  state.unflushedBytes = FLUSH_BUDGET_BYTES_MIN;
  pacer.run();
  clock.advance(FLUSH_TARGET_MS / 4);
  const write = (): boolean => {
    state.unflushedBytes += WRITE_BYTES;
    return true;
  };
  /** Writes for as long as that is allowed. Returns the bytes as a percentage of the budget. */
  const fill = (isAllowed: () => boolean, step = write): number => {
    const beforeBytes = state.unflushedBytes;
    while (isAllowed()) step();
    return Math.round((100 * (state.unflushedBytes - beforeBytes)) / FLUSH_BUDGET_BYTES_MIN);
  };
  const fillByRemoval = () =>
    fill(
      () => pacer.mayRemove(),
      () => pacer.remove(write),
    );
  return { ...started, fill, fillByRemoval };
}

t.test('client writes do not starve removal, and neither pauses applying', async (t) => {
  const { pacer, fill, fillByRemoval } = startFlushing();
  const shares = [fill(() => pacer.admit(0, false)), fillByRemoval(), fill(() => pacer.mayApply())];
  t.strictSame(shares, [50, 13, 38]);
});

t.test('removal does not starve client writes', async (t) => {
  const { pacer, fill, fillByRemoval } = startFlushing();
  t.strictSame([fillByRemoval(), fill(() => pacer.admit(0, false))], [50, 50]);
});

t.test('after a write that exceeds the allowance, the next waits only briefly', async (t) => {
  const { clock, state, pacer } = startFlushing();
  t.equal(pacer.admit(0, false), true);
  state.unflushedBytes = FLUSH_BYTES;
  t.strictSame([pacer.admit(0, true), pacer.mayApply()], [false, false]);
  clock.advance(50);
  t.strictSame([pacer.admit(0, true), pacer.mayApply(), pacer.mayApply()], [true, true, true]);
  state.unflushedBytes += WRITE_BYTES;
  t.strictSame([pacer.admit(0, true), pacer.mayApply()], [false, false]);
});

t.test('the end of a flush releases no more held writes than the next flush takes', async (t) => {
  const { clock, pacer } = startFlushing(FLUSH_TARGET_MS);
  clock.advance(0.75 * FLUSH_TARGET_MS);
  await nextTurn();
  t.equal(pacer.admit(FLUSH_BUDGET_BYTES_MIN - 1, true), true);
  t.equal(pacer.admit(FLUSH_BUDGET_BYTES_MIN, true), false);
  t.equal(pacer.admit(FLUSH_BUDGET_BYTES_MIN, false), true, 'a new write does not wait');
});

t.test('between flushes, removal pauses at the largest flush size', async (t) => {
  const { state, pacer } = start(1);
  state.unflushedBytes = FLUSH_BYTES;
  t.strictSame([pacer.mayRemove(), pacer.mayApply()], [false, true]);
});
