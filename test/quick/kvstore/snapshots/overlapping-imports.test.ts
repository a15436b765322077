/** A snapshot that arrives while the previous one is discarded, or while the store closes. */

import t from 'tap';
import type { StoreLocation } from '../../../../include/kvstore.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';

t.test('the next import is created only after the previous one is discarded', async (t) => {
  const home = createMemoryLocation();
  const steps: string[] = [];
  const slow: StoreLocation = {
    ...home,
    createIncoming: () => {
      steps.push('create');
      return home.createIncoming();
    },
    discardIncoming: async () => {
      await new Promise(setImmediate);
      steps.push('discard');
      await home.discardIncoming();
    },
  };
  const store = await openStore(slow);
  t.teardown(() => store.close());
  const first = await store.importSnapshot();
  await Promise.all([first.abort(), store.importSnapshot()]);
  t.strictSame(steps, ['create', 'discard', 'create']);
});

t.test('closing the store closes an import that is still being created', async (t) => {
  const home = createMemoryLocation();
  let closes = () => [];
  const store = await openStore({
    ...home,
    createIncoming: async () => {
      await new Promise(setImmediate);
      const fill = await home.createIncoming();
      closes = t.capture(fill, 'close', fill.close);
      return fill;
    },
  });
  await Promise.all([store.importSnapshot(), store.close()]);
  t.equal(closes().length, 1);
});
