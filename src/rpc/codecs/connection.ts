/**
 * Codecs for connection-level frames: HELLO, ERROR, CANCEL, REDIRECT, FORWARD, COMMITTED,
 * PROPOSED, FOLLOWING, PING, PONG.
 * Byte tables: docs/internals/protocol.md#handshake, #control-frames.
 */

import { ANCESTORS_MAX, NO_NODE, type NodeId } from '../../../include/node.ts';
import { releaseOf } from '../../../include/release.ts';
import {
  ConnectionRole,
  ERROR_TEXT_BYTES_MAX,
  ERRORS,
  ErrorCode,
  FrameType,
  HELLO_MAGIC,
  type Hello,
  KvorumError,
  type Lineage,
  PROTOCOL_VERSION,
  type Redirect,
  WIRE_VERSION_MIN,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { type BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import * as f from './fields.ts';
import { decoderOf, NO_BODY, writerOf } from './frame-codec.ts';
import { putIntroduction, readIntroduction } from './introduction.ts';

const ROLE_MAX: number = ConnectionRole.Member;

/** Added to the code of an ERROR frame if the id of a rate limit follows. */
const HAS_LIMIT_ID = 0x8000;

/** An error that may name the rate limit that caused it. Only a member's own gateway gets that. */
export type LimitError = KvorumError & { readonly limitId?: number };

const LINEAGE = f.record<Lineage>({
  history: f.u64('history'),
  isUpgraded: f.flag('is upgraded'),
  ancestors: f.repeat(f.checked(f.u32('ancestors'), f.atMost(ANCESTORS_MAX)), f.u64('ancestor')),
});

export const REDIRECT = f.record<Redirect>({
  leaderId: f.node('leader id'),
  port: f.checked(f.u16('port', '1 to 65535'), (port) => port === 0 && '0 is not a valid port'),
  address: f.checked(
    f.text('address', 'Host name or IP address; not empty'),
    (address) => address === '' && 'empty',
  ),
});

/** Reads the code in an ERROR or WATCH_CANCELLED frame. */
export function readErrorCode(body: BodyReader): ErrorCode {
  return knownCode(body.u16('error code'));
}

function knownCode(code: number): ErrorCode {
  if (!ERRORS.has(code as ErrorCode)) throw malformed('error code', `${code} is unknown`);
  return code as ErrorCode;
}

/** Writes a HELLO frame. */
export function writeHello(writer: FrameWriter, hello: Hello): void {
  writer.begin(FrameType.Hello, 0);
  writer.u32(HELLO_MAGIC);
  writer.u16(hello.version);
  writer.u8(hello.role);
  writer.id64(hello.clusterId);
  writer.node(hello.nodeId);
  writer.node(hello.targetId);
  if (hello.introduction !== undefined) putIntroduction(writer, hello.introduction);
  if (hello.lineage !== undefined) LINEAGE.put(writer, hello.lineage);
  writer.end();
}

/**
 * Reads the body of a HELLO frame. The fields up to the target id are the same in every version.
 *
 * @throws KvorumError HelloExpected, VersionMismatch, FrameMalformed
 */
export const decodeHello = decoderOf({ read: readHello });

function readHello(body: BodyReader): Hello {
  if (body.u32('magic') !== HELLO_MAGIC) {
    throw new KvorumError(
      ErrorCode.HelloExpected,
      'HELLO lacks the magic number KVRM: is this a kvorum connection?',
    );
  }
  const version = body.u16('version');
  const role = body.choice('role', ROLE_MAX) as ConnectionRole;
  const clusterId = body.id64('cluster id');
  const nodeId = body.nodeOrNone('node id');
  const targetId = body.nodeOrNone('target id');
  if (version < WIRE_VERSION_MIN) throw tooOld(version, nodeId);
  const hello = { version, role, clusterId, nodeId, targetId };
  if (body.leftBytes === 0) return hello;
  if (role === ConnectionRole.Peer) return { ...hello, introduction: readIntroduction(body) };
  const isToClient = role === ConnectionRole.Client && nodeId !== NO_NODE;
  return isToClient ? { ...hello, lineage: LINEAGE.read(body) } : hello;
}

/** Creates the error for the HELLO of an unsupported release. A client sends NO_NODE. */
function tooOld(version: number, nodeId: NodeId): KvorumError {
  const oldest = releaseOf(WIRE_VERSION_MIN).name;
  const current = releaseOf(PROTOCOL_VERSION).name;
  const rule = `but kvorum ${current} requires ${WIRE_VERSION_MIN} (release ${oldest}) or later`;
  const text =
    nodeId === NO_NODE
      ? `this client uses protocol version ${version}, ${rule}: upgrade the client; ` +
        `if it implements the protocol itself, send version ${PROTOCOL_VERSION} in HELLO`
      : `node ${nodeId} uses protocol version ${version} (release ${releaseOf(version).name}), ` +
        `${rule}: stop all members of its cluster, upgrade them, and start them again`;
  return new KvorumError(ErrorCode.VersionMismatch, text);
}

/**
 * Writes an ERROR frame.
 *
 * @param id the rejected request, or 0 if the error applies to the connection
 * @param text truncated to ERROR_TEXT_BYTES_MAX
 * @param limitId see LimitError
 */
export function writeError(
  writer: FrameWriter,
  id: number,
  code: ErrorCode,
  text: string,
  limitId?: number,
): void {
  writer.begin(FrameType.Error, id);
  writer.u16(limitId === undefined ? code : code | HAS_LIMIT_ID);
  if (limitId !== undefined) writer.u32(limitId);
  writer.bytes(truncateText(text));
  writer.end();
}

/** Reads the body of an ERROR frame. @throws KvorumError FrameMalformed */
export const decodeError = decoderOf({
  read: (body): LimitError => {
    const marked = body.u16('error code');
    const code = knownCode(marked & ~HAS_LIMIT_ID);
    const limit = code === marked ? undefined : { limitId: body.u32('limit id') };
    const text = body.textOf('error text', body.leftBytes);
    return Object.assign(new KvorumError(code, text || undefined), limit);
  },
});

/** Writes a CANCEL frame, which cancels request `id`. */
export const writeCancel = writerOf(FrameType.Cancel, NO_BODY);

/** Checks that the body of a CANCEL frame is empty. @throws KvorumError FrameMalformed */
export const decodeCancel = decoderOf(NO_BODY);

/** Writes a REDIRECT frame as the response to request `id`. */
export function writeRedirect(writer: FrameWriter, id: number, redirect: Redirect): void {
  assert(redirect.port > 0, "the leader's port is valid", redirect.port);
  writer.begin(FrameType.Redirect, id);
  REDIRECT.put(writer, redirect);
  writer.end();
}

/** Reads the body of a REDIRECT frame. @throws KvorumError FrameMalformed */
export const decodeRedirect = decoderOf(REDIRECT);

/** Writes a FORWARD frame, which turns forwarding on or off for the connection's later requests. */
export function writeForward(writer: FrameWriter, isOn: boolean): void {
  writer.begin(FrameType.Forward, 0);
  writer.flag(isOn);
  writer.end();
}

/** Reads the body of a FORWARD frame. @throws KvorumError FrameMalformed */
export const decodeForward = decoderOf(f.flag('is on'));

/** Writes a COMMITTED frame. The responses that follow it concern no entry after `index`. */
export function writeCommitted(writer: FrameWriter, index: number): void {
  writer.begin(FrameType.Committed, 0);
  writer.u64(index);
  writer.end();
}

/** Reads the index in a COMMITTED frame. @throws KvorumError FrameMalformed */
export const decodeCommitted = decoderOf(f.u64('commit index'));

/** Writes a PROPOSED frame, which names the entry of forwarded request `id`. */
export function writeProposed(writer: FrameWriter, id: number, index: number, term: number): void {
  writer.begin(FrameType.Proposed, id);
  writer.u64(index);
  writer.u64(term);
  writer.end();
}

/** Reads the body of a PROPOSED frame. @throws KvorumError FrameMalformed */
export const decodeProposed = decoderOf(f.record({ index: f.u64('index'), term: f.u64('term') }));

/** Writes a FOLLOWING frame, with the term in which the sender follows the receiver, or 0. */
export function writeFollowing(writer: FrameWriter, term: number): void {
  writer.begin(FrameType.Following, 0);
  writer.u64(term);
  writer.end();
}

/** Reads the term in a FOLLOWING frame. @throws KvorumError FrameMalformed */
export const decodeFollowing = decoderOf(f.u64('term'));

/**
 * Writes a PING frame.
 *
 * @param stamp the sender's clock, 0 to 2^53 - 1; echoed in the PONG
 */
export function writePing(writer: FrameWriter, stamp: number): void {
  writer.begin(FrameType.Ping, 0);
  writer.u64(stamp);
  writer.end();
}

/** Writes a PONG frame, the response to a PING. */
export const writePong = writerOf(FrameType.Pong, f.u64('stamp'));

/** Reads the stamp of a PING or PONG. @throws KvorumError FrameMalformed */
export const decodeStamp = decoderOf(f.u64('stamp'));

/** Encodes an error text as UTF-8, truncated to the limit at a character boundary. */
function truncateText(text: string): Buffer {
  const bytes = Buffer.from(text, 'utf8');
  if (bytes.length <= ERROR_TEXT_BYTES_MAX) return bytes;
  let end = ERROR_TEXT_BYTES_MAX;
  while ((bytes[end]! & 0xc0) === 0x80) end -= 1;
  return bytes.subarray(0, end);
}
