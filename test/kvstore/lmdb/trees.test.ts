/** The buffers that iterators over an LMDB tree return. */

import { join } from 'node:path';
import t from 'tap';
import { Table } from '../../../include/kvstore.ts';
import { CHECKSUM_BYTES } from '../../../src/kvstore/lmdb/checksum.ts';
import { openLmdbTrees } from '../../../src/kvstore/lmdb/trees.ts';
import { temporaryDirectory } from '../map/map-homes.ts';

/** In the place of a record's seal. */
const NO_SEAL = Buffer.alloc(CHECKSUM_BYTES);

t.test('an iterator returns its values as copies in pooled memory', async (t) => {
  const { root, trees } = openLmdbTrees(join(await temporaryDirectory(t), 'store.lmdb'));
  t.teardown(() => root.close());
  const tree = trees[Table.Keys]!;
  const values = Array.from({ length: 500 }, (_, slot) => Buffer.alloc(slot, slot % 256));
  root.transactionSync(() => {
    for (const [slot, value] of values.entries()) {
      const key = Buffer.from(String(slot).padStart(3, '0'));
      tree.putSync(key, Buffer.concat([NO_SEAL, value]), { append: false });
    }
  });
  const found = [...tree.getRange({ start: Buffer.from('000') })];
  t.strictSame(
    found.map(({ key }) => Number(key.toString())),
    [...values.keys()],
  );
  t.ok(Buffer.concat(found.map(({ value }) => value)).equals(Buffer.concat(values)));
  const memories = new Set(found.map(({ value }) => value.buffer));
  t.ok(memories.size < found.length / 10, `${memories.size} memories`);
});
