/** Stateless validation of a put, range or deletion, standalone or within a transaction. */

import {
  type DeleteRangeRequest,
  KEY_BYTES_MAX,
  type PutRequest,
  type RangeRequest,
  SortOrder,
  SortTarget,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';

/**
 * Bytes charged per transaction in addition to its contents: etcd's envelope, rounded up. This
 * exceeds the overhead of any put.
 */
export const REQUEST_OVERHEAD_BYTES = 64;

/**
 * Size of etcd's envelope for a put near the size limit: a header with a 64-bit number (14 bytes),
 * and the put's tag and length (4 bytes).
 */
const PUT_ENVELOPE_BYTES = 18;

const SORT_ORDERS: ReadonlySet<number> = new Set(Object.values(SortOrder));
const SORT_TARGETS: ReadonlySet<number> = new Set(Object.values(SortTarget));

/**
 * Returns the error for an invalid put, or 0.
 * @param bytesMax the request size limit, measured as etcd does
 */
export function checkPut(request: PutRequest, bytesMax: number): ErrorCode | 0 {
  const { key, value } = request;
  if (key.length === 0) return ErrorCode.KeyEmpty;
  if (request.ignoreValue && value.length > 0) return ErrorCode.ValueProvided;
  if (request.ignoreLease && request.lease !== 0n) return ErrorCode.LeaseProvided;
  if (key.length > KEY_BYTES_MAX) return ErrorCode.KeyTooLong;
  if (key.length + value.length + REQUEST_OVERHEAD_BYTES <= bytesMax) return 0;
  return putBytes(request) > bytesMax ? ErrorCode.RequestTooLarge : 0;
}

/** Returns the size of a put in etcd's replicated encoding, to which etcd applies its limit. */
function putBytes({ key, value, lease, prevKv, ignoreValue, ignoreLease }: PutRequest): number {
  const flags = [prevKv, ignoreValue, ignoreLease].filter((flag) => flag);
  const leaseBytes = lease === 0n ? 0 : 1 + varintBytes(BigInt.asUintN(64, lease));
  const fieldBytes = fieldOf(key) + fieldOf(value) + leaseBytes + 2 * flags.length;
  return PUT_ENVELOPE_BYTES + fieldBytes;
}

/** Returns the encoded size of a protobuf bytes field. An empty field is omitted. */
function fieldOf({ length }: Buffer): number {
  return length === 0 ? 0 : 1 + varintBytes(BigInt(length)) + length;
}

function varintBytes(value: bigint): number {
  return Math.max(1, Math.ceil(value.toString(2).length / 7));
}

/** Returns the error for an invalid range request, or 0. */
export function checkRange(request: RangeRequest): ErrorCode | 0 {
  if (request.key.length === 0) return ErrorCode.KeyEmpty;
  const isSortKnown = SORT_ORDERS.has(request.sortOrder) && SORT_TARGETS.has(request.sortTarget);
  return isSortKnown ? 0 : ErrorCode.InvalidSort;
}

/** Returns the error for an invalid deletion, or 0. @param bytesMax the request size limit */
export function checkDeleteRange(
  { key, rangeEnd }: DeleteRangeRequest,
  bytesMax: number,
): ErrorCode | 0 {
  if (key.length === 0) return ErrorCode.KeyEmpty;
  const sizeBytes = key.length + rangeEnd.length + REQUEST_OVERHEAD_BYTES;
  return sizeBytes > bytesMax ? ErrorCode.RequestTooLarge : 0;
}
