import t from 'tap';
import { MEMORY_LOW_BYTES } from '../../../../include/memory.ts';
import {
  IDLE_CHECK_MS,
  RELEASE_BYTES_MIN,
  releaseWhenIdle,
} from '../../../../src/server/threads/release-when-idle.ts';

function start() {
  const state = {
    activeMs: 0,
    bytes: 0,
    count: 0,
    processBytes: 0,
    dropCount: 0,
    isReleased: false,
  };
  let check = () => {};
  releaseWhenIdle({ every: (_periodMs, run) => (check = run) }, MEMORY_LOW_BYTES, {
    activeMs: () => state.activeMs,
    bufferBytes: () => state.bytes,
    servedCount: () => state.count,
    processBytes: () => state.processBytes,
    dropMemory: () => (state.dropCount += 1),
    collectGarbage: () => Object.assign(state, { isReleased: true }),
  });
  const releasesAfter = (activeFraction, bytes, requestCount = 5) => {
    state.count += requestCount;
    Object.assign(state, { bytes, isReleased: false });
    state.activeMs += activeFraction * IDLE_CHECK_MS;
    check();
    return state.isReleased;
  };
  return { state, releasesAfter };
}

t.test('a thread releases once after each load, and never during one', async (t) => {
  const { releasesAfter } = start();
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

t.test('a light load is paused for a collection only if memory is short', async (t) => {
  const { state, releasesAfter } = start();
  releasesAfter(0.5, 0);
  for (const factor of [1, 2]) t.notOk(releasesAfter(0.05, factor * RELEASE_BYTES_MIN, 200));
  t.equal(state.dropCount, 1, 'the pools of the heavy load are dropped once');
  t.ok(releasesAfter(0, 0), 'the collection follows when the clients have gone');
  state.processBytes = 1;
  t.ok(releasesAfter(0.05, RELEASE_BYTES_MIN, 200));
});
