/**
 * The encoder and decoder for all client requests. See docs/internals/protocol.md#requests.
 *
 * decodeRequest also decodes writes, but a node that stores them uses command.ts, which copies them
 * out of the frame once.
 */

import { LOG_LEVELS } from '../../../include/log.ts';
import {
  type AsRequest,
  ErrorCode,
  FrameType,
  KvorumError,
  type OwnRequest,
  type Request,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putAuthQuery, readAuthQuery } from './auth.ts';
import { isWriteType, putCommand, readWrite } from './command.ts';
import { putHashKvRequest, readHashKvRequest } from './hash.ts';
import { putRangeRequest, readStandaloneRange } from './key-value.ts';
import { putLeaseId, putTimeToLiveRequest, readLeaseId, readTimeToLiveRequest } from './lease.ts';
import {
  putEnvelopeHeader,
  putLoginRequest,
  readEnvelopeHeader,
  readLoginRequest,
} from './login.ts';
import {
  putMemberChangeRequest,
  putMemberListRequest,
  readMemberChangeRequest,
  readMemberListRequest,
} from './member.ts';
import { putSessionListRequest, readSessionListRequest } from './session.ts';
import { putTimesRequest, readTimesRequest } from './times.ts';
import { putV2Read, putV2Wait, readV2Read, readV2Wait } from './v2.ts';
import { putWatchCreateRequest, putWatchId, readWatchCreateRequest, readWatchId } from './watch.ts';

const body = new BodyReader();

/** Writes any request. @throws KvorumError RequestTooLarge: nothing was written */
export function writeRequest(writer: FrameWriter, id: number, request: Request): void {
  writer.begin(request.type, id);
  putRequest(writer, request);
  writer.end();
}

/**
 * Reads the body of any request. Keys and values are views of the frame.
 *
 * @throws KvorumError FrameUnknown, FrameMalformed, TooManyOperations
 */
export function decodeRequest(type: number, buffer: Buffer, start: number, end: number): Request {
  body.open(buffer, start, end);
  const request = type === FrameType.As ? readAsRequest() : readRequest(type);
  body.close();
  return request;
}

function putRequest(writer: FrameWriter, request: Request): void {
  switch (request.type) {
    case FrameType.Range:
      return putRangeRequest(writer, request.body);
    case FrameType.MoveLeader:
      assert(
        request.body.target >= 0,
        'a leadership transfer has a target node',
        request.body.target,
      );
      return writer.node(request.body.target);
    case FrameType.LeaseKeepAlive:
      return putLeaseId(writer, request.body);
    case FrameType.LeaseTimeToLive:
      return putTimeToLiveRequest(writer, request.body);
    case FrameType.WatchCreate:
      return putWatchCreateRequest(writer, request.body);
    case FrameType.WatchCancel:
      return putWatchId(writer, request.body);
    case FrameType.MemberList:
      return putMemberListRequest(writer, request.body);
    case FrameType.MemberChange:
      return putMemberChangeRequest(writer, request.body);
    case FrameType.LogLevel:
      return writer.u8(LOG_LEVELS.indexOf(request.body.level));
    case FrameType.HashKv:
      return putHashKvRequest(writer, request.body);
    case FrameType.Times:
      return putTimesRequest(writer, request.body);
    case FrameType.SessionList:
      return putSessionListRequest(writer, request.body);
    case FrameType.Login:
      return putLoginRequest(writer, request.body);
    case FrameType.AuthAsk:
      return putAuthQuery(writer, request.body);
    case FrameType.V2Read:
      return putV2Read(writer, request.body);
    case FrameType.V2Wait:
      return putV2Wait(writer, request.body);
    case FrameType.As:
      putEnvelopeHeader(writer, request);
      writer.u8(request.request.type);
      return putRequest(writer, request.request);
    case FrameType.Status:
    case FrameType.LeaseList:
    case FrameType.AlarmList:
    case FrameType.Metrics:
    case FrameType.Observe:
    case FrameType.Standing:
    case FrameType.LogTail:
    case FrameType.Defragment:
    case FrameType.WatchProgress:
    case FrameType.SnapshotSave:
      return;
    default:
      return putCommand(writer, request);
  }
}

/** Reads an AS envelope and its request. A login on behalf of another principal is rejected. */
function readAsRequest(): AsRequest {
  const envelopeHeader = readEnvelopeHeader(body);
  const request = readRequest(body.u8('type of request'));
  if (request.type !== FrameType.Login) return { type: FrameType.As, ...envelopeHeader, request };
  throw new KvorumError(ErrorCode.FrameUnknown, 'a login cannot be sent on behalf of another user');
}

function readRequest(type: number): OwnRequest {
  switch (type) {
    case FrameType.Range:
      return { type, body: readStandaloneRange(body) };
    case FrameType.MoveLeader:
      return { type, body: { target: body.node('target') } };
    case FrameType.LeaseKeepAlive:
      return { type, body: readLeaseId(body) };
    case FrameType.LeaseTimeToLive:
      return { type, body: readTimeToLiveRequest(body) };
    case FrameType.WatchCreate:
      return { type, body: readWatchCreateRequest(body) };
    case FrameType.WatchCancel:
      return { type, body: readWatchId(body) };
    case FrameType.MemberList:
      return { type, body: readMemberListRequest(body) };
    case FrameType.MemberChange:
      return { type, body: readMemberChangeRequest(body) };
    case FrameType.LogLevel:
      return { type, body: { level: LOG_LEVELS[body.choice('level', LOG_LEVELS.length - 1)]! } };
    case FrameType.HashKv:
      return { type, body: readHashKvRequest(body) };
    case FrameType.Times:
      return { type, body: readTimesRequest(body) };
    case FrameType.SessionList:
      return { type, body: readSessionListRequest(body) };
    case FrameType.Login:
      return { type, body: readLoginRequest(body) };
    case FrameType.AuthAsk:
      return { type, body: readAuthQuery(body) };
    case FrameType.V2Read:
      return { type, body: readV2Read(body) };
    case FrameType.V2Wait:
      return { type, body: readV2Wait(body) };
    case FrameType.Status:
    case FrameType.LeaseList:
    case FrameType.AlarmList:
    case FrameType.Metrics:
    case FrameType.Observe:
    case FrameType.Standing:
    case FrameType.LogTail:
    case FrameType.Defragment:
    case FrameType.WatchProgress:
    case FrameType.SnapshotSave:
      return { type };
    default:
      if (isWriteType(type)) return readWrite(body, type);
      throw new KvorumError(ErrorCode.FrameUnknown, `frame type ${type} is not a request`);
  }
}
