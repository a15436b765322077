/**
 * How the JSON gateway tells errors: as the proxy of the release that it claims to be. 3.6 has a
 * newer one, which also answers unknown paths and methods in JSON.
 */

import { STATUS_CODES } from 'node:http';
import {
  type EtcdRelease,
  GrpcCode,
  HTTP_STATUS,
  type RpcStatus,
} from '../../../include/gateway.ts';
import { answerText, answerWith, type Exchange } from './exchange.ts';

/** What that newer proxy has for a call that its client gave up. */
const CLIENT_CLOSED = 499;

const JSON_TYPE = { 'content-type': 'application/json' };

/** The HTTP status of an error. */
export function httpStatusOf(code: GrpcCode, { isBefore36 }: EtcdRelease): number {
  if (code === GrpcCode.Canceled && !isBefore36) return CLIENT_CLOSED;
  return HTTP_STATUS[code] ?? 500;
}

/** Answers a call with an error. */
export function answerError(exchange: Exchange, release: EtcdRelease, status: RpcStatus): void {
  const { code, message } = status;
  // etcd 3.6 dropped `error`, but callers written for kvorum 0.1 or etcd 3.5 test for it.
  const body = { error: message, message, code };
  answerWith(exchange, httpStatusOf(code, release), JSON_TYPE, JSON.stringify(body));
}

/** The last line of a stream that ends with an error. */
export function errorLine({ code, message }: RpcStatus, release: EtcdRelease): string {
  const httpStatus = httpStatusOf(code, release);
  const http = { http_code: httpStatus, message, http_status: STATUS_CODES[httpStatus] };
  // etcd 3.6 has only `code` and `message`; the other fields stay for older callers.
  const newer = release.isBefore36 ? {} : { code };
  return `${JSON.stringify({ error: { ...newer, grpc_code: code, ...http } })}\n`;
}

/** Says that nothing is at a path: the JSON gateway, or Go's HTTP server around it. */
export function answerNotFound(exchange: Exchange, release: EtcdRelease, path: string): void {
  if (!path.startsWith('/v3/')) answerText(exchange, 404, '404 page not found\n');
  else if (release.isBefore36) answerText(exchange, 404, 'Not Found\n');
  else answerError(exchange, release, { code: GrpcCode.NotFound, message: 'Not Found' });
}

/** Says that a method of the JSON gateway wants a POST. */
export function answerNotAllowed(exchange: Exchange, release: EtcdRelease): void {
  const message = 'Method Not Allowed';
  if (release.isBefore36) answerText(exchange, 405, `${message}\n`);
  else answerError(exchange, release, { code: GrpcCode.Unimplemented, message });
}
