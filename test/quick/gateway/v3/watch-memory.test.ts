/** Garbage is collected before a watch is cancelled for lack of memory. */

import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import t from 'tap';
import type { WatchEvent } from '../../../../include/kvstore.ts';
import { onMemoryCheck } from '../../../../src/base/garbage.ts';
import { hardMemoryBudget } from '../../../../src/base/memory.ts';
import { LargeRevision } from '../../../../src/gateway/v3/watch-memory.ts';

const MIB = 1024 * 1024;

t.test('a revision that does not fit causes a collection first', async (t) => {
  setFlagsFromString('--expose-gc');
  const revision = new LargeRevision(hardMemoryBudget({ memoryBytes: 64 * MIB }), false);
  const event = { kv: { key: Buffer.from('a'), value: Buffer.alloc(20 * MIB) } } as WatchEvent;
  const garbage = new WeakRef({});
  await setImmediate(); // a new WeakRef keeps its target until the task ends
  t.equal(revision.add([event], false), false);
  t.equal(garbage.deref(), undefined);
});

t.test('each fragment announces the memory that encoding the revision will take', async (t) => {
  const announced: number[] = [];
  onMemoryCheck((_, neededBytes) => announced.push(Math.round(neededBytes / MIB)));
  const event = { kv: { key: Buffer.from('a'), value: Buffer.alloc(6 * MIB) } } as WatchEvent;
  for (const isJson of [false, true]) {
    const revision = new LargeRevision(hardMemoryBudget({}), isJson);
    revision.add([event], false);
    revision.add([event], false);
  }
  t.strictSame(announced, [6, 12, 24, 48]);
});
