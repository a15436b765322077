/**
 * The encoder and decoder for all client requests. See docs/internals/protocol.md#requests.
 *
 * decodeRequest also decodes writes, but a node that stores them uses command.ts, which copies them
 * out of the frame once.
 */

import {
  type AsRequest,
  ErrorCode,
  FrameType,
  KvorumError,
  type OwnRequest,
  type Request,
} from '../../../include/rpc.ts';
import { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putCommand, readWrite } from './command.ts';
import type { Codec } from './fields.ts';
import { putEnvelopeHeader, readEnvelopeHeader } from './login.ts';
import { REQUESTS, rowOf } from './request-table.ts';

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
  if (request.type === FrameType.As) {
    putEnvelopeHeader(writer, request);
    writer.u8(request.request.type);
    putRequest(writer, request.request);
  } else if (request.type === FrameType.Once) {
    putCommand(writer, request);
  } else if ('body' in request) {
    (REQUESTS[request.type].request as Codec<unknown> | undefined)?.put(writer, request.body);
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
  if (type === FrameType.Once) return readWrite(body, type);
  const row = rowOf(type);
  if (row === undefined) {
    throw new KvorumError(ErrorCode.FrameUnknown, `frame type ${type} is not a request`);
  }
  return (
    row.request === undefined ? { type } : { type, body: row.request.read(body) }
  ) as OwnRequest;
}
