/**
 * Codecs for a snapshot stream: begin, chunks, end and the reply.
 * See docs/internals/protocol.md#snapshots.
 */

import type { TableSize } from '../../../include/kvstore.ts';
import type { SnapshotMeta } from '../../../include/node.ts';
import {
  FrameType,
  type ReplyHeader,
  type SnapshotSaveReply,
  type SnapshotTotals,
} from '../../../include/rpc.ts';
import { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putConfiguration, readConfiguration } from './configuration.ts';

const body = new BodyReader();

/** Writes the first frame of a snapshot stream. */
export function writeSnapshotBegin(writer: FrameWriter, id: number, meta: SnapshotMeta): void {
  writer.begin(FrameType.SnapshotBegin, id);
  writer.u64(meta.index);
  writer.u64(meta.term);
  putConfiguration(writer, meta.configuration);
  writer.end();
}

/** Reads the first frame of a snapshot stream. @throws KvorumError FrameMalformed */
export function decodeSnapshotBegin(buffer: Buffer, start: number, end: number): SnapshotMeta {
  body.open(buffer, start, end);
  const index = body.u64('index');
  const term = body.u64('term');
  const configuration = readConfiguration(body);
  body.close();
  return { index, term, configuration };
}

/** Writes a frame with the pair count and size of each table in a snapshot. */
export function writeSnapshotSizes(
  writer: FrameWriter,
  id: number,
  sizes: readonly TableSize[],
): void {
  writer.begin(FrameType.SnapshotSizes, id);
  for (const { pairCount, sizeBytes } of sizes) {
    writer.u64(pairCount);
    writer.u64(sizeBytes);
  }
  writer.end();
}

/** Reads the pair count and size of each snapshot table. @throws KvorumError FrameMalformed */
export function decodeSnapshotSizes(buffer: Buffer, start: number, end: number): TableSize[] {
  body.open(buffer, start, end);
  const sizes: TableSize[] = [];
  while (body.leftBytes > 0) {
    const pairCount = body.u64('pairs');
    sizes.push({ pairCount, sizeBytes: body.u64('size') });
  }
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
  putTotals(writer, totals);
  writer.end();
}

/** Reads the last frame of a snapshot stream. @throws KvorumError FrameMalformed */
export function decodeSnapshotEnd(buffer: Buffer, start: number, end: number): SnapshotTotals {
  body.open(buffer, start, end);
  const totals = readTotals(body);
  body.close();
  return totals;
}

/** Encodes a snapshot's size and checksum into the open frame. */
export function putTotals(writer: FrameWriter, { bytes, crc32 }: SnapshotTotals): void {
  writer.u64(bytes);
  writer.u32(crc32);
}

/** Reads the reply to a SNAPSHOT_SAVE after its header. */
export function readSnapshotSaveReply(from: BodyReader, header: ReplyHeader): SnapshotSaveReply {
  return { ...header, ...readTotals(from) };
}

function readTotals(from: BodyReader): SnapshotTotals {
  const bytes = from.u64('bytes');
  const crc32 = from.u32('crc32');
  return { bytes, crc32 };
}

/** Writes the receiver's reply, which confirms that the snapshot is in place. */
export function writeSnapshotReply(writer: FrameWriter, id: number): void {
  writer.begin(FrameType.Reply, id);
  writer.end();
}
