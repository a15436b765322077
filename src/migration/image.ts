/**
 * An image is a cluster's snapshot in etcd's format, in a temporary file. It pins one revision with
 * its leases and users, whatever the cluster compacts, and costs the cluster constant memory.
 *
 * The file holds secrets and is large, so it is unlinked at once: even `kill -9` leaves nothing.
 */

import { closeSync, openSync, unlinkSync, writeFileSync } from 'node:fs';
import { setImmediate as nextIteration } from 'node:timers/promises';
import type { ByteSource } from '../../include/etcd-files.ts';
import { EventKind, type WatchEvent } from '../../include/kvstore.ts';
import { assert } from '../base/assert.ts';
import { BoltReader } from '../etcd/bbolt/reader.ts';
import { checkStorageVersion, readLeases, readMeta } from '../etcd/database/database.ts';
import { RevisionReader } from '../etcd/database/revisions.ts';
import { createSource } from '../etcd/file-source.ts';
import { type Side, sizeOf } from './side.ts';
import { explainFileError, temporaryPath } from './temporary-files.ts';

/** Bytes of records per event-loop iteration. The watch on the source must be read in between. */
const BATCH_BYTES = 512 * 1024;

/** A downloaded snapshot. Close it when done. */
export class Image {
  /** The cluster's revision. */
  revision = 1;
  /** Changes up to and including this revision may be missing. 0 if none are. */
  readonly compactRevision: number;
  readonly #descriptor: number;
  readonly #file: ByteSource;
  /** Once it is closed, the descriptor's number may belong to the other side's image. */
  #isClosed = false;

  private constructor(descriptor: number, sizeBytes: number) {
    this.#descriptor = descriptor;
    this.#file = createSource(descriptor, sizeBytes);
    checkStorageVersion(this.open());
    this.compactRevision = readMeta(this.open()).scheduledCompaction;
  }

  /** @param onBytes receives the size so far, and may throw to stop */
  static async download(
    side: Pick<Side, 'snapshot'>,
    onBytes: (sizeBytes: number) => void,
  ): Promise<Image> {
    const path = temporaryPath();
    let descriptor: number | undefined;
    let sizeBytes = 0;
    try {
      descriptor = openSync(path, 'wx+', 0o600);
      unlinkSync(path);
      await side.snapshot((chunk) => {
        writeFileSync(descriptor!, chunk);
        sizeBytes += chunk.length;
        onBytes(sizeBytes);
      });
      const image = new Image(descriptor, sizeBytes);
      const records = new RevisionReader(image.open());
      for await (const _ of batchesOf(records)) onBytes(sizeBytes);
      image.revision = Math.max(1, image.compactRevision, records.main);
      return image;
    } catch (error) {
      if (descriptor !== undefined) closeSync(descriptor);
      throw explainFileError(error);
    }
  }

  /** Returns a reader, which can read each bucket once. */
  open(): BoltReader {
    assert(!this.#isClosed, 'an image is read only while it is open');
    return new BoltReader(this.#file);
  }

  /** Yields the stored changes in order, in batches that may end within a revision. */
  changes(): AsyncIterable<readonly WatchEvent[]> {
    return batchesOf(new RevisionReader(this.open()));
  }

  /** Returns the granted TTL of each lease, in seconds. */
  leases(): Map<bigint, number> {
    return new Map(Array.from(readLeases(this.open()), ({ id, ttlSeconds }) => [id, ttlSeconds]));
  }

  close(): void {
    assert(!this.#isClosed, 'an image is closed once');
    this.#isClosed = true;
    closeSync(this.#descriptor);
  }
}

async function* batchesOf(records: RevisionReader): AsyncGenerator<readonly WatchEvent[]> {
  const batch: WatchEvent[] = [];
  let sizeBytes = 0;
  while (records.next()) {
    const { key, value, createRevision, main: modRevision, version, lease } = records;
    const kv = { key, value, createRevision, modRevision, version, lease };
    const kind = records.isDeletion ? EventKind.Delete : EventKind.Put;
    const event = { kind, kv, prevKv: undefined };
    batch.push(event);
    sizeBytes += sizeOf([event]);
    if (sizeBytes < BATCH_BYTES) continue;
    yield batch.splice(0);
    sizeBytes = 0;
    await nextIteration();
  }
  yield batch;
}
