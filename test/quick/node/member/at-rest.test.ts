/** An idle member does almost no work. */

import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { DEADLINE_CHECK_MS, HEARTBEAT_MS, TICK_MS } from '../../../../include/node.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { createSystemDisk } from '../../../../src/node/disk/disk.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { until } from '../../../support/wait.ts';

t.test('ticks of an idle member schedule no work', async (t) => {
  const clock = createSystemClock();
  let turns = 0;
  let stoppedMs: number | undefined;
  const lone = await LoneMember.start(t, {
    clock: {
      ...clock,
      nowMs: () => stoppedMs ?? clock.nowMs(),
      soon: (run) => {
        turns += 1;
        return clock.soon(run);
      },
    },
  });
  // Stop the clock, so that no timed work becomes due.
  stoppedMs = clock.nowMs();
  lone.member.tick();
  await setImmediate();
  turns = 0;
  for (let tick = 0; tick < 200; tick += 1) {
    lone.member.tick();
    await setImmediate();
  }
  // A flush that was in progress may complete meanwhile.
  t.ok(turns < 5, `${turns} iterations were scheduled`);
  stoppedMs = undefined;
});

t.test('an idle member sleeps through ticks at which nothing is due', async (t) => {
  const clock = createSystemClock();
  const delays: number[] = [];
  let stoppedMs: number | undefined;
  await LoneMember.start(t, {
    clock: {
      ...clock,
      nowMs: () => stoppedMs ?? clock.nowMs(),
      every: (periodMs, run) => {
        if (periodMs <= TICK_MS) t.fail(`a timer fires every ${periodMs} ms`);
        return clock.every(periodMs, run);
      },
      after: (delayMs, run) => {
        delays.push(delayMs);
        return clock.after(delayMs, run);
      },
    },
  });
  // With the clock stopped, the sleep time depends only on ticks, however late timers fire.
  stoppedMs = clock.nowMs();
  const enough = delays.length + 10;
  await until(() => delays.length >= enough);
  const longest = delays.slice(-5).filter((delayMs) => delayMs > HEARTBEAT_MS / 2);
  t.equal(longest.length, 5);
  stoppedMs = undefined;
});

t.test('the quota check does not measure an idle store', async (t) => {
  const clock = createSystemClock();
  let skippedMs = 0;
  const skipping = { ...clock, nowMs: () => clock.nowMs() + skippedMs };
  // The free-space check reads the size on a schedule of its own. This tests the quota check.
  const { measureSpace: _, ...disk } = createSystemDisk();
  const { member } = await LoneMember.start(t, { clock: skipping }, { disk });
  const { store } = member;
  const { size } = store;
  let measured = 0;
  Object.assign(store, {
    size: () => {
      measured += 1;
      return size();
    },
  });
  const pass = async (): Promise<void> => {
    skippedMs += DEADLINE_CHECK_MS;
    member.tick();
    await setImmediate();
  };
  while (store.durableApplied() < store.applied().index || store.unflushedBytes() > 0) await pass();
  await pass();
  measured = 0;
  for (let turn = 0; turn < 200; turn += 1) await pass();
  t.equal(measured, 0);
});
