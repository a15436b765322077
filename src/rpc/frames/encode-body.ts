/**
 * Bytes of their own, made by the same functions that fill frames: for what is kept, such as the
 * data of a log entry, or written to many connections.
 */

import { ErrorCode, FRAME_HEADER_BYTES, REPLY_FRAME_LENGTH_MAX } from '../../../include/rpc.ts';
import { SegmentPool } from './segment-pool.ts';
import { FrameWriter } from './writer.ts';

type TakeMemory = (sizeBytes: number) => Buffer;

const pool = new SegmentPool();
const writer = new FrameWriter(pool, REPLY_FRAME_LENGTH_MAX, ErrorCode.ReplyTooLarge, () => {});

/**
 * What `fill` puts into a frame, without the frame's header. The caller's own.
 *
 * @param take gives the memory
 * @throws KvorumError ReplyTooLarge beyond REPLY_FRAME_LENGTH_MAX
 */
export function encodeBody(
  fill: (writer: FrameWriter) => void,
  take: TakeMemory = Buffer.allocUnsafe,
): Buffer {
  writer.begin(0, 0);
  fill(writer);
  writer.end();
  return takeBytes(FRAME_HEADER_BYTES, take);
}

/** The frames that `fill` writes. The caller's own. */
export function encodeFrames(fill: (writer: FrameWriter) => void): Buffer {
  fill(writer);
  return takeBytes(0, Buffer.allocUnsafe);
}

/** All that is pending but for its first bytes. */
function takeBytes(skippedBytes: number, take: TakeMemory): Buffer {
  const bytes = take(writer.pendingBytes - skippedBytes);
  let offset = -skippedBytes;
  for (let segment = writer.take(); segment !== undefined; segment = writer.take()) {
    segment.bytes.copy(bytes, Math.max(offset, 0), Math.max(-offset, 0), segment.usedBytes);
    offset += segment.usedBytes;
    pool.give(segment);
  }
  return bytes;
}
