/** trees.ts replaces lmdb-js's undocumented `readKey`. This fails if an upgrade changes it. */

import { join } from 'node:path';
import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { openLmdbTrees } from '../../../../src/kvstore/lmdb/trees.ts';

t.test('iterators return what readKey makes of a buffer, a start and an end', async (t) => {
  const { root, trees, lending } = openLmdbTrees(join(t.testdir(), 'store.lmdb'));
  t.teardown(() => root.close());
  const keys = [Buffer.from([0, 1]), Buffer.from([4]), Buffer.from('key')];
  root.transactionSync(() => {
    for (const key of keys) trees[Table.Keys]!.putSync(key, Buffer.alloc(8), { append: false });
  });
  for (const tree of [trees[Table.Keys]!, lending[Table.Keys]!]) {
    const own = Reflect.get(tree, 'readKey');
    const made = new Set<Buffer>();
    Reflect.set(tree, 'readKey', (...args: unknown[]) => {
      const key = own(...args);
      made.add(key);
      return key;
    });
    const read = [...tree.getKeys({}), ...tree.getRange({}).map(({ key }) => key)];
    t.strictSame(read, [...keys, ...keys]);
    t.ok(
      read.every((key) => made.has(key)),
      'each key comes from the replacement',
    );
  }
});
