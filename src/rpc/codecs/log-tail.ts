/**
 * Codec for the LOG_TAIL reply: a node's latest log lines.
 * Byte table: docs/internals/protocol.md#replies.
 */

import { LOG_LEVELS, type LoggedEvent, type LogLevel } from '../../../include/log.ts';
import type { LogTailReply, ReplyHeader } from '../../../include/rpc.ts';
import type { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

/** Bytes of an event without its strings: time, level, two lengths. */
const EVENT_BYTES_MIN = 13;

/** Encodes the reply to a LOG_TAIL after its header. */
export function putLogTail(writer: FrameWriter, { nowMs, level, events }: LogTailReply): void {
  writer.u64(nowMs);
  writer.u8(LOG_LEVELS.indexOf(level));
  writer.u32(events.length);
  for (const logged of events) {
    writer.u64(logged.atMs);
    writer.u8(LOG_LEVELS.indexOf(logged.level));
    writer.text(logged.event);
    writer.text(logged.fields);
  }
}

/** Reads the reply to a LOG_TAIL after its header. @throws KvorumError FrameMalformed */
export function readLogTailReply(body: BodyReader, header: ReplyHeader): LogTailReply {
  const nowMs = body.u64('now');
  const level = readLevel(body);
  const count = body.count('events', EVENT_BYTES_MIN);
  const events = Array.from({ length: count }, (): LoggedEvent => {
    const atMs = body.u64('time');
    return { atMs, level: readLevel(body), event: body.text('event'), fields: body.text('fields') };
  });
  return { ...header, nowMs, level, events };
}

function readLevel(body: BodyReader): LogLevel {
  return LOG_LEVELS[body.choice('level', LOG_LEVELS.length - 1)]!;
}
