import t from 'tap';
import {
  IDLE_CHECK_MS,
  RELEASE_BYTES_MIN,
  releaseWhenIdle,
} from '../../../src/server/threads/release-when-idle.ts';

t.test('a thread releases once after each load, and never during one', async (t) => {
  const state = { activeMs: 0, bytes: 0, isReleased: false };
  let timer = [];
  releaseWhenIdle(
    { every: (...given) => (timer = given) },
    {
      activeMs: () => state.activeMs,
      bufferBytes: () => state.bytes,
      release: () => Object.assign(state, { isReleased: true }),
    },
  );
  const releasesAfter = (activeFraction, bytes) => {
    Object.assign(state, { bytes, isReleased: false });
    state.activeMs += activeFraction * IDLE_CHECK_MS;
    const [tickMs, tick] = timer;
    for (let ms = 0; ms < IDLE_CHECK_MS; ms += tickMs) tick();
    return state.isReleased;
  };
  for (const load of ['first', 'second']) {
    t.notOk(releasesAfter(0.5, 9 * RELEASE_BYTES_MIN), `during the ${load} load`);
    t.ok(releasesAfter(0.05, 9 * RELEASE_BYTES_MIN), `after the ${load} load`);
    t.notOk(releasesAfter(0, 9 * RELEASE_BYTES_MIN), 'buffers that are in use cause no repeat');
    t.notOk(releasesAfter(0, 0));
    t.notOk(releasesAfter(0, RELEASE_BYTES_MIN - 1), 'a little garbage is left to V8');
  }
  t.ok(releasesAfter(0.05, RELEASE_BYTES_MIN), 'after a short load of large values');
  t.notOk(releasesAfter(0.5, 0));
  t.ok(releasesAfter(0, 0), 'after a load whose buffers V8 does not count');
});

t.test('a suspension, in which one tick passes, is no idling', async (t) => {
  const thread = { activeMs: () => activeMs, bufferBytes: () => 0, release: () => releaseCount++ };
  let [activeMs, releaseCount, timer] = [0, 0, undefined];
  releaseWhenIdle({ every: (...given) => (timer = given) }, thread);
  const [tickMs, tick] = timer;
  for (let count = 0; count < 100; count += 1) {
    if (count % 2 === 0) activeMs += tickMs;
    tick();
  }
  t.equal(releaseCount, 0);
});
