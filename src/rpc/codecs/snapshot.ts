/**
 * Codecs for a snapshot stream: begin, chunks, end and the reply.
 * See docs/internals/peer-protocol.md#snapshots.
 */

import type { TableSize } from '../../../include/kvstore.ts';
import type { SnapshotMeta } from '../../../include/node.ts';
import { FrameType, type SnapshotTotals } from '../../../include/rpc.ts';
import { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import * as f from './fields.ts';
import { configuration } from './member.ts';

const body = new BodyReader();

export const SNAPSHOT_BEGIN = f.record({
  index: f.u64('index', "Of the snapshot's last entry"),
  term: f.u64('term', 'Of that entry'),
  configuration: configuration('At that index'),
});

export const SNAPSHOT_TOTALS = f.record({
  bytes: f.u64('bytes', 'The total size of all chunks'),
  crc32: f.u32('crc32', 'Their CRC-32, as in zlib'),
});

const TABLE_SIZE = f.record({ pairCount: f.u64('pairs'), sizeBytes: f.u64('size') });

/** Writes the first frame of a snapshot stream. */
export function writeSnapshotBegin(writer: FrameWriter, id: number, meta: SnapshotMeta): void {
  writer.begin(FrameType.SnapshotBegin, id);
  SNAPSHOT_BEGIN.put(writer, meta);
  writer.end();
}

/** Reads the first frame of a snapshot stream. @throws KvorumError FrameMalformed */
export function decodeSnapshotBegin(buffer: Buffer, start: number, end: number): SnapshotMeta {
  body.open(buffer, start, end);
  const meta = SNAPSHOT_BEGIN.read(body);
  body.close();
  return meta;
}

/** Writes a frame with the pair count and size of each table in a snapshot. */
export function writeSnapshotSizes(
  writer: FrameWriter,
  id: number,
  sizes: readonly TableSize[],
): void {
  writer.begin(FrameType.SnapshotSizes, id);
  for (const size of sizes) TABLE_SIZE.put(writer, size);
  writer.end();
}

/** Reads the pair count and size of each snapshot table. @throws KvorumError FrameMalformed */
export function decodeSnapshotSizes(buffer: Buffer, start: number, end: number): TableSize[] {
  body.open(buffer, start, end);
  const sizes: TableSize[] = [];
  while (body.leftBytes > 0) sizes.push(TABLE_SIZE.read(body));
  body.close();
  return sizes;
}

/** Writes a chunk; its bytes are copied. */
export function writeSnapshotChunk(writer: FrameWriter, id: number, chunk: Buffer): void {
  writer.begin(FrameType.SnapshotChunk, id);
  writer.bytes(chunk);
  writer.end();
}

/** Writes the last frame of a snapshot stream. */
export function writeSnapshotEnd(writer: FrameWriter, id: number, totals: SnapshotTotals): void {
  writer.begin(FrameType.SnapshotEnd, id);
  SNAPSHOT_TOTALS.put(writer, totals);
  writer.end();
}

/** Reads the last frame of a snapshot stream. @throws KvorumError FrameMalformed */
export function decodeSnapshotEnd(buffer: Buffer, start: number, end: number): SnapshotTotals {
  body.open(buffer, start, end);
  const totals = SNAPSHOT_TOTALS.read(body);
  body.close();
  return totals;
}

/** Writes the receiver's reply, which confirms that the snapshot is in place. */
export function writeSnapshotReply(writer: FrameWriter, id: number): void {
  writer.begin(FrameType.Reply, id);
  writer.end();
}
