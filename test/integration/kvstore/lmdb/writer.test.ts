/** The writer thread commits an overlay atomically, whatever the order of its records. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import t, { type Test } from 'tap';
import { StoreError, Table } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { createLmdbBase } from '../../../../src/kvstore/lmdb/base.ts';
import { NO_RETRY } from '../../../../src/kvstore/lmdb/preallocate.ts';
import { openLmdbTrees } from '../../../../src/kvstore/lmdb/trees.ts';
import { LmdbWriter } from '../../../../src/kvstore/lmdb/writer.ts';
import { WHOLE_KEY_BYTES_MAX } from '../../../../src/kvstore/map/long-keys.ts';
import { Overlay } from '../../../../src/kvstore/map/overlay.ts';
import { ALL_PAIRS } from '../../../../src/kvstore/map/pair-cursor.ts';
import { encodeRevisionKey } from '../../../../src/kvstore/records/key.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

type Written = readonly (readonly [table: Table, key: Buffer, value: Buffer | undefined])[];

function recordsOf(written: Written) {
  const overlay = new Overlay();
  for (const [table, key, value] of written) overlay.write(table, key, value);
  return overlay.share();
}

t.test('revisions are stored correctly in whatever order they are written', async (t) => {
  const path = join(temporaryDirectory(t), 'file');
  const base = createLmdbBase(path, openLmdbTrees(path), NO_RETRY);
  t.teardown(() => base.close());
  const random = createRandom(7);
  const twin = new Map<string, string>();
  for (let flush = 0; flush < 10; flush += 1) {
    const written: [Table, Buffer, Buffer | undefined][] = [];
    for (let count = 0; count < 200; count += 1) {
      // Mostly ascending, like revisions, with an occasional earlier key or deletion.
      const isBack = random.below(5) === 0;
      const main = isBack ? random.below(flush * 200 + count + 1) : flush * 200 + count;
      const key = encodeRevisionKey(main, random.below(2));
      const value = isBack && random.below(2) === 0 ? undefined : Buffer.from(`${flush} ${count}`);
      written.push([Table.Revisions, key, value]);
      if (value === undefined) twin.delete(key.toString('hex'));
      else twin.set(key.toString('hex'), `${value}`);
    }
    await base.write(recordsOf(written));
  }
  base.refresh();
  const found = new Map<string, string>();
  const all = { from: Buffer.alloc(0), to: undefined, reverse: false };
  const cursor = base.cursor(Table.Revisions, all);
  for (; cursor.key !== undefined; cursor.advance()) {
    found.set(cursor.key.toString('hex'), `${cursor.value}`);
  }
  cursor.close();
  t.strictSame([...found], [...twin].sort());
});

t.test('a failed write stores nothing, and the next write succeeds', async (t) => {
  const path = join(temporaryDirectory(t), 'file');
  const { root, trees } = openLmdbTrees(path);
  const writer = new LmdbWriter(path);
  t.teardown(async () => {
    await writer.close();
    await root.close();
  });
  const value = Buffer.from('value');
  const bad = recordsOf([
    [Table.Keys, Buffer.from('good'), value],
    [Table.Keys, Buffer.alloc(WHOLE_KEY_BYTES_MAX + 100, 'k'), value],
  ]);
  await t.rejects(writer.write(bad), { message: /./ });
  await writer.write(recordsOf([[Table.Leases, Buffer.from('later'), value]]));
  root.resetReadTxn();
  t.strictSame([...trees[Table.Keys]!.getKeys({})], []);
  t.equal([...trees[Table.Leases]!.getKeys({})].length, 1);
});

t.test('if the file cannot be opened, every write fails with the reason', async (t) => {
  const notDirectory = join(temporaryDirectory(t), 'file');
  await writeFile(notDirectory, 'x');
  const writer = new LmdbWriter(join(notDirectory, 'file'));
  const records = recordsOf([[Table.Keys, Buffer.from('a'), Buffer.from('b')]]);
  await t.rejects(writer.write(records), { message: /cannot open the store/ });
  await t.rejects(writer.write(records), { message: /cannot open the store/ });
  await writer.close();
});

t.test('a start that finds a corrupt file is not reported as a shortage', async (t) => {
  const path = join(temporaryDirectory(t), 'file');
  await writeFile(path, Buffer.alloc(16_384, 'x'));
  const error = await new LmdbWriter(path).started().catch((thrown) => thrown);
  t.ok(error instanceof StoreError);
  t.match(error, { message: /^cannot open the store/, code: undefined });
});

function createBase(t: Test) {
  const path = join(temporaryDirectory(t), 'file');
  const base = createLmdbBase(path, openLmdbTrees(path), NO_RETRY);
  t.teardown(() => base.close());
  return base;
}

t.test('large flushes match a model and reuse pages', async (t) => {
  const base = createBase(t);
  const random = createRandom(Number(process.env.SEED ?? 11));
  const twin = new Map<string, string>();
  let usedBytesMax = 0;
  for (let flush = 0; flush < Number(process.env.FLUSHES ?? 8); flush += 1) {
    const written: [Table, Buffer, Buffer | undefined][] = [];
    // Flushes of mostly deletions merge pages, and long values need overflow pages.
    const deletedPercent = flush % 4 === 2 ? 95 : 20;
    for (let count = 0; count < 15_000; count += 1) {
      const key = `${random.below(12_000)}`.padStart(30, '0');
      const value = `${flush} ${count}`.padEnd(random.below(100) === 0 ? 9_000 : random.below(200));
      const isDeletion = random.below(100) < deletedPercent;
      written.push([Table.Keys, Buffer.from(key), isDeletion ? undefined : Buffer.from(value)]);
      if (isDeletion) twin.delete(key);
      else twin.set(key, value);
    }
    await base.write(recordsOf(written));
    base.refresh();
    const found: [string, string][] = [];
    const cursor = base.cursor(Table.Keys, ALL_PAIRS);
    for (; cursor.key; cursor.advance()) found.push([`${cursor.key}`, `${cursor.value}`]);
    cursor.close();
    t.ok(isDeepStrictEqual(new Map(found), twin), `flush ${flush}`);
    usedBytesMax = Math.max(usedBytesMax, base.size().dbSizeInUseBytes);
  }
  const grownBytes = base.size().dbSizeBytes;
  t.ok(grownBytes < 4 * usedBytesMax, 'the file holds at most three versions');
});

t.test('a failure late in a large flush discards all of it', async (t) => {
  const base = createBase(t);
  const value = Buffer.from('value');
  const keys = Array.from({ length: 7_000 }, (_, n) => Buffer.from(`${n}`));
  const good: Written = keys.map((key) => [Table.Keys, key, value]);
  const bad = [Table.Keys, Buffer.alloc(WHOLE_KEY_BYTES_MAX + 100, 'k'), value] as const;
  const countAfter = async (writing: Promise<unknown>): Promise<number> => {
    await writing;
    base.refresh();
    return base.countSome(Table.Keys, ALL_PAIRS, Number.POSITIVE_INFINITY).count;
  };
  t.equal(await countAfter(t.rejects(base.write(recordsOf([...good, bad])))), 0);
  t.equal(await countAfter(base.write(recordsOf(good))), 7_000);
});
