/** Codecs for TIMES and its reply. Byte tables: docs/internals/protocol.md#times. */

import { TIMES_REVISIONS_MAX, type TimesRequest } from '../../../include/kvstore.ts';
import type { ReplyHeader, TimesReply } from '../../../include/rpc.ts';
import { type BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

/** Encodes the body of TIMES. */
export function putTimesRequest(writer: FrameWriter, { atMs, revisions }: TimesRequest): void {
  writer.u64(atMs);
  putList(writer, revisions);
}

/** Reads the body of TIMES. @throws KvorumError FrameMalformed */
export function readTimesRequest(body: BodyReader): TimesRequest {
  return { atMs: body.u64('time'), revisions: readList(body, 'revisions') };
}

/** Encodes the reply to TIMES after its header. */
export function putTimesReply(writer: FrameWriter, reply: TimesReply): void {
  writer.u64(reply.revisionMin);
  writer.u64(reply.revisionMax);
  writer.u64(reply.oldestMs);
  putList(writer, reply.timesMs);
}

/** Reads the reply to TIMES after its header. @throws KvorumError FrameMalformed */
export function readTimesReply(body: BodyReader, header: ReplyHeader): TimesReply {
  return {
    ...header,
    revisionMin: body.u64('lowest revision'),
    revisionMax: body.u64('highest revision'),
    oldestMs: body.u64('oldest time'),
    timesMs: readList(body, 'times'),
  };
}

function putList(writer: FrameWriter, values: readonly number[]): void {
  writer.u32(values.length);
  for (const value of values) writer.u64(value);
}

function readList(body: BodyReader, field: string): number[] {
  const length = body.count(field, 8);
  if (length > TIMES_REVISIONS_MAX) {
    throw malformed(field, `${length} exceeds ${TIMES_REVISIONS_MAX}`);
  }
  return Array.from({ length }, () => body.u64(field));
}
