/** Garbage collection in worker threads after the main thread has tuned V8's flags. */

import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { cachedDataVersionTag, setFlagsFromString } from 'node:v8';
import { Worker, type WorkerOptions } from 'node:worker_threads';
import t from 'tap';
import { Ballast, tuneV8, YOUNG_BYTES_MAX } from '../../../src/server/threads/v8-tuning.ts';

const MIB = 1024 * 1024;

/** Makes objects that live for a while, as entries do: some 300 MB. */
async function work(): Promise<void> {
  const kept: number[][] = [];
  for (let count = 0; count < 300_000; count += 1) {
    kept[count % 20_000] = new Array(128).fill(count);
    if (count % 200 === 0) await nextTurn();
  }
}

/** Runs code in a worker and returns its result. @param body a function body */
async function inWorker(body: string, options: WorkerOptions): Promise<number> {
  const code = `require('node:worker_threads').parentPort.postMessage((() => { ${body} })());`;
  const [result] = await once(new Worker(code, { ...options, eval: true }), 'message');
  return result;
}

const timers = [];
tuneV8(Ballast.Node, { after: (_delayMs, run) => timers.push(run) });
t.before(work);

t.test('the compiler flags change only some time after the first load', async (t) => {
  const flagsTag = cachedDataVersionTag();
  t.equal(timers.length, 1);
  timers[0]();
  t.not(cachedDataVersionTag(), flagsTag);
});

/**
 * Returns the largest size of the young generation after a collection. One sample is unreliable,
 * because a full collection may run at any time and release the empty semi-space.
 */
const GROWING = `
  const profiler = new (require('node:v8').GCProfiler)();
  profiler.start();
  const kept = [];
  for (let count = 0; count < 300000; count += 1) kept[count % 20000] = new Array(128).fill(count);
  const spaces = profiler.stop().statistics.flatMap(({ afterGC }) => afterGC.heapSpaceStatistics);
  const young = spaces.filter(({ spaceName }) => spaceName === 'new_space');
  return Math.max(...young.map(({ spaceSize }) => spaceSize));`;

t.test('the young generation of a worker still grows to its maximum', async (t) => {
  const resourceLimits = { maxYoungGenerationSizeMb: (1.5 * YOUNG_BYTES_MAX) / MIB };
  const sizeBytes = await inWorker(GROWING, { resourceLimits });
  t.ok(sizeBytes >= YOUNG_BYTES_MAX, 'the young generation grows to its limit', { sizeBytes });
});

/** Allocates 48 MiB of buffers, and returns the number of young-generation collections. */
const LISTING = `
  globalThis.ballast = new ArrayBuffer(${Ballast.Frontend});
  gc();
  gc();
  const profiler = new (require('node:v8').GCProfiler)();
  profiler.start();
  for (let count = 0; count < 48; count += 1) Buffer.allocUnsafeSlow(${MIB});
  return profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge').length;`;

t.test('allocating buffers triggers scavenges', async (t) => {
  setFlagsFromString('--expose-gc');
  const count = await inWorker(LISTING, {});
  t.ok(count >= 2, 'buffers trigger young-generation collections', { count });
});

/** Retains 3,000 batches of objects, and counts those whose last object was pretenured. */
const KEEPING = `
  const underWay = [];
  const take = () => { for (let id = 0; id < 1000; id += 1) underWay.push({ id }); };
  let oldCount = 0;
  for (let batch = 0; batch < 3000; batch += 1) {
    take();
    if (!%InYoungGeneration(underWay.at(-1))) oldCount += 1;
  }
  return oldCount;`;

t.test('a worker does not pretenure objects, even if many of them survive', async (t) => {
  setFlagsFromString('--allow-natives-syntax');
  const resourceLimits = { maxYoungGenerationSizeMb: 3 };
  const oldCount = await inWorker(KEEPING, { resourceLimits });
  t.ok(oldCount < 300, 'only objects promoted by a collection are old', { oldCount });
});
