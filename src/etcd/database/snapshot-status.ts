/** Counts and hashes an etcd database as `etcdctl snapshot status` does. */

import type { BoltReader } from '../bbolt/reader.ts';
import { crc32c } from '../crc32c.ts';
import { Bucket, mainOf } from './database.ts';

/** Scans a whole database and returns its hash, revision, key count and size. */
export function computeSnapshotStatus(database: BoltReader) {
  let hash = 0;
  let revision = 0;
  let keyCount = 0;
  for (const name of database.names) {
    hash = crc32c(Buffer.from(name, 'latin1'), hash);
    for (const leaf of database.leaves(name)) {
      // Adjacent pairs are hashed together, which is usually all of a leaf.
      for (let slot = 0, start = leaf.keyStart(0); slot < leaf.count; slot += 1) {
        const end = leaf.valueEnd(slot);
        const next = slot + 1 < leaf.count ? leaf.keyStart(slot + 1) : -1;
        if (next === end) continue;
        hash = crc32c(leaf.bytes.subarray(start, end), hash);
        start = next;
      }
      keyCount += leaf.count;
      if (name === Bucket.Key && leaf.count > 0) revision = mainOf(leaf.key(leaf.count - 1));
    }
  }
  return { hash, revision, keyCount, sizeBytes: database.sizeBytes };
}
