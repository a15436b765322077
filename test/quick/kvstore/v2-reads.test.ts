/** A v2 listing that takes several steps shows one state of the tree. */

import t from 'tap';
import type { Store, V2WriteRequest } from '../../../include/kvstore.ts';
import { FrameType, PROTOCOL_VERSION } from '../../../include/rpc.ts';
import { openStore } from '../../../src/kvstore/store.ts';
import { prepareCommand } from '../../../src/node/state-machine/apply-command.ts';
import { createMemoryLocation } from '../../../src/sim/disk/memory-base.ts';
import {
  entry,
  finishRead,
  installSnapshotOf,
  isLongRead,
  STEPPED_LIMITS,
} from '../../support/kvstore/entries.ts';
import { treeDelete, treeGet, treePut } from '../../support/kvstore/v2/tree-requests.ts';

const write = (store: Store, request: V2WriteRequest) =>
  entry(store, () => store.v2.write(request));

async function openTree(count: number): Promise<Store> {
  const store = await openStore(createMemoryLocation(), STEPPED_LIMITS);
  entry(store, () => store.raiseClusterVersion(PROTOCOL_VERSION));
  for (let slot = 0; slot < count; slot += 1)
    write(store, treePut(`/d/${['a', '_b', 'c/d'][slot % 3]}/${slot}`, 'v'));
  return store;
}

t.test('a write waits, in steps, for the one listing in progress', async (t) => {
  const store = await openTree(90);
  const before = finishRead(store.v2.beginRead(treeGet(), 0));
  const [first, second] = [store.v2.beginRead(treeGet(), 0), store.v2.beginRead(treeGet(), 0)];
  const body = treePut('/d/c/d/new', 'v');
  let steps = 0;
  while (!prepareCommand(store, { type: FrameType.V2Write, body })) steps += 1;
  t.ok(steps >= 5 && steps <= 12, `${steps} steps`);
  write(store, body);
  t.strictSame(finishRead(first), before);
  t.strictSame(finishRead(second), finishRead(store.v2.beginRead(treeGet(), 0)));
});

t.test('a listing waits for a removal, and starts again after a snapshot', async (t) => {
  const store = await openTree(90);
  const begin = () => [store.v2.beginRead(treeGet(), 0), store.v2.beginRead(treeGet(), 0)] as const;
  const [, waiting] = begin();
  write(store, treeDelete('/d/a', { isRecursive: true }));
  t.ok(store.v2.isRemoving() && isLongRead(waiting) && waiting.step() === undefined);
  while (store.deletions.step());
  t.strictSame(finishRead(waiting), finishRead(store.v2.beginRead(treeGet(), 0)));

  const [begun] = begin();
  await installSnapshotOf(await openTree(120), store);
  t.strictSame(finishRead(begun), finishRead(store.v2.beginRead(treeGet(), 0)));
});
