/**
 * Formats JSON gateway errors as the emulated etcd release's grpc-gateway does. etcd 3.6 has a
 * newer grpc-gateway, which also reports unknown paths and methods as JSON.
 */

import { STATUS_CODES } from 'node:http';
import {
  type EtcdRelease,
  GrpcCode,
  HTTP_STATUS,
  type RpcStatus,
} from '../../../include/gateway.ts';
import { type Exchange, respondText, respondWith } from '../http/exchange.ts';

/** The HTTP status that etcd 3.6 uses for a call cancelled by its client. */
const CLIENT_CLOSED = 499;

const JSON_TYPE = { 'content-type': 'application/json' };

/** Returns the HTTP status for a gRPC code. */
export function httpStatusOf(code: GrpcCode, { isBefore36 }: EtcdRelease): number {
  if (code === GrpcCode.Canceled && !isBefore36) return CLIENT_CLOSED;
  return HTTP_STATUS[code] ?? 500;
}

/** Sends an error response. */
export function respondError(exchange: Exchange, release: EtcdRelease, status: RpcStatus): void {
  const { code, message } = status;
  // etcd 3.6 dropped `error`, but callers written for etcd 3.5 test for it.
  const body = { error: message, message, code };
  respondWith(exchange, httpStatusOf(code, release), JSON_TYPE, JSON.stringify(body));
}

/** Returns the last line of a stream that ends with an error. */
export function errorLine({ code, message }: RpcStatus, release: EtcdRelease): string {
  const httpStatus = httpStatusOf(code, release);
  const http = { http_code: httpStatus, message, http_status: STATUS_CODES[httpStatus] };
  // etcd 3.6 has only `code` and `message`; the other fields stay for older callers.
  const newer = release.isBefore36 ? {} : { code };
  return `${JSON.stringify({ error: { ...newer, grpc_code: code, ...http } })}\n`;
}

/** Sends a 404 in the format of grpc-gateway, or of Go's HTTP server outside `/v3/`. */
export function respondNotFound(exchange: Exchange, release: EtcdRelease, path: string): void {
  if (!path.startsWith('/v3/')) respondText(exchange, 404, '404 page not found\n');
  else if (release.isBefore36) respondText(exchange, 404, 'Not Found\n');
  else respondError(exchange, release, { code: GrpcCode.NotFound, message: 'Not Found' });
}

/** Rejects a JSON gateway request whose method is not POST. */
export function respondNotAllowed(exchange: Exchange, release: EtcdRelease): void {
  const message = 'Method Not Allowed';
  if (release.isBefore36) respondText(exchange, 405, `${message}\n`);
  else respondError(exchange, release, { code: GrpcCode.Unimplemented, message });
}
