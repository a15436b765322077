/**
 * Stateless validation of a transaction. Both branches are checked before anything runs, in etcd's
 * order: operation count, compares, operations, duplicate keys, size.
 */

import {
  type Compare,
  CompareResult,
  CompareTarget,
  OpKind,
  TXN_DEPTH_MAX,
  TXN_PARTS_MAX,
  type TxnOp,
  type TxnRequest,
} from '../../../include/kvstore.ts';
import type { Limits } from '../../../include/limits.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import {
  checkDeleteRange,
  checkPut,
  checkRange,
  REQUEST_OVERHEAD_BYTES,
} from './check-operation.ts';
import { writesTwice } from './duplicate-keys.ts';

/** Bytes counted for each compare and operation besides its key and value. */
const PART_OVERHEAD_BYTES = 16;

const RESULTS: ReadonlySet<number> = new Set(Object.values(CompareResult));
const TARGETS: ReadonlySet<number> = new Set(Object.values(CompareTarget));

/** Running totals over a transaction and all its nested transactions. */
type Totals = { parts: number; sizeBytes: number; readonly bytesMax: number };

/** The limits that apply to a transaction. */
export type TxnLimits = Pick<Limits, 'requestBytesMax' | 'txnOpsMax'>;

/** Returns the error for an invalid transaction, or 0. */
export function checkTxn(request: TxnRequest, limits: TxnLimits): ErrorCode | 0 {
  const bytesMax = limits.requestBytesMax;
  const totals: Totals = { parts: 0, sizeBytes: REQUEST_OVERHEAD_BYTES, bytesMax };
  const errorCode = checkLevel(request, limits.txnOpsMax, 1, totals);
  if (errorCode !== 0) return errorCode;
  if (writesTwice(request)) return ErrorCode.DuplicateKey;
  return totals.sizeBytes > bytesMax ? ErrorCode.RequestTooLarge : 0;
}

/**
 * Checks a transaction and its nested transactions.
 * @param opsMax most entries of each of its three lists
 * @param depth 1 for the outermost
 */
function checkLevel(
  request: TxnRequest,
  opsMax: number,
  depth: number,
  totals: Totals,
): ErrorCode | 0 {
  const { compares, success, failure } = request;
  const longest = Math.max(compares.length, success.length, failure.length);
  totals.parts += compares.length + success.length + failure.length;
  if (longest > opsMax || depth > TXN_DEPTH_MAX || totals.parts > TXN_PARTS_MAX) {
    return ErrorCode.TooManyOperations;
  }
  for (const compare of compares) {
    const errorCode = checkCompare(compare);
    if (errorCode !== 0) return errorCode;
    const { key, rangeEnd, value } = compare;
    totals.sizeBytes += key.length + rangeEnd.length + value.length + PART_OVERHEAD_BYTES;
  }
  for (const ops of [success, failure]) {
    for (const op of ops) {
      const errorCode = checkOp(op, opsMax - longest, depth, totals);
      if (errorCode !== 0) return errorCode;
    }
  }
  return 0;
}

/** @param opsMax the remaining list length limit for a nested transaction */
function checkOp(op: TxnOp, opsMax: number, depth: number, totals: Totals): ErrorCode | 0 {
  totals.sizeBytes += PART_OVERHEAD_BYTES;
  switch (op.kind) {
    case OpKind.Range:
      totals.sizeBytes += op.request.key.length + op.request.rangeEnd.length;
      return checkRange(op.request);
    case OpKind.Put:
      totals.sizeBytes += op.request.key.length + op.request.value.length;
      return checkPut(op.request, totals.bytesMax);
    case OpKind.DeleteRange:
      totals.sizeBytes += op.request.key.length + op.request.rangeEnd.length;
      return checkDeleteRange(op.request, totals.bytesMax);
    case OpKind.Txn:
      return checkLevel(op.request, opsMax, depth + 1, totals);
  }
}

/**
 * Rejects unknown enum values. etcd treats an unknown target as equal, an unknown result as true.
 */
function checkCompare({ key, target, result }: Compare): ErrorCode | 0 {
  if (key.length === 0) return ErrorCode.KeyEmpty;
  return TARGETS.has(target) && RESULTS.has(result) ? 0 : ErrorCode.InvalidCompare;
}
