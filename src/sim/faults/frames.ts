/** Encodes frames into bytes with the real writer. */

import { ErrorCode, PEER_FRAME_LENGTH_MAX } from '../../../include/rpc.ts';
import { SegmentPool } from '../../rpc/frames/segment-pool.ts';
import { FrameWriter } from '../../rpc/frames/writer.ts';

const pool = new SegmentPool();

/** Creates a writer that is not attached to a connection. */
export function createWriter(lengthMax: number = PEER_FRAME_LENGTH_MAX): FrameWriter {
  return new FrameWriter(pool, lengthMax, ErrorCode.RequestTooLarge, () => {});
}

/** Removes and returns a writer's pending bytes. */
export function takeBytes(writer: FrameWriter): Buffer {
  const parts: Buffer[] = [];
  for (let segment = writer.take(); segment !== undefined; segment = writer.take()) {
    parts.push(Buffer.from(segment.bytes.subarray(0, segment.usedBytes)));
    pool.release(segment);
  }
  return Buffer.concat(parts);
}

/** Returns the bytes that `write` produces. */
export function bytesOf(write: (writer: FrameWriter) => void): Buffer {
  const writer = createWriter();
  write(writer);
  return takeBytes(writer);
}
