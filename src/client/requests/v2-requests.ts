/** Converts the library's v2 arguments into wire requests. */

import type { Bytes, V2DeleteOptions, V2PutOptions } from '../../../include/client.ts';
import {
  NO_V2_TIME,
  V2_PATH_BYTES_MAX,
  V2_PATH_NAMES_MAX,
  V2_TTL_SECONDS_MAX,
  V2Method,
  type V2WriteRequest,
} from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { integer, toBuffer } from './key-requests.ts';

const NO_BYTES: Buffer = Buffer.alloc(0);

/**
 * Normalizes a path as etcd does: `a//b/../c/` becomes `/a/c`.
 *
 * @throws KvorumError KeyTooLong, with the limit in the message
 */
export function cleanPath(path: string): string {
  const names: string[] = [];
  for (const name of path.split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  const clean = `/${names.join('/')}`;
  const sizeBytes = Buffer.byteLength(clean);
  if (sizeBytes > V2_PATH_BYTES_MAX) {
    const reason = `kvorum: a path of ${sizeBytes} bytes exceeds the limit of ${V2_PATH_BYTES_MAX}`;
    throw new KvorumError(ErrorCode.KeyTooLong, reason);
  }
  if (names.length > V2_PATH_NAMES_MAX) {
    const depth = names.length;
    const reason = `kvorum: a path of ${depth} segments exceeds the limit of ${V2_PATH_NAMES_MAX}`;
    throw new KvorumError(ErrorCode.KeyTooLong, reason);
  }
  return clean;
}

/** Builds a v2 request that writes or creates a file or directory. */
export function v2PutRequest(
  method: V2Method,
  path: string,
  value: Bytes,
  options: V2PutOptions,
): V2WriteRequest {
  const { ttlSeconds } = options;
  if (ttlSeconds !== undefined && ttlSeconds > V2_TTL_SECONDS_MAX) {
    const reason = `ttlSeconds: ${ttlSeconds} exceeds the limit of ${V2_TTL_SECONDS_MAX}`;
    throw new KvorumError(ErrorCode.FrameMalformed, reason);
  }
  return {
    method,
    path: cleanPath(path),
    value: toBuffer(value),
    isDirectory: options.directory ?? false,
    isRecursive: false,
    isRefresh: options.refresh ?? false,
    prevExist: options.prevExist,
    prevValue: toBuffer(options.prevValue ?? NO_BYTES),
    prevIndex: integer('prevIndex', options.prevIndex),
    ttlSeconds: ttlSeconds === undefined ? undefined : integer('ttlSeconds', ttlSeconds),
    time: NO_V2_TIME,
  };
}

/** Builds a v2 delete request. */
export function v2DeleteRequest(path: string, options: V2DeleteOptions): V2WriteRequest {
  return {
    method: V2Method.Delete,
    path: cleanPath(path),
    value: NO_BYTES,
    isDirectory: options.directory ?? false,
    isRecursive: options.recursive ?? false,
    isRefresh: false,
    prevExist: undefined,
    prevValue: toBuffer(options.prevValue ?? NO_BYTES),
    prevIndex: integer('prevIndex', options.prevIndex),
    ttlSeconds: undefined,
    time: NO_V2_TIME,
  };
}
