/** Kept instances outlive collections, but only in a server's thread, and only one per class. */

import { setImmediate as nextIteration } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import t from 'tap';
import { dropMemory } from '../../../src/base/droppable-memory.ts';
import { collectGarbage } from '../../../src/base/garbage.ts';
import { keepShape, startKeepingShapes } from '../../../src/base/keep-shape.ts';

setFlagsFromString('--expose-gc');

async function areAlive(references: WeakRef<object>[]): Promise<boolean[]> {
  await nextIteration();
  collectGarbage();
  return references.map((each) => each.deref() !== undefined);
}

t.test('only the latest instance of each class is kept, until memory is dropped', async (t) => {
  const keepThree = () => [Map, Set, Map].map((Class) => new WeakRef(keepShape(new Class())));
  t.strictSame(await areAlive(keepThree()), [false, false, false]);
  startKeepingShapes();
  const references = keepThree();
  t.strictSame(await areAlive(references), [false, true, true]);
  dropMemory();
  t.strictSame(await areAlive(references), [false, false, false]);
});
