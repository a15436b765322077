/**
 * JSON responses and `{"message":…}` errors for the v2 endpoints other than keys: members, users
 * and roles.
 */

import { HTTP_STATUS } from '../../../include/gateway.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { hasCode } from '../../base/errors.ts';
import { quote } from '../../base/go-json.ts';
import { statusOfError } from '../calls/call.ts';
import { type Exchange, type HttpHeaders, respondText, respondWith } from '../http/exchange.ts';

/** An error raised by the gateway rather than the node, with its HTTP status. */
export class MessageError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Errors that mean that the caller is not root or is not authenticated. */
const UNAUTHORIZED: readonly ErrorCode[] = [
  ...[ErrorCode.PermissionDenied, ErrorCode.UserEmpty, ErrorCode.AuthFailed],
  ...[ErrorCode.NoPasswordUser, ErrorCode.AuthOldRevision],
];

/** Sends a JSON response. */
export function respondJson(exchange: Exchange, status: number, text: string, more?: HttpHeaders) {
  respondWith(exchange, status, { 'content-type': 'application/json', ...more }, text);
}

/** Sends an error response. */
export function respondError(exchange: Exchange, error: unknown, more?: HttpHeaders): void {
  const [status, message] = statusAndMessage(error);
  // Do not reveal the cluster ID to an unauthorized client.
  const headers = status === 401 ? {} : more;
  respondJson(exchange, status, `{"message":${quote(message)}}`, headers);
}

/** Returns true if the request's method is in `methods`. Otherwise responds with 405. */
export function allowsMethod(exchange: Exchange, methods: readonly string[]): boolean {
  if (methods.includes(exchange.method)) return true;
  respondText(exchange, 405, 'Method Not Allowed\n', { allow: methods.join(',') });
  return false;
}

function statusAndMessage(error: unknown): [status: number, message: string] {
  if (error instanceof MessageError) return [error.status, error.message];
  if (error instanceof KvorumError && UNAUTHORIZED.includes(error.code)) {
    return [401, 'Insufficient credentials'];
  }
  const { code, message } = statusOfError(error);
  return [HTTP_STATUS[code] ?? 500, message];
}

/** Returns a `catch` handler that converts the node's error `code` to a v2 error. */
export function translate(
  code: ErrorCode,
  status: number,
  message: string,
): (error: unknown) => never {
  return (error) => {
    throw hasCode(error, code) ? new MessageError(status, message) : error;
  };
}
