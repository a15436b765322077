/** Garbage collection in worker threads after the main thread has tuned V8's flags. */

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cachedDataVersionTag, setFlagsFromString } from 'node:v8';
import { Worker, type WorkerOptions } from 'node:worker_threads';
import t from 'tap';
import { WORKER_LIMITS, YOUNG_BYTES_MAX } from '../../../../include/memory.ts';
import { Ballast, runtimeFlags, tuneV8 } from '../../../../src/server/threads/v8-tuning.ts';

const MIB = 1024 * 1024;

/** Runs code in a worker and returns its result. @param body a function body */
async function inWorker(body: string, options: WorkerOptions): Promise<number> {
  const code = `require('node:worker_threads').parentPort.postMessage((() => { ${body} })());`;
  const [result] = await once(new Worker(code, { ...options, eval: true }), 'message');
  return result;
}

const timers = [];
const flagsTag = cachedDataVersionTag();
tuneV8(Ballast.Node, undefined, { after: (_delayMs, run) => timers.push(run), every: () => {} });

t.test('the flags change only some time after the start', async (t) => {
  t.equal(cachedDataVersionTag(), flagsTag);
  t.equal(timers.length, 1);
  timers[0]();
  t.not(cachedDataVersionTag(), flagsTag);
});

t.test('this version of V8 knows every flag that it gets', async (t) => {
  const known = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  const names = runtimeFlags().map((flag) => /^--(?:no-)?([^=]+)/.exec(flag)[1]);
  t.ok(names.length > 0);
  t.strictSame(
    names.filter((name) => !known.includes(`\n  --${name} (`)),
    [],
  );
  for (const untested of [27, 28]) t.strictSame(runtimeFlags(untested), []);
});

/** Fills a pool twice, and prints whether the next check of the idle thread has freed it. */
const IDLING = `
  import { setImmediate } from 'node:timers/promises';
  import { Droppable } from '${import.meta.resolve('../../../../src/base/droppable-memory.ts')}';
  import { tuneV8 } from '${import.meta.resolve('../../../../src/server/threads/v8-tuning.ts')}';
  let check;
  tuneV8(0, undefined, { after: (_delayMs, run) => run(), every: (_ms, run) => (check = run) });
  performance.eventLoopUtilization = () => ({ active: 0 });
  const spare = new Droppable(() => new ArrayBuffer(${64 * MIB}));
  for (let load = 0; load < 2; load += 1) {
    const pool = new WeakRef(spare.value);
    await setImmediate();
    check();
    console.log(pool.deref() === undefined);
    // This collection waits until the previous one has freed its buffers.
    (await import('node:vm')).runInNewContext('gc()');
    check();
  }`;

t.test('an idle thread frees its droppable memory after every load', async (t) => {
  const args = ['--input-type=module', '-e', IDLING];
  t.equal(execFileSync(process.execPath, args, { encoding: 'utf8' }), 'true\ntrue\n');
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

t.test('the young generation of a worker grows to its maximum and no further', async (t) => {
  t.equal(await inWorker(GROWING, { resourceLimits: WORKER_LIMITS }), YOUNG_BYTES_MAX.worker);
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
