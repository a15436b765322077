/**
 * Codecs for writes, on the wire and in the log. An entry's data is the type byte and the unchanged
 * body of the request frame. Byte tables: docs/internals/protocol.md#requests, #log-entries.
 *
 * Only the leader proposes `Expire`, `LeaseCheckpoint`, `ClusterVersion`, `HashCheck` and
 * `V2Expire`. They are rejected from clients, whether alone or inside a ONCE. An AS envelope names
 * the principal of the write that it wraps.
 *
 * Decoded byte fields are views of the input.
 */

import {
  type Command,
  ErrorCode,
  FrameType,
  KvorumError,
  type LoggedCommand,
  type OnceCommand,
} from '../../../include/rpc.ts';
import { BodyReader, malformed } from '../frames/body-reader.ts';
import { encodeBody } from '../frames/encode-body.ts';
import { allocateEntryMemory } from '../frames/entry-memory.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putAlarmRequest, readAlarmRequest } from './alarm.ts';
import { putAuthRequest, readAuthRequest } from './auth.ts';
import {
  putCompactRequest,
  putDeleteRangeRequest,
  putPutRequest,
  readCompactRequest,
  readDeleteRangeRequest,
  readPutRequest,
} from './key-value.ts';
import {
  putCheckpointRequest,
  putExpireRequest,
  putLeaseGrantRequest,
  putLeaseId,
  readCheckpointRequest,
  readExpireRequest,
  readLeaseGrantRequest,
  readLeaseId,
} from './lease.ts';
import { putPrincipal, readLoggedPrincipal } from './login.ts';
import {
  putSessionEndRequest,
  putSessionMark,
  putSessionOpenRequest,
  readSessionEndRequest,
  readSessionMark,
  readSessionOpenRequest,
} from './session.ts';
import { putTxnRequest, readTxnRequest } from './txn.ts';
import { putV2Expire, putV2Write, readV2Expire, readV2Write } from './v2.ts';
import {
  putClusterVersion,
  putDowngradeRequest,
  readClusterVersion,
  readDowngradeRequest,
} from './version.ts';

const body = new BodyReader();

/** Returns whether this frame type is a client write. A Txn counts even if it only reads. */
export function isWriteType(type: number): boolean {
  switch (type) {
    case FrameType.Put:
    case FrameType.DeleteRange:
    case FrameType.Compact:
    case FrameType.Txn:
    case FrameType.LeaseGrant:
    case FrameType.LeaseRevoke:
    case FrameType.SessionOpen:
    case FrameType.SessionEnd:
    case FrameType.AlarmSet:
    case FrameType.Downgrade:
    case FrameType.Auth:
    case FrameType.V2Write:
    case FrameType.Once:
      return true;
    default:
      return false;
  }
}

/**
 * Copies a write out of its frame as log entry data: the type byte, then the body. The caller owns
 * the result. The body is not validated; see decodeWrite.
 *
 * @throws KvorumError FrameUnknown if the type is not a write that a client may send
 */
export function commandFromFrame(type: number, buffer: Buffer, start: number, end: number): Buffer {
  if (!isWriteType(type)) throw notAWriteError(type);
  const data = allocateEntryMemory(1 + end - start);
  data[0] = type;
  buffer.copy(data, 1, start, end);
  return data;
}

/**
 * Decodes a client's write from the copy that commandFromFrame made. Keys and values are views of
 * `data`.
 *
 * @throws KvorumError FrameMalformed, FrameUnknown, TooManyOperations: the client's fault
 */
export function decodeWrite(data: Buffer): Command | OnceCommand {
  body.open(data, 0, data.length);
  const write = readWrite(body, readType());
  body.close();
  return write;
}

/**
 * Reads the data of a log entry of type Command. Keys and values are views of `data`.
 *
 * @throws KvorumError FrameMalformed, FrameUnknown, TooManyOperations: the log holds a command that
 *   no node of this version would propose
 */
export function decodeCommand(data: Buffer): LoggedCommand {
  body.open(data, 0, data.length);
  const command = readLoggedCommand(readType());
  body.close();
  return command;
}

/** Encodes a command as log entry data, which the caller owns. The inverse of decodeCommand. */
export function encodeCommand(command: LoggedCommand): Buffer {
  return encodeBody((writer) => {
    writer.u8(command.type);
    putCommand(writer, command);
  }, allocateEntryMemory);
}

