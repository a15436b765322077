/**
 * Computes the hash of the key history that etcd members compare with each other, from a database
 * on disk. It equals the result of `etcdutl hashkv` and of the HashKV RPC.
 *
 * Revisions that a compaction has yet to remove are excluded. Finding them requires the keys, so a
 * compacted database is read twice and its keys are held in memory.
 */

import type { EtcdHash } from '../../../include/etcd-files.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { BoltReader } from '../bbolt/reader.ts';
import { crc32c } from '../crc32c.ts';
import { Bucket, mainOf, readMeta } from './database.ts';
import { RevisionReader } from './revisions.ts';

/** etcd's compact revision for a database that was never compacted. */
const NEVER_COMPACTED = -1;

/**
 * Hashes the history up to a revision.
 *
 * @param open creates a new reader, because a reader can read each bucket only once
 * @param requestedRevision 0 for the latest revision
 * @throws KvorumError Compacted, FutureRevision
 */
export function hashKv(open: () => BoltReader, requestedRevision: number): EtcdHash {
  const { scheduledCompaction, finishedCompaction } = readMeta(open());
  const compacted = Math.max(scheduledCompaction, finishedCompaction);
  const newest = Math.max(newestRevision(open()), compacted);
  if (requestedRevision > 0 && requestedRevision < compacted)
    throw new KvorumError(ErrorCode.Compacted);
  if (requestedRevision > newest) throw new KvorumError(ErrorCode.FutureRevision);
  const revision = requestedRevision > 0 ? requestedRevision : newest;

  const kept = compacted > 0 ? keptRevisions(open(), revision) : undefined;
  let hash = crc32c(Buffer.from(Bucket.Key));
  for (const [key, value] of open().pairs(Bucket.Key)) {
    const main = mainOf(key);
    if (main > revision) break;
    const isOld = kept !== undefined && kept.size > 0 && main <= compacted;
    if (isOld && !kept.has(key.toString('latin1'))) continue;
    hash = crc32c(value, crc32c(key, hash));
  }
  return { hash, revision, compactRevision: compacted || NEVER_COMPACTED };
}

/** Returns the revisions that compacting to `revision` would keep: the latest of each live key. */
function keptRevisions(database: BoltReader, revision: number): ReadonlySet<string> {
  const newest = new Map<string, string>();
  const reader = new RevisionReader(database);
  while (reader.nextRecord() && reader.main <= revision) {
    const name = reader.key.toString('latin1');
    if (reader.isDeletion) newest.delete(name);
    else newest.set(name, reader.revisionKey.toString('latin1'));
  }
  return new Set(newest.values());
}

function newestRevision(database: BoltReader): number {
  let last = 1;
  for (const leaf of database.leaves(Bucket.Key)) {
    if (leaf.count > 0) last = mainOf(leaf.key(leaf.count - 1));
  }
  return last;
}
