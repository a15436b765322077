/** Near the memory limit, the threads of a growing process release their garbage. */

import { once } from 'node:events';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { Droppable } from '../../../../src/base/droppable-memory.ts';
import { checkMemory, countPassedBytes, PASSED_BYTES_STEP } from '../../../../src/base/garbage.ts';
import {
  createMemoryCheck,
  createYoungCheck,
  releaseNearLimit,
} from '../../../../src/server/threads/release-near-limit.ts';

const MIB = 1024 * 1024;

const HARD_MIB = 8_192;

/**
 * Returns the measurements, in MiB of free memory, that cause a release. They are 10 ms apart.
 * @param more.headroomMib the distance from the paced limit to the hard one
 */
function releasesAt(measurements: number[], more = {}): string {
  const { freedMib = 0, durationMs = 0, headroomMib = 1_024, neededMib = 0 } = more;
  const pacedMib = HARD_MIB - headroomMib;
  const releases: string[] = [];
  let [freeMib, nowMs] = [0, 0];
  const check = createMemoryCheck(
    { pacedBytes: pacedMib * MIB, hardBytes: HARD_MIB * MIB },
    { nowMs: () => nowMs },
    () => (pacedMib - freeMib) * MIB,
    (extent) => {
      releases.push(extent === 'all' ? `${freeMib}` : `${freeMib} ${extent}`);
      freeMib += freedMib;
      nowMs += durationMs;
    },
  );
  for (freeMib of measurements) {
    nowMs += 10;
    check(neededMib * MIB);
  }
  return releases.join(', ');
}

t.test('a process releases nothing far from its limit, however it grows', async (t) => {
  t.equal(releasesAt([4_000, 1_000, 128]), '');
});

t.test('a process that stays near its limit releases only once', async (t) => {
  t.equal(releasesAt([100, 100, 99, 100, 76]), '100');
});

t.test('a release follows each quarter of the free memory, or 8 MiB', async (t) => {
  t.equal(releasesAt([120, 90, 89, 67, 66, 20, 12, 11, 3, 2]), '120, 89, 66, 20, 11, 2');
  t.equal(releasesAt([-10, -18, -19]), '-10, -19');
  t.equal(releasesAt([127, 127, 127], { freedMib: 100 }), '127, 127, 127');
});

t.test('memory that is about to be allocated counts as used', async (t) => {
  t.equal(releasesAt([220, 200, 190], { neededMib: 90 }), '200');
  t.equal(releasesAt([150], { neededMib: 90, headroomMib: 0 }), '150 pages');
});

t.test('releases take a fifth of the time, unless the kernel is about to kill', async (t) => {
  const regrowing = (freeMib: number, headroomMib: number): string =>
    releasesAt(Array(8).fill(freeMib), { freedMib: 100, durationMs: 10, headroomMib });
  t.equal(regrowing(-50, 1_024), '-50, -50');
  t.equal(regrowing(96, 0), '96, 96, 96, 96');
  t.equal(regrowing(64, 0), Array(8).fill('64 pages').join(', '));
});

const LIMITS = { pacedBytes: 0, hardBytes: 2 ** 40 };
const MODULE = import.meta.resolve('../../../../src/server/threads/release-near-limit.ts');

/** Drops a buffer, and reports once V8 has freed it. It allocates nothing meanwhile. */
const IDLE_THREAD = `
  import { parentPort } from 'node:worker_threads';
  import { releaseNearLimit } from '${MODULE}';
  releaseNearLimit(${JSON.stringify(LIMITS)}, { nowMs: () => 0 });
  const registry = new FinalizationRegistry((text) => parentPort.postMessage(text));
  registry.register(new ArrayBuffer(1_024), 'freed');
  parentPort.on('message', () => registry);
  parentPort.postMessage('ready');`;

t.test('the bytes that pass one thread free the dead buffers of an idle one', async (t) => {
  // Without the memory reducer, an idle thread never collects by itself.
  setFlagsFromString('--no-memory-reducer');
  const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(IDLE_THREAD)}`));
  t.teardown(() => worker.terminate());
  await once(worker, 'message');
  releaseNearLimit(LIMITS, { nowMs: () => 0 });
  countPassedBytes(PASSED_BYTES_STEP);
  t.strictSame(await once(worker, 'message'), ['freed']);
});

t.test('only near the hard limit are pools dropped, after the current work', async (t) => {
  for (const hardBytes of [LIMITS.hardBytes, 0]) {
    const spare = new Droppable(() => []);
    const pool = spare.value;
    releaseNearLimit({ pacedBytes: 0, hardBytes }, createSystemClock());
    checkMemory();
    t.equal(spare.value, pool);
    await nextIteration();
    t.equal(spare.value === pool, hardBytes > 0);
  }
});

t.test(
  'passed bytes cause a young collection only near the limit, or if buffers grow',
  async (t) => {
    const dueAt = (freeMib, buffersMib) => {
      let bufferMib = 0;
      const isDue = createYoungCheck(
        () => freeMib * MIB,
        () => bufferMib * MIB,
      );
      return buffersMib.filter((each) => {
        bufferMib = each;
        return isDue();
      });
    };
    t.strictSame(dueAt(4_096, [300, 310, 305, 315]), []);
    t.strictSame(dueAt(4_096, [300, 308, 316, 304, 312, 320, 328]), [316, 320]);
    t.strictSame(dueAt(511, [300, 300, 290]), [300, 300, 290]);
  },
);
