/** What a member delays near its memory limit. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import {
  LARGE_TASK_WAIT_MS_MAX,
  MEMORY_CHECK_MS,
  MEMORY_LOW_BYTES,
} from '../../../../include/memory.ts';
import { onMemoryCheck } from '../../../../src/base/garbage.ts';
import { MemoryPressure } from '../../../../src/node/maintenance/memory-pressure.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

function start(freeBytes) {
  const clock = new ManualClock();
  const state = { freeBytes, warnings: [], started: [] };
  const log = { ...NO_LOG, warn: (event) => state.warnings.push(event) };
  const pressure = new MemoryPressure(() => state.freeBytes, clock, log);
  /** Starts a task, and returns the function that ends it. */
  const begin = (name) => {
    const { promise, resolve } = Promise.withResolvers();
    void pressure.runLargeTask(() => state.started.push(name) && promise);
    return resolve;
  };
  const pass = async (ms) => {
    for (let passedMs = 0; passedMs < ms; passedMs += MEMORY_CHECK_MS) {
      await nextTurn();
      clock.advance(MEMORY_CHECK_MS);
    }
    await nextTurn();
    return state.started.splice(0);
  };
  return { state, begin, pass };
}

t.test('with free memory, large tasks run together', async (t) => {
  const { state, begin, pass } = start(MEMORY_LOW_BYTES);
  for (const name of ['a', 'b']) begin(name);
  t.strictSame([await pass(0), state.warnings], [['a', 'b'], []]);
});

t.test('near the limit, large tasks run one at a time until memory is free again', async (t) => {
  const { state, begin, pass } = start(MEMORY_LOW_BYTES - 1);
  const [endFirst] = ['a', 'b', 'c'].map(begin);
  t.strictSame(await pass(1_000), ['a']);
  endFirst();
  t.strictSame(await pass(1_000), ['b']);
  state.freeBytes = MEMORY_LOW_BYTES;
  t.strictSame(await pass(1_000), ['c']);
  t.strictSame(state.warnings, ['memory low']);
});

t.test('a task that never ends delays the next one only for a while', async (t) => {
  const { begin, pass } = start(0);
  for (const name of ['stalled', 'next']) begin(name);
  t.strictSame(await pass(LARGE_TASK_WAIT_MS_MAX - MEMORY_CHECK_MS), ['stalled']);
  t.strictSame(await pass(MEMORY_CHECK_MS), ['next']);
});

t.test('near the limit, each measurement lets the process release memory', async (t) => {
  const clock = new ManualClock();
  const state = { freeBytes: MEMORY_LOW_BYTES, checkCount: 0 };
  const pressure = new MemoryPressure(() => state.freeBytes, clock, NO_LOG);
  onMemoryCheck(() => state.checkCount++);
  const counts = [0, 1, 0].map((grownBytes) => {
    state.freeBytes -= grownBytes;
    clock.advance(MEMORY_CHECK_MS);
    pressure.check();
    return state.checkCount;
  });
  t.strictSame(counts, [0, 1, 2]);
});

t.test('a member measures rarely while it is far from its limit', async (t) => {
  const countPerSecond = (freeBytes) => {
    const clock = new ManualClock();
    const times = [];
    const measure = () => times.push(clock.nowMs()) && freeBytes;
    const pressure = new MemoryPressure(measure, clock, NO_LOG);
    for (let ms = 0; ms < 1_000; ms += MEMORY_CHECK_MS) {
      pressure.check();
      clock.advance(MEMORY_CHECK_MS);
    }
    return times.length;
  };
  t.strictSame([2 ** 31, MEMORY_LOW_BYTES].map(countPerSecond), [1, 1_000 / MEMORY_CHECK_MS]);
});
