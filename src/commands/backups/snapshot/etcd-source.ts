/** Reads an etcd snapshot: the bbolt database followed by its SHA-256. */

import { createHash } from 'node:crypto';
import type { ByteSource, EtcdHash } from '../../../../include/etcd-files.ts';
import { BoltReader } from '../../../etcd/bbolt/reader.ts';
import { corruptFileError } from '../../../etcd/corruption.ts';
import { hashKv } from '../../../etcd/database/hash-kv.ts';
import { computeSnapshotStatus } from '../../../etcd/database/snapshot-status.ts';
import { withFile } from '../../../etcd/file-source.ts';
import type { ExportedStore } from '../../../etcd/store/own-buckets.ts';
import type { SnapshotStatus } from '../../printers/printer.ts';
import { readPart } from './read-file.ts';
import type { OnRead, SnapshotSource } from './snapshot-source.ts';

/** The database is a multiple of this size, so a remainder reveals an appended checksum. */
const SECTOR_BYTES = 512;
const HASH_BYTES = 32;

/** Opens an etcd snapshot and verifies its checksum. @throws KvorumError, file system errors */
export async function openEtcdSnapshot(
  path: string,
  onRead: OnRead,
  skipsHash: boolean,
): Promise<SnapshotSource> {
  const { sizeBytes, expected } = await withFile(path, readHash);
  if (expected === undefined && !skipsHash) {
    throw corruptFileError(
      'it has no checksum: use --skip-hash-check if it is a copy of member/snap/db',
    );
  }
  const hash = createHash('sha256');
  let doneBytes = 0;
  for await (const piece of readPart(path, 0, sizeBytes)) {
    hash.update(piece);
    doneBytes += piece.length;
    onRead(doneBytes, sizeBytes);
  }
  const sha256 = hash.digest();
  if (!skipsHash && expected?.equals(sha256) === false)
    throw corruptFileError('its checksum is wrong');
  const { importEtcdFile } = await import('../../../etcd/store/import.ts');
  // The hash goes into the cluster id, which the previous release must derive alike.
  const hasOwnBuckets = (await readEtcdFileSource(path)) !== undefined;
  return {
    sha256: hasOwnBuckets ? createHash('sha256').update(sha256).digest() : sha256,
    fill: (onProgress) => (map, directory) => importEtcdFile(map, path, directory, onProgress),
  };
}

/** Describes the store that kvorum has exported as this file, unless etcd has written to it. */
export async function readEtcdFileSource(path: string): Promise<ExportedStore | undefined> {
  const { readExportedStore } = await import('../../../etcd/store/own-buckets.ts');
  return withFile(path, (file) => {
    const database = new BoltReader(file);
    return database.isUnchangedExport ? readExportedStore(database) : undefined;
  });
}

/** Returns the status of an etcd snapshot, as `etcdctl snapshot status` reports it. */
export function readEtcdFileStatus(path: string): Promise<SnapshotStatus> {
  return withFile(path, (file) => computeSnapshotStatus(new BoltReader(file)));
}

/** Computes etcd's HashKV of a snapshot's key history up to a revision. */
export function hashEtcdFile(path: string, revision: number): Promise<EtcdHash> {
  return withFile(path, (file) => hashKv(() => new BoltReader(file), revision));
}

/** Returns the database size and the trailing checksum, if there is one. */
function readHash({ sizeBytes, read }: ByteSource) {
  if (sizeBytes % SECTOR_BYTES !== HASH_BYTES) return { sizeBytes, expected: undefined };
  const databaseBytes = sizeBytes - HASH_BYTES;
  return { sizeBytes: databaseBytes, expected: read(databaseBytes, HASH_BYTES) };
}
