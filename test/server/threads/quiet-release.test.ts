/** When a server releases memory. */

import t from 'tap';
import { TURN_COUNT } from '../../../src/base/release-memory.ts';
import {
  CHECK_MS,
  followLoad,
  GROWTH_BYTES,
  QUIET_CHECKS,
  QUIET_CORES,
  TRIMMED_BYTES_MAX,
  TURN_MS,
  trimAbove,
} from '../../../src/server/threads/quiet-release.ts';
import { ManualClock } from '../../rpc/manual-clock.ts';

const [LIGHT, HEAVY] = [QUIET_CORES / 2, 20 * QUIET_CORES];

const RELEASE = [...new Array(TURN_COUNT).fill(['trim', 'turn']).flat(), 'trim'];

function follow() {
  const clock = new ManualClock();
  const state = { cpuMs: 0, sizeBytes: 4 * GROWTH_BYTES, turnCpuMs: 0 };
  const done = [];
  followLoad(clock, CHECK_MS, {
    cpuMs: () => state.cpuMs,
    sizeBytes: () => state.sizeBytes,
    nextTurn: () => {
      state.cpuMs += state.turnCpuMs;
      done.push('turn');
    },
    trim: () => done.push('trim'),
  });
  /** Runs for as long as some checks take, under a load. Returns the steps that were taken. */
  const run = (cores, checkCount) => {
    for (let elapsedMs = 0; elapsedMs < checkCount * CHECK_MS; elapsedMs += TURN_MS) {
      state.cpuMs += cores * TURN_MS;
      clock.advance(TURN_MS);
    }
    return done.splice(0);
  };
  return { state, run };
}

t.test('near its limit, a process is trimmed each time that it has grown', async (t) => {
  const clock = new ManualClock();
  const thresholdBytes = 2 * TRIMMED_BYTES_MAX;
  const state = { sizeBytes: thresholdBytes, trimCount: 0 };
  const trim = () => (state.trimCount += 1);
  trimAbove(clock, thresholdBytes, { sizeBytes: () => state.sizeBytes, trim });
  const counts = [0, 1, GROWTH_BYTES, 1].map((bytes) => {
    state.sizeBytes += bytes;
    clock.advance(1_000);
    return state.trimCount;
  });
  t.strictSame(counts, [0, 1, 1, 2]);
});

t.test('a process releases once after its load', async (t) => {
  const { state, run } = follow();
  state.sizeBytes = TRIMMED_BYTES_MAX + 1;
  state.turnCpuMs = TURN_MS;
  t.strictSame(run(HEAVY, 100), [], 'a flooded process is left alone');
  t.strictSame(run(LIGHT, QUIET_CHECKS - 1), []);
  t.strictSame(run(LIGHT, 100), RELEASE, 'the release does not count as load');
});

t.test('under a moderate load, every check trims the allocator', async (t) => {
  const { run } = follow();
  t.strictSame(run(HEAVY, 3), ['trim', 'trim', 'trim']);
});

t.test('a quiet process releases only when it has grown', async (t) => {
  const { state, run } = follow();
  for (let count = 0; count < 2; count += 1) {
    state.sizeBytes += GROWTH_BYTES - 1;
    t.strictSame(run(LIGHT, 100), []);
    state.sizeBytes += 1;
    t.strictSame(run(LIGHT, 100), RELEASE);
  }
});

t.test('a light load that keeps growing causes one release a minute', async (t) => {
  const { state, run } = follow();
  state.sizeBytes += GROWTH_BYTES;
  t.strictSame(run(LIGHT, QUIET_CHECKS + 1), RELEASE);
  state.sizeBytes += GROWTH_BYTES;
  t.strictSame(run(LIGHT, 2 * QUIET_CHECKS - 1), []);
  t.strictSame(run(LIGHT, 2), RELEASE);
});

t.test('if load returns during a release, another one follows that load', async (t) => {
  const { state, run } = follow();
  state.sizeBytes = TRIMMED_BYTES_MAX + 1;
  t.strictSame([...run(LIGHT, QUIET_CHECKS), ...run(HEAVY, 5)], RELEASE);
  t.strictSame(run(LIGHT, 100), RELEASE);
});
