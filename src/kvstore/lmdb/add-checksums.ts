/**
 * Migrates a file from a release without record checksums, by copying its records into a new map
 * that adds them. Corruption that already exists goes undetected.
 */

import { type BulkLoad, SNAPSHOT_CHUNK_BYTES, type Table } from '../../../include/kvstore.ts';
import type { LmdbTrees } from './trees.ts';

/** Copies all records of a file into a bulk load, and makes them durable. */
export async function copyWithChecksums({ root, trees }: LmdbTrees, fill: BulkLoad): Promise<void> {
  const transaction = root.useReadTransaction();
  let unsettledBytes = 0;
  try {
    for (const [table, tree] of trees.entries()) {
      for (const key of tree.getKeys({ transaction })) {
        const shared = tree.getBinaryFast(key, { transaction });
        if (shared === undefined) continue;
        fill.put(table as Table, key, shared.subarray(0, shared.length));
        unsettledBytes += shared.length;
        if (unsettledBytes < SNAPSHOT_CHUNK_BYTES) continue;
        unsettledBytes = 0;
        await fill.settle();
      }
    }
  } finally {
    transaction.done();
  }
  await fill.end();
}
