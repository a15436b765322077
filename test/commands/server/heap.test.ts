/** The young generation of a thread that serves grows with its work, up to a bound, each time. */

import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import {
  Ballast,
  tuneHeap,
  YOUNG_BYTES_MAX,
  youngBytes,
} from '../../../src/commands/server/heap.ts';

setFlagsFromString('--expose-gc');
const collect: (how: object) => void = runInNewContext('gc');

/** While the heap is marked it overflows, and this collection is a full one: so only behind it. */
function collectedBytes(): number {
  collect({ type: 'minor', execution: 'sync' });
  return youngBytes();
}

/** Makes objects that live for a while, as entries do: some 300 MB. */
async function work(): Promise<void> {
  const kept: number[][] = [];
  for (let count = 0; count < 300_000; count += 1) {
    kept[count % 20_000] = new Array(128).fill(count);
    if (count % 200 === 0) await nextTurn();
  }
}

tuneHeap(Ballast.Node);
t.before(work);

t.test('a young generation that has shrunk at rest grows again, as far as before', async (t) => {
  for (const time of ['first', 'second']) {
    // What V8 does by itself after some seconds without work.
    collect({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    t.ok(collectedBytes() < YOUNG_BYTES_MAX / 2, `it has shrunk a ${time} time`);
    await work();
    t.equal(collectedBytes(), YOUNG_BYTES_MAX);
  }
});

/** Keeps 3,000 batches of objects, and tells of how many the last was old at once. */
const KEEPING = `
  const underWay = [];
  const take = () => { for (let id = 0; id < 1000; id += 1) underWay.push({ id }); };
  let oldCount = 0;
  for (let batch = 0; batch < 3000; batch += 1) {
    take();
    if (!%InYoungGeneration(underWay.at(-1))) oldCount += 1;
  }
  require('node:worker_threads').parentPort.postMessage(oldCount);`;

t.test('a worker makes objects young, though many of their kind have lived long', async (t) => {
  setFlagsFromString('--allow-natives-syntax');
  const resourceLimits = { maxYoungGenerationSizeMb: 3 };
  const [oldCount] = await once(new Worker(KEEPING, { eval: true, resourceLimits }), 'message');
  t.ok(oldCount < 300, 'but for those that a collection has just moved', { oldCount });
});
