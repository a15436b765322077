/** Converts between frames and bytes with the real writer and reader. */

import { ErrorCode, FrameType, PEER_FRAME_LENGTH_MAX } from '../../../include/rpc.ts';
import { writeRequest } from '../../rpc/codecs/request.ts';
import { FrameReader } from '../../rpc/frames/reader.ts';
import { SegmentPool } from '../../rpc/frames/segment-pool.ts';
import { FrameWriter } from '../../rpc/frames/writer.ts';

/** A frame with its body copied out. */
export type Frame = { readonly type: number; readonly id: number; readonly body: Buffer };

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

/** Splits bytes into frames. */
export function framesOf(bytes: Buffer, lengthMax: number = PEER_FRAME_LENGTH_MAX): Frame[] {
  const frames: Frame[] = [];
  const reader = new FrameReader(lengthMax, (type, _flags, id, buffer, start, end) => {
    frames.push({ type, id, body: Buffer.from(buffer.subarray(start, end)) });
  });
  reader.read(bytes);
  return frames;
}

/** Returns the frame that `write` produces. Throws unless there is exactly one. */
export function frameOf(write: (writer: FrameWriter) => void): Frame {
  const frames = framesOf(bytesOf(write));
  if (frames.length !== 1) throw new Error(`${frames.length} frames instead of one`);
  return frames[0]!;
}

/** Writes a Status request, which has no body. */
export function writeStatus(writer: FrameWriter, id: number): void {
  writeRequest(writer, id, { type: FrameType.Status });
}
