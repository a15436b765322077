/** Background work pauses while requests are served, and runs at full speed otherwise. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { Throttle } from '../../../../src/node/maintenance/throttle.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

function createThrottle() {
  const clock = new ManualClock();
  const state = { servedCount: 5, stepCount: 0 };
  const throttle = new Throttle(clock, () => state.servedCount);
  const step = (): void => {
    state.stepCount += 1;
  };
  return { clock, state, after: (tookMs: number) => throttle.after(3 * tookMs, step) };
}

t.test('on a busy member the next step waits for the given pause', async (t) => {
  const { clock, state, after } = createThrottle();
  for (const tookMs of [2, 4]) {
    const { stepCount } = state;
    state.servedCount += 1;
    after(tookMs);
    await nextTurn();
    clock.advance(3 * tookMs - 1);
    t.equal(state.stepCount, stepCount);
    clock.advance(1);
    t.equal(state.stepCount, stepCount + 1);
  }
});

t.test('on an idle member the next step runs in the next event-loop iteration', async (t) => {
  const { clock, state, after } = createThrottle();
  after(1);
  clock.advance(3);
  t.equal(state.stepCount, 1);
  clock.advance(6);
  after(1);
  await nextTurn();
  t.equal(state.stepCount, 1, 'a request was served recently');
  clock.advance(3);
  t.equal(state.stepCount, 2);
  after(1);
  await nextTurn();
  t.equal(state.stepCount, 3);
  state.servedCount += 1;
  after(1);
  await nextTurn();
  t.equal(state.stepCount, 3, 'the member is busy again');
});

t.test('a pause while the member is busy ends at the first gap between requests', async (t) => {
  const clock = new ManualClock();
  let [servedCount, stepCount] = [1, 0];
  const throttle = new Throttle(clock, () => servedCount);
  const pauseFor = async (busyMs) => {
    const [beganMs, before] = [clock.nowMs(), stepCount];
    servedCount += 1;
    throttle.whileBusy(50, () => (stepCount += 1));
    while (stepCount === before) {
      if (clock.nowMs() - beganMs < busyMs) servedCount += 1;
      clock.advance(1);
      await nextTurn();
    }
    return clock.nowMs() - beganMs;
  };
  t.equal(await pauseFor(0), 2);
  t.equal(await pauseFor(10), 12);
  t.equal(await pauseFor(1_000), 50);
});
