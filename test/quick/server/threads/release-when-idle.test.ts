import t from 'tap';
import {
  IDLE_CHECK_MS,
  RELEASE_BYTES_MIN,
  releaseWhenIdle,
} from '../../../../src/server/threads/release-when-idle.ts';

t.test('a thread releases once after each load, and never during one', async (t) => {
  const state = { activeMs: 0, bytes: 0, isReleased: false };
  let check = () => {};
  releaseWhenIdle(
    { every: (_periodMs, run) => (check = run) },
    {
      activeMs: () => state.activeMs,
      bufferBytes: () => state.bytes,
      release: () => Object.assign(state, { isReleased: true }),
    },
  );
  const releasesAfter = (activeFraction, bytes) => {
    Object.assign(state, { bytes, isReleased: false });
    state.activeMs += activeFraction * IDLE_CHECK_MS;
    check();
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
