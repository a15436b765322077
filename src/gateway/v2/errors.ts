/**
 * etcd's v2 error codes, with the message and HTTP status of each. Codes that no etcd 3 release
 * sends are omitted.
 */

import { statusOf } from '../../../include/gateway.ts';
import { ErrorCode, type KvorumError } from '../../../include/rpc.ts';
import { quote } from '../../base/go-json.ts';
import { type Exchange, type HttpHeaders, respondWith } from '../http/exchange.ts';

/** The v2 error codes by name. */
export const KeysErrorCode = {
  KeyNotFound: 100,
  CompareFailed: 101,
  NotAFile: 102,
  NotADirectory: 104,
  KeyExists: 105,
  RootIsReadOnly: 107,
  DirectoryNotEmpty: 108,
  Unauthorized: 110,
  PrevValueEmpty: 201,
  TtlNotANumber: 202,
  IndexNotANumber: 203,
  InvalidField: 209,
  InvalidForm: 210,
  RefreshWithValue: 211,
  RefreshWithoutTtl: 212,
  RaftInternal: 300,
  DuringElection: 301,
  WatcherCleared: 400,
  EventCleared: 401,
} as const;
/** One of the values of KeysErrorCode. */
export type KeysErrorCode = (typeof KeysErrorCode)[keyof typeof KeysErrorCode];

/** The message and HTTP status of each error code. */
export const V2_ERRORS: ReadonlyMap<number, readonly [message: string, status: number]> = new Map([
  [KeysErrorCode.KeyNotFound, ['Key not found', 404]],
  [KeysErrorCode.CompareFailed, ['Compare failed', 412]],
  [KeysErrorCode.NotAFile, ['Not a file', 403]],
  [KeysErrorCode.NotADirectory, ['Not a directory', 400]],
  [KeysErrorCode.KeyExists, ['Key already exists', 412]],
  [KeysErrorCode.RootIsReadOnly, ['Root is read only', 400]],
  [KeysErrorCode.DirectoryNotEmpty, ['Directory not empty', 403]],
  [KeysErrorCode.Unauthorized, ['The request requires user authentication', 401]],
  [KeysErrorCode.PrevValueEmpty, ['PrevValue is Required in POST form', 400]],
  [KeysErrorCode.TtlNotANumber, ['The given TTL in POST form is not a number', 400]],
  [KeysErrorCode.IndexNotANumber, ['The given index in POST form is not a number', 400]],
  [KeysErrorCode.InvalidField, ['Invalid field', 400]],
  [KeysErrorCode.InvalidForm, ['Invalid POST form', 400]],
  [KeysErrorCode.RefreshWithValue, ['Value provided on refresh', 400]],
  [KeysErrorCode.RefreshWithoutTtl, ['A TTL must be provided on refresh', 400]],
  [KeysErrorCode.RaftInternal, ['Raft Internal Error', 500]],
  [KeysErrorCode.DuringElection, ['During Leader Election', 500]],
  [KeysErrorCode.WatcherCleared, ['watcher is cleared due to etcd recovery', 400]],
  [KeysErrorCode.EventCleared, ['The event in requested index is outdated and cleared', 400]],
]);

/** The error of a failed `/v2/keys` request. */
export type KeysError = {
  readonly errorCode: number;
  readonly cause: string;
  /** The v2 store's index at the time of the error; 0 if the store was not consulted. */
  readonly index: number;
  /** Replaces the HTTP status of the error code. */
  readonly status?: number | undefined;
};

/** A malformed request. */
export class RequestError extends Error {
  readonly keysError: KeysError;

  constructor(errorCode: KeysErrorCode, cause: string) {
    super(cause);
    this.keysError = { errorCode, cause, index: 0 };
  }
}

/** Returns the HTTP status and body for a v2 error. */
export function formatKeysError({
  errorCode,
  cause,
  index,
}: KeysError): [status: number, text: string] {
  const [message, status] = V2_ERRORS.get(errorCode) ?? ['', 400];
  const reason = cause === '' ? '' : `,"cause":${quote(cause)}`;
  const text = `{"errorCode":${errorCode},"message":${quote(message)}${reason},"index":${index}}\n`;
  return [status, text];
}

/** Sends a v2 error response. @param more additional headers */
export function respondKeysError(
  exchange: Exchange,
  clusterId: string,
  keysError: KeysError,
  more?: HttpHeaders,
): void {
  const [status, text] = formatKeysError(keysError);
  const headers = {
    'content-type': 'application/json',
    'x-etcd-cluster-id': clusterId,
    'x-etcd-index': String(keysError.index),
    ...more,
  };
  respondWith(exchange, keysError.status ?? status, headers, text);
}

/** Returns the headers of a successful `/v2/keys` response. */
export function keysHeaders(
  clusterId: string,
  index: number,
  logIndex: number,
  term: number,
): HttpHeaders {
  return {
    'content-type': 'application/json',
    'x-etcd-cluster-id': clusterId,
    'x-etcd-index': String(index),
    'x-raft-index': String(logIndex),
    'x-raft-term': String(term),
  };
}

/** Errors that mean that the caller lacks permission or is not authenticated. */
const UNAUTHORIZED: ReadonlySet<ErrorCode> = new Set([
  ...[ErrorCode.PermissionDenied, ErrorCode.UserEmpty, ErrorCode.UserNotFound],
  ...[ErrorCode.AuthFailed, ErrorCode.NoPasswordUser, ErrorCode.AuthOldRevision],
]);

/** Errors caused by a request that violates a size limit or is malformed. */
const BEYOND_LIMITS: ReadonlySet<ErrorCode> = new Set([
  ...[ErrorCode.KeyTooLong, ErrorCode.KeyEmpty, ErrorCode.FrameTooLong],
  ...[ErrorCode.RequestTooLarge, ErrorCode.FrameMalformed],
]);

/** HTTP statuses for an operator's restrictions. After a 500, a client would try other members. */
const RESTRICTED: ReadonlyMap<ErrorCode, number> = new Map([
  [ErrorCode.RateLimited, 429],
  [ErrorCode.TooManyWatches, 429],
  [ErrorCode.ClientBlocked, 403],
  [ErrorCode.ReadOnlyCopy, 403],
]);

/** Maps a node error, which has no v2 code of its own, to the closest v2 error. */
export function keysErrorOf({ code, message }: KvorumError): KeysError {
  if (UNAUTHORIZED.has(code)) {
    return { errorCode: KeysErrorCode.Unauthorized, cause: 'Insufficient credentials', index: 0 };
  }
  if (BEYOND_LIMITS.has(code)) {
    return { errorCode: KeysErrorCode.InvalidField, cause: message, index: 0 };
  }
  return {
    errorCode: KeysErrorCode.RaftInternal,
    cause: statusOf(code, message).message,
    index: 0,
    status: RESTRICTED.get(code),
  };
}
