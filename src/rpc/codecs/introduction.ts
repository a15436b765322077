/**
 * Codec for a member's introduction, in an INTRODUCE or HELLO frame.
 * See docs/internals/protocol.md#control-frames.
 */

import { INCARNATION_MAX, type Incarnation, type Introduction } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import { BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

const frameBody = new BodyReader();

/** Writes an INTRODUCE frame. */
export function writeIntroduction(writer: FrameWriter, introduction: Introduction): void {
  writer.begin(FrameType.Introduce, 0);
  putIntroduction(writer, introduction);
  writer.end();
}

/** Reads the body of an INTRODUCE frame. @throws KvorumError FrameMalformed */
export function decodeIntroduction(buffer: Buffer, start: number, end: number): Introduction {
  frameBody.open(buffer, start, end);
  const introduction = readIntroduction(frameBody);
  frameBody.close();
  return introduction;
}

/** Encodes an introduction into the open frame. */
export function putIntroduction(writer: FrameWriter, introduction: Introduction): void {
  writer.u64(introduction.incarnation);
  writer.u64(introduction.cluster);
  writer.u64(introduction.recorded);
  writer.flag(introduction.isRejoining);
  writer.flag(introduction.isUpgraded);
}

/** Reads an introduction from an open body. @throws KvorumError FrameMalformed */
export function readIntroduction(body: BodyReader): Introduction {
  return {
    incarnation: readIncarnation(body, 'incarnation'),
    cluster: readIncarnation(body, 'cluster incarnation'),
    recorded: readIncarnation(body, 'recorded incarnation'),
    isRejoining: body.flag('rejoining'),
    isUpgraded: body.flag('upgraded'),
  };
}

function readIncarnation(body: BodyReader, field: string): Incarnation {
  const value = body.u64(field);
  if (value > INCARNATION_MAX) throw malformed(field, `${value} exceeds ${INCARNATION_MAX}`);
  return value;
}
