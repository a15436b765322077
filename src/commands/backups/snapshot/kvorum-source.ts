/** Reads and verifies a snapshot in kvorum's format. */

import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import type { SnapshotInfo } from '../../../../include/kvstore.ts';
import {
  decodeSnapshotHeader,
  decodeSnapshotTrailer,
  invalidSnapshot,
  SNAPSHOT_HEADER_BYTES,
  SNAPSHOT_TRAILER_BYTES,
} from '../../../client/operations/snapshot-file.ts';
import type { FillStore } from '../../../kvstore/snapshots/restore.ts';
import { SnapshotSummary } from '../../../kvstore/snapshots/summary.ts';
import { readAt, readPart } from './read-file.ts';
import type { OnRead, SnapshotSource } from './snapshot-source.ts';

/** Opens a snapshot and verifies it. @throws KvorumError, StoreError, file system errors */
export async function openKvorumSnapshot(path: string, onRead: OnRead): Promise<SnapshotSource> {
  const { streamEnd, sizeBytes, sha256, facts } = await checkSnapshot(path, onRead);
  const { fillFromSnapshot } = await import('../../../kvstore/snapshots/restore.ts');
  const fill = (onProgress: OnRead): FillStore => {
    const chunks = readPart(path, SNAPSHOT_HEADER_BYTES, streamEnd);
    const countedChunks = counted(chunks, (doneBytes) => onProgress(doneBytes, sizeBytes));
    return fillFromSnapshot(countedChunks, facts.hash);
  };
  return { sha256, fill };
}

/** Reads and verifies a whole snapshot. @throws KvorumError, StoreError, file system errors */
export async function checkSnapshot(path: string, onRead: OnRead = () => {}) {
  const { clusterId, sizeBytes, streamBytes, sha256 } = await readEnds(path);
  const summary = new SnapshotSummary();
  const hash = createHash('sha256');
  const streamEnd = SNAPSHOT_HEADER_BYTES + streamBytes;
  let offset = 0;
  for await (const piece of readPart(path, 0, sizeBytes - sha256.length)) {
    hash.update(piece);
    const from = Math.max(0, SNAPSHOT_HEADER_BYTES - offset);
    summary.write(piece.subarray(from, Math.max(from, streamEnd - offset)));
    offset += piece.length;
    onRead(offset, sizeBytes);
  }
  if (!hash.digest().equals(sha256)) throw invalidSnapshot('its checksum is wrong: it is corrupt');
  const facts: SnapshotInfo = summary.finish();
  return { clusterId, sizeBytes, sha256, streamEnd, facts };
}

/** Reads and validates the snapshot's header and trailer. */
async function readEnds(path: string) {
  await using file = await open(path, 'r');
  const { size: sizeBytes } = await file.stat();
  const clusterId = decodeSnapshotHeader(await readAt(file, 0, SNAPSHOT_HEADER_BYTES));
  const tail = await readAt(file, sizeBytes - SNAPSHOT_TRAILER_BYTES, SNAPSHOT_TRAILER_BYTES);
  return { clusterId, sizeBytes, ...decodeSnapshotTrailer(tail, sizeBytes) };
}

async function* counted(
  chunks: AsyncIterable<Buffer>,
  onProgress: (doneBytes: number) => void,
): AsyncIterable<Buffer> {
  let doneBytes = 0;
  for await (const chunk of chunks) {
    yield chunk;
    doneBytes += chunk.length;
    onProgress(doneBytes);
  }
}