/** Encodes the body of a write into the open frame. */
export function putCommand(writer: FrameWriter, command: LoggedCommand): void {
  switch (command.type) {
    case FrameType.Put:
      return putPutRequest(writer, command.body);
    case FrameType.DeleteRange:
      return putDeleteRangeRequest(writer, command.body);
    case FrameType.Compact:
      return putCompactRequest(writer, command.body);
    case FrameType.Txn:
      return putTxnRequest(writer, command.body);
    case FrameType.LeaseGrant:
      return putLeaseGrantRequest(writer, command.body);
    case FrameType.LeaseRevoke:
      return putLeaseId(writer, command.body);
    case FrameType.SessionOpen:
      return putSessionOpenRequest(writer, command.body);
    case FrameType.SessionEnd:
      return putSessionEndRequest(writer, command.body);
    case FrameType.AlarmSet:
      return putAlarmRequest(writer, command.body);
    case FrameType.Downgrade:
      return putDowngradeRequest(writer, command.body);
    case FrameType.Auth:
      return putAuthRequest(writer, command.body);
    case FrameType.V2Write:
      return putV2Write(writer, command.body);
    case FrameType.Once:
      putSessionMark(writer, command.mark);
      writer.u8(command.command.type);
      return putCommand(writer, command.command);
    case FrameType.As:
      putPrincipal(writer, command.principal);
      writer.u8(command.command.type);
      return putCommand(writer, command.command);
    case FrameType.Expire:
      return putExpireRequest(writer, command.body);
    case FrameType.LeaseCheckpoint:
      return putCheckpointRequest(writer, command.body);
    case FrameType.ClusterVersion:
      return putClusterVersion(writer, command.body);
    case FrameType.V2Expire:
      return putV2Expire(writer, command.body);
    case FrameType.HashCheck:
      return;
  }
}

/**
 * Reads the body of a write that a client sent, to its end.
 *
 * @throws KvorumError FrameMalformed, FrameUnknown, TooManyOperations
 */
export function readWrite(body: BodyReader, type: number): Command | OnceCommand {
  if (type !== FrameType.Once) return readCommand(body, type);
  const mark = readSessionMark(body);
  const inner = body.u8('type of write');
  if (!isAllowedInSession(inner)) throw notAWriteError(inner);
  return { type, mark, command: readCommand(body, inner) };
}

/**
 * Returns whether a write may be wrapped in a ONCE. Opening or ending a session cannot be part of a
 * session, and idempotent writes need no sequence number.
 */
function isAllowedInSession(type: number): boolean {
  const isOfSessions = type === FrameType.SessionOpen || type === FrameType.SessionEnd;
  return !isOfSessions && type !== FrameType.AlarmSet && type !== FrameType.Downgrade;
}

function readType(): number {
  if (body.leftBytes === 0) throw malformed('command', 'empty');
  return body.u8('type');
}

function readLoggedCommand(type: number): LoggedCommand {
  switch (type) {
    case FrameType.Expire:
      return { type, body: readExpireRequest(body) };
    case FrameType.LeaseCheckpoint:
      return { type, body: readCheckpointRequest(body) };
    case FrameType.ClusterVersion:
      return { type, body: readClusterVersion(body) };
    case FrameType.V2Expire:
      return { type, body: readV2Expire(body) };
    case FrameType.HashCheck:
      return { type };
    case FrameType.As: {
      const principal = readLoggedPrincipal(body);
      return { type, principal, command: readWrite(body, body.u8('type of write')) };
    }
    default:
      return readWrite(body, type);
  }
}

function readCommand(body: BodyReader, type: number): Command {
  switch (type) {
    case FrameType.Put:
      return { type, body: readPutRequest(body) };
    case FrameType.DeleteRange:
      return { type, body: readDeleteRangeRequest(body) };
    case FrameType.Compact:
      return { type, body: readCompactRequest(body) };
    case FrameType.Txn:
      return { type, body: readTxnRequest(body) };
    case FrameType.LeaseGrant:
      return { type, body: readLeaseGrantRequest(body) };
    case FrameType.LeaseRevoke:
      return { type, body: readLeaseId(body) };
    case FrameType.SessionOpen:
      return { type, body: readSessionOpenRequest(body) };
    case FrameType.SessionEnd:
      return { type, body: readSessionEndRequest(body) };
    case FrameType.AlarmSet:
      return { type, body: readAlarmRequest(body) };
    case FrameType.Downgrade:
      return { type, body: readDowngradeRequest(body) };
    case FrameType.Auth:
      return { type, body: readAuthRequest(body) };
    case FrameType.V2Write:
      return { type, body: readV2Write(body) };
    default:
      throw notAWriteError(type);
  }
}

function notAWriteError(type: number): KvorumError {
  return new KvorumError(ErrorCode.FrameUnknown, `frame type ${type} is not a write`);
}
