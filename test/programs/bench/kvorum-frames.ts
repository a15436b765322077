/** Prebuilds frames of kvorum's native protocol with the real codec. */

import { CLIENT_FRAME_LENGTH_MAX, ErrorCode } from '../../../include/rpc.ts';
import { writeHello } from '../../../src/rpc/codecs/connection.ts';
import { SegmentPool } from '../../../src/rpc/frames/segment-pool.ts';
import { FrameWriter } from '../../../src/rpc/frames/writer.ts';
import { CLIENT_HELLO } from '../../support/rpc/raw-client.ts';

/** Runs `write` on a frame writer and returns the bytes written. */
export function framesOf(write: (writer: FrameWriter) => void): Buffer {
  const writer = new FrameWriter(
    new SegmentPool(),
    CLIENT_FRAME_LENGTH_MAX,
    ErrorCode.RequestTooLarge,
    () => undefined,
  );
  write(writer);
  const parts: Buffer[] = [];
  for (let part = writer.take(); part !== undefined; part = writer.take()) {
    parts.push(part.bytes.subarray(0, part.usedBytes));
  }
  return Buffer.concat(parts);
}

/** Returns the HELLO frame of a client that accepts any cluster id. */
export function helloFrame(): Buffer {
  return framesOf((writer) => writeHello(writer, CLIENT_HELLO));
}
