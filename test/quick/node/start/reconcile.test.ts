/** A start after a crash that left the store ahead of the WAL. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { readState } from '../../../../src/diagnose/read-state.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { reconcile } from '../../../../src/node/start/reconcile.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import {
  createDisk,
  entries,
  hardState,
  INITIAL,
  openLog,
  reopen,
} from '../../../support/node/wal/log-fixture.ts';

for (const [name, index, term, expected] of [
  ['holds the applied entry is kept', 5, 1, { start: 0, count: 8 }],
  ['ends before the applied entry restarts there', 9, 2, { start: 9, count: 0 }],
  ["holds a deposed leader's entry in its place restarts there", 5, 2, { start: 5, count: 0 }],
]) {
  t.test(`a WAL that ${name}`, async (t) => {
    const disk = createDisk();
    const written = openLog(disk);
    written.wal.append(hardState(2, 2), entries(1, 8), true);
    const log = reopen(disk, written);
    const store = { applied: () => ({ ...INITIAL, index, term }) };
    const shapeOf = ({ snapshot, entries }) => ({ start: snapshot.index, count: entries.length });
    t.strictSame(shapeOf(reconcile(log.wal, log.recovered, store, {})), expected);
    t.strictSame(shapeOf(reopen(disk, log).recovered), expected, 'also on disk');
  });
}

t.test("diagnose does not apply a deposed leader's entries to a later snapshot", async (t) => {
  const cluster = await GrowingCluster.start(t);
  for (const value of ['1', '2', '3']) await cluster.client().put('k', value);
  await cluster.stopNode(0);
  const path = cluster.directoryOf(0);
  await rm(join(path, 'store'), { recursive: true });
  const store = await openStore(createLmdbLocation(path));
  store.setApplied({ ...INITIAL, index: 1, term: 9 });
  await store.close();
  const { clusterId } = cluster.optionsOf(0).cluster;
  const state = await readState(path, { clusterId, nodeId: 0 }, false);
  t.match(state, { lastIndex: 1, lastTerm: 9, revision: 1 });
});
