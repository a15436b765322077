/** Codecs for session requests and replies. See docs/internals/protocol.md#requests, #replies. */

import type {
  SessionEndRequest,
  SessionInfo,
  SessionListRequest,
  SessionMark,
  SessionOpenRequest,
} from '../../../include/kvstore.ts';
import type {
  ReplyHeader,
  SessionEndReply,
  SessionListReply,
  SessionOpenReply,
} from '../../../include/rpc.ts';
import { type BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

/** Bytes of a session in a list. */
const LISTED_BYTES = 40;

// ---- requests ----

/** Encodes the body of a SESSION_OPEN. */
export function putSessionOpenRequest(writer: FrameWriter, open: SessionOpenRequest): void {
  writer.u64(Math.max(open.ttlSeconds, 0));
}

/** Reads the body of a SESSION_OPEN. @throws KvorumError FrameMalformed */
export function readSessionOpenRequest(body: BodyReader): SessionOpenRequest {
  return { ttlSeconds: body.u64('seconds') };
}

/** Encodes the session id and sequence numbers at the start of a ONCE. */
export function putSessionMark(writer: FrameWriter, mark: SessionMark): void {
  writer.u64(mark.session);
  writer.u64(mark.sequence);
  writer.u64(mark.acknowledged);
}

/** Reads the session id and sequence numbers of a ONCE. @throws KvorumError FrameMalformed */
export function readSessionMark(body: BodyReader): SessionMark {
  const session = body.u64('session');
  const sequence = body.u64('sequence');
  const acknowledged = body.u64('acknowledged');
  if (sequence === 0) throw malformed('sequence', 'writes are numbered from 1');
  return { session, sequence, acknowledged };
}

/** Encodes the body of a SESSION_END: the session id. */
export function putSessionEndRequest(writer: FrameWriter, end: SessionEndRequest): void {
  writer.u64(end.session);
}

/** Reads the body of a SESSION_END. @throws KvorumError FrameMalformed */
export function readSessionEndRequest(body: BodyReader): SessionEndRequest {
  return { session: body.u64('session') };
}

/** Encodes the body of a SESSION_LIST. */
export function putSessionListRequest(writer: FrameWriter, list: SessionListRequest): void {
  writer.u64(list.from);
}

/** Reads the body of a SESSION_LIST. @throws KvorumError FrameMalformed */
export function readSessionListRequest(body: BodyReader): SessionListRequest {
  return { from: body.u64('from') };
}

// ---- replies, after their header ----

/** Encodes the reply to a SESSION_OPEN. */
export function putSessionOpenReply(writer: FrameWriter, reply: SessionOpenReply): void {
  writer.u64(reply.session);
  writer.u64(reply.ttlSeconds);
}

/** Reads the reply to a SESSION_OPEN. @throws KvorumError FrameMalformed */
export function readSessionOpenReply(body: BodyReader, header: ReplyHeader): SessionOpenReply {
  const session = body.u64('session');
  const ttlSeconds = body.u64('seconds');
  return { ...header, session, ttlSeconds };
}

/** Encodes the reply to a SESSION_END. */
export function putSessionEndReply(writer: FrameWriter, reply: SessionEndReply): void {
  writer.u64(reply.session);
  writer.flag(reply.ended);
}

/** Reads the reply to a SESSION_END. @throws KvorumError FrameMalformed */
export function readSessionEndReply(body: BodyReader, header: ReplyHeader): SessionEndReply {
  const session = body.u64('session');
  const ended = body.flag('ended');
  return { ...header, session, ended };
}

/** Encodes the reply to a SESSION_LIST. */
export function putSessionListReply(writer: FrameWriter, reply: SessionListReply): void {
  writer.u64(reply.count);
  writer.u64(reply.answers);
  writer.u64(reply.answerBytes);
  writer.u32(reply.sessions.length);
  for (const { session, ttlSeconds, lastIndex, answers, answerBytes } of reply.sessions) {
    writer.u64(session);
    writer.u64(ttlSeconds);
    writer.u64(lastIndex);
    writer.u64(answers);
    writer.u64(answerBytes);
  }
}

/** Reads the reply to a SESSION_LIST. @throws KvorumError FrameMalformed */
export function readSessionListReply(body: BodyReader, header: ReplyHeader): SessionListReply {
  const count = body.u64('count');
  const answers = body.u64('answers');
  const answerBytes = body.u64('response bytes');
  const listed = body.count('sessions', LISTED_BYTES);
  const sessions = Array.from({ length: listed }, () => readListed(body));
  return { ...header, count, answers, answerBytes, sessions };
}

function readListed(body: BodyReader): SessionInfo {
  const session = body.u64('session');
  const ttlSeconds = body.u64('seconds');
  const lastIndex = body.u64('last index');
  const answers = body.u64('answers');
  const answerBytes = body.u64('response bytes');
  return { session, ttlSeconds, lastIndex, answers, answerBytes };
}
