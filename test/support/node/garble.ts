/** Test helper that changes a stored value and recomputes its checksum. */

import { join } from 'node:path';
import { Table } from '../../../include/kvstore.ts';
import { CHECKSUM_BYTES, checksumOf } from '../../../src/kvstore/lmdb/checksum.ts';
import { openLmdbTrees } from '../../../src/kvstore/lmdb/trees.ts';

/** A value that stands out in the file of a store. */
export const PRECIOUS = 'a value that the disk will have garbled';

/**
 * Changes a byte of the value wherever the store of a stopped node has it. Its seal is right.
 *
 * @param directory the node's data directory
 * @param bits of the byte that change: other bits make another value
 */
export async function garble(directory: string, bits = 1): Promise<void> {
  const path = join(directory, 'store', 'store.lmdb');
  const { root, trees } = openLmdbTrees(path);
  const tree = trees[Table.Revisions]!;
  const pairs = [...tree.getRange({})].filter(({ value }) => value.includes(PRECIOUS));
  if (pairs.length === 0) throw new Error(`${path} does not have the value`);
  root.transactionSync(() => {
    for (const { key, value } of pairs) {
      value[value.indexOf(PRECIOUS)]! ^= bits;
      const seal = Buffer.alloc(CHECKSUM_BYTES);
      seal.writeUInt32BE(checksumOf(Table.Revisions, key, value));
      tree.putSync(key, Buffer.concat([seal, value]), { append: false });
    }
  });
  await root.close();
}
