/** Walks reuse lmdb-js's cursor, which it does not document, and still read only their own view. */

import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type ByteMapSnapshot, type ScanBounds, Table } from '../../../../include/kvstore.ts';
import { createLmdbBase, type LmdbFileBase } from '../../../../src/kvstore/lmdb/base.ts';
import { NO_RETRY } from '../../../../src/kvstore/lmdb/preallocate.ts';
import { openLmdbTrees, type Tree } from '../../../../src/kvstore/lmdb/trees.ts';
import { Overlay } from '../../../../src/kvstore/map/overlay.ts';
import { mergePairs } from '../../../../src/kvstore/map/pair-cursor.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const BOUNDS: ScanBounds = { from: Buffer.from('b'), to: Buffer.from('y'), reverse: false };

/** Opens a base whose view has the keys a, c, e and z. */
async function openBase(t: Test) {
  const path = join(temporaryDirectory(t), 'store.lmdb');
  const file = openLmdbTrees(path);
  const base = createLmdbBase(path, file, NO_RETRY);
  t.teardown(() => base.close());
  await commit(base, 'acez');
  base.refresh();
  return { file, base };
}

/** Commits one key per letter. */
function commit(base: LmdbFileBase, letters: string): Promise<void> {
  const overlay = new Overlay();
  for (const letter of letters) overlay.write(Table.Keys, Buffer.from(letter), Buffer.from('v'));
  return base.write(overlay.share());
}

function lettersOf(base: LmdbFileBase, bounds: ScanBounds = BOUNDS): string {
  const keys: Buffer[] = [];
  mergePairs([base.cursor(Table.Keys, bounds)], bounds.reverse, (key) => keys.push(key) > 0);
  return keys.join('');
}

function scan(snapshot: ByteMapSnapshot): string {
  const keys: Buffer[] = [];
  snapshot.scan(Table.Keys, BOUNDS, (key) => keys.push(key) > 0);
  return keys.join('');
}

/** Counts the walks that take a tree's idle cursor. */
function countReuses(tree: Tree): { count: number } {
  const native = Reflect.get(tree, 'db');
  const reuses = { count: 0 };
  let idle: unknown = native.availableCursor;
  Object.defineProperty(native, 'availableCursor', {
    get: () => idle,
    set: (cursor) => {
      if (cursor === null) reuses.count += 1;
      idle = cursor;
    },
  });
  return reuses;
}

t.test('no walk reads a commit before the refresh', async (t) => {
  const { file, base } = await openBase(t);
  const read = () => ({
    count: base.countSome(Table.Keys, BOUNDS, 1_000).count,
    forward: lettersOf(base),
    lent: lettersOf(base, { ...BOUNDS, lends: true }),
    reverse: lettersOf(base, { ...BOUNDS, reverse: true }),
    d: base.get(Table.Keys, Buffer.from('d'))?.toString(),
  });
  const before = { count: 2, forward: 'ce', lent: 'ce', reverse: 'ec', d: undefined };
  t.strictSame(read(), before);
  await commit(base, 'bdx');
  // lmdb-js does this by itself a millisecond after a read.
  file.root.resetReadTxn();
  t.equal(file.trees[Table.Keys]!.getKeysCount({}), 7, 'the shared transaction has moved on');
  t.strictSame(read(), before);
  base.refresh();
  t.strictSame(read(), { count: 5, forward: 'bcdex', lent: 'bcdex', reverse: 'xedcb', d: 'v' });
  t.equal(base.corruption(), undefined);
});

t.test('the walks of a snapshot read no later commit', async (t) => {
  const { base } = await openBase(t);
  const snapshot = base.snapshot();
  t.equal(scan(snapshot), 'ce');
  await commit(base, 'bdx');
  base.refresh();
  t.equal(lettersOf(base), 'bcdex');
  t.equal(scan(snapshot), 'ce');
  t.equal(snapshot.get(Table.Keys, Buffer.from('d')), undefined);
  snapshot.close();
  t.equal(lettersOf(base), 'bcdex');
  t.equal(base.corruption(), undefined);
});

t.test('misses, scans and counts reuse their native cursors', async (t) => {
  const { file, base } = await openBase(t);
  const read = (): void => {
    for (const key of 'bdf') base.get(Table.Keys, Buffer.from(key));
    lettersOf(base);
    base.countSome(Table.Keys, BOUNDS, 1_000);
  };
  read();
  const spies = [file.trees[Table.Keys]!, file.probing[Table.Keys]!].map((tree) => ({
    walks: t.capture(tree, 'getRange', tree.getRange),
    reuses: countReuses(tree),
  }));
  read();
  for (const { walks, reuses } of spies) {
    t.ok(reuses.count > 0);
    t.equal(reuses.count, walks().length);
  }
});
