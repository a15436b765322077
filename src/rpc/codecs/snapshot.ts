/**
 * Codecs for a snapshot stream: begin, chunks, end and the reply.
 * See docs/internals/peer-protocol.md#snapshots.
 */

import type { TableSize } from '../../../include/kvstore.ts';
import type { SnapshotMeta } from '../../../include/node.ts';
import { FrameType, type SnapshotSaveRequest } from '../../../include/rpc.ts';
import * as f from './fields.ts';
import { decoderOf, NO_BODY, writerOf } from './frame-codec.ts';
import { configuration } from './member.ts';

export const SNAPSHOT_BEGIN = f.record({
  index: f.u64('index', "Of the snapshot's last entry"),
  term: f.u64('term', 'Of that entry'),
  configuration: configuration('At that index'),
});

export const SNAPSHOT_SAVE: f.Field<SnapshotSaveRequest> = f.trailingFlags(
  ['hasPreview'],
  'modes',
  'Absent if 0. 1: send a preview first',
);

export const SNAPSHOT_TOTALS = f.record({
  bytes: f.u64('bytes', 'The total size of all chunks'),
  crc32: f.u32('crc32', 'Their CRC-32, as in zlib'),
});

const TABLE_SIZE = f.record({ pairCount: f.u64('pairs'), sizeBytes: f.u64('size') });

const TABLE_SIZES: f.Codec<readonly TableSize[]> = {
  put: (writer, sizes) => {
    for (const size of sizes) TABLE_SIZE.put(writer, size);
  },
  read: (body) => {
    const sizes: TableSize[] = [];
    while (body.leftBytes > 0) sizes.push(TABLE_SIZE.read(body));
    return sizes;
  },
};

/** Writes the first frame of a snapshot stream. */
export const writeSnapshotBegin = writerOf<SnapshotMeta>(FrameType.SnapshotBegin, SNAPSHOT_BEGIN);

/** Reads the first frame of a snapshot stream. @throws KvorumError FrameMalformed */
export const decodeSnapshotBegin = decoderOf<SnapshotMeta>(SNAPSHOT_BEGIN);

/** Writes a frame with the pair count and size of each table in a snapshot. */
export const writeSnapshotSizes = writerOf(FrameType.SnapshotSizes, TABLE_SIZES);

/** Reads the pair count and size of each snapshot table. @throws KvorumError FrameMalformed */
export const decodeSnapshotSizes = decoderOf(TABLE_SIZES);

/** Writes a chunk; its bytes are copied. */
export const writeSnapshotChunk = writerOf(FrameType.SnapshotChunk, f.rest('chunk'));

/** Writes the last frame of a snapshot stream. */
export const writeSnapshotEnd = writerOf(FrameType.SnapshotEnd, SNAPSHOT_TOTALS);

/** Reads the last frame of a snapshot stream. @throws KvorumError FrameMalformed */
export const decodeSnapshotEnd = decoderOf(SNAPSHOT_TOTALS);

/** Writes the receiver's reply, which confirms that the snapshot is in place. */
export const writeSnapshotReply = writerOf(FrameType.Reply, NO_BODY);
