/**
 * Encodes into standalone buffers with the same functions that write frames. Used for bytes that
 * are retained, such as a log entry's data, or sent on many connections.
 */

import { ErrorCode, FRAME_HEADER_BYTES, REPLY_FRAME_LENGTH_MAX } from '../../../include/rpc.ts';
import { SegmentPool } from './segment-pool.ts';
import { FrameWriter } from './writer.ts';

type TakeMemory = (sizeBytes: number) => Buffer;

const pool = new SegmentPool();
const writer = new FrameWriter(pool, REPLY_FRAME_LENGTH_MAX, ErrorCode.ReplyTooLarge, () => {});

/**
 * Returns the bytes that `fill` writes, without a frame header. The caller owns the buffer.
 *
 * @param take allocates the buffer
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

/** Returns the frames that `fill` writes, in a buffer that the caller owns. */
export function encodeFrames(fill: (writer: FrameWriter) => void): Buffer {
  fill(writer);
  return takeBytes(0, Buffer.allocUnsafe);
}

/** Drains the writer into one buffer, skipping the first `skippedBytes`. */
function takeBytes(skippedBytes: number, take: TakeMemory): Buffer {
  const bytes = take(writer.pendingBytes - skippedBytes);
  let offset = -skippedBytes;
  for (let segment = writer.take(); segment !== undefined; segment = writer.take()) {
    segment.bytes.copy(bytes, Math.max(offset, 0), Math.max(-offset, 0), segment.usedBytes);
    offset += segment.usedBytes;
    pool.release(segment);
  }
  return bytes;
}
