/** Splits bytes into frames with the real reader. */

import { FrameType, PEER_FRAME_LENGTH_MAX } from '../../../include/rpc.ts';
import { writeRequest } from '../../../src/rpc/codecs/request.ts';
import { FrameReader } from '../../../src/rpc/frames/reader.ts';
import type { FrameWriter } from '../../../src/rpc/frames/writer.ts';
import { bytesOf } from '../../../src/sim/faults/frames.ts';

/** A frame with its body copied out. */
export type Frame = { readonly type: number; readonly id: number; readonly body: Buffer };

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
