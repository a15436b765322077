/**
 * Converts the library's transactions into wire requests.
 *
 * The builders throw KvorumError FrameMalformed and name the invalid element by its path, such as
 * `then[2].txn.when[0]`. Checks that only a node can make, such as the limit on the number of
 * operations, are left to the node.
 */

import type {
  Bytes,
  CompareOperator,
  Condition,
  Expected,
  Operation,
  SwapReply,
  Transaction,
} from '../../../include/client.ts';
import {
  type Compare,
  CompareResult,
  CompareTarget,
  OpKind,
  TXN_DEPTH_MAX,
  type TxnOp,
  type TxnRequest,
} from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError, type TxnReply } from '../../../include/rpc.ts';
import { TYPES, wrongType } from './argument-checks.ts';
import {
  deleteRequest,
  integer,
  leaseOf,
  putRequest,
  rangeRequest,
  spanOf,
  toBuffer,
} from './key-requests.ts';

const COMPARE_RESULTS: ReadonlyMap<CompareOperator, CompareResult> = new Map<
  CompareOperator,
  CompareResult
>([
  ['=', CompareResult.Equal],
  ['!=', CompareResult.NotEqual],
  ['<', CompareResult.Less],
  ['>', CompareResult.Greater],
]);

/** The fields that a condition can compare, with their wire values. */
const TARGETS = [
  ['version', CompareTarget.Version],
  ['createRevision', CompareTarget.Create],
  ['modRevision', CompareTarget.Mod],
  ['value', CompareTarget.Value],
  ['lease', CompareTarget.Lease],
] as const;

/** The kinds of operation. */
const KINDS = ['put', 'get', 'delete', 'txn'] as const;

const NO_BYTES: Buffer = Buffer.alloc(0);

/** Builds a transaction request. */
export function txnRequest(transaction: Transaction): TxnRequest {
  return buildTxn(transaction, '', 1);
}

/** Builds a transaction that runs `put` if the key is as expected, and otherwise reads the key. */
export function swapRequest(key: Bytes, expected: Expected, put: TxnOp): TxnRequest {
  return {
    compares: [buildCompare(conditionOf(key, expected), 'expected')],
    success: [put],
    failure: [{ kind: OpKind.Range, request: rangeRequest(key, {}) }],
  };
}

/** Converts a transaction response into a compare-and-swap result. */
export function swapReply(reply: TxnReply): SwapReply {
  const [read] = reply.results;
  const current = read?.kind === OpKind.Range ? read.result.kvs[0] : undefined;
  return { succeeded: reply.succeeded, revision: reply.revision, current };
}

function buildTxn(transaction: Transaction, path: string, depth: number): TxnRequest {
  if (depth > TXN_DEPTH_MAX) {
    const reason = `transactions can be nested at most ${TXN_DEPTH_MAX} levels deep`;
    throw new KvorumError(ErrorCode.TooManyOperations, `${path.slice(0, 64)}…: ${reason}`);
  }
  const { when = [], then: success = [], otherwise = [] } = transaction;
  return {
    compares: when.map((each, at) => buildCompare(each, `${path}when[${at}]`)),
    success: success.map((each, at) => buildOperation(each, `${path}then[${at}]`, depth)),
    failure: otherwise.map((each, at) => buildOperation(each, `${path}otherwise[${at}]`, depth)),
  };
}

function buildCompare(condition: Condition, path: string): Compare {
  if (condition.key === undefined) throw malformed(path, 'the condition has no key');
  const given = TARGETS.filter(([name]) => condition[name] !== undefined);
  const [first] = given;
  if (first === undefined || given.length > 1) {
    const names = TARGETS.map(([name]) => name).join(', ');
    const found = given.length === 0 ? 'none' : given.map(([name]) => name).join(' and ');
    throw malformed(path, `expected one operand of ${names}; found ${found}`);
  }
  const operator = condition.operator ?? '=';
  const result = COMPARE_RESULTS.get(operator);
  if (result === undefined) {
    throw malformed(path, `operator ${JSON.stringify(operator)} is not one of = != < >`);
  }
  const [name, target] = first;
  const isCounter = name !== 'value' && name !== 'lease';
  return {
    ...spanOf(condition.key, condition),
    result,
    target,
    counter: isCounter ? integer(`${path}.${name}`, condition[name]) : 0,
    value: condition.value === undefined ? NO_BYTES : toBuffer(condition.value),
    lease: leaseOf(condition.lease),
  };
}

function buildOperation(operation: Operation, path: string, depth: number): TxnOp {
  const given = KINDS.filter((kind) => kind in operation);
  if (given.length !== 1) {
    const found = given.length === 0 ? 'none' : given.join(' and ');
    throw malformed(path, `expected one of ${KINDS.join(', ')}; found ${found}`);
  }
  if ('put' in operation) {
    const request = putRequest(operation.put, operation.value ?? NO_BYTES, operation);
    return { kind: OpKind.Put, request };
  }
  if ('get' in operation) {
    return { kind: OpKind.Range, request: rangeRequest(operation.get, operation) };
  }
  if ('delete' in operation) {
    return { kind: OpKind.DeleteRange, request: deleteRequest(operation.delete, operation) };
  }
  const request = buildTxn(operation.txn, `${path}.txn.`, depth + 1);
  return { kind: OpKind.Txn, request };
}

function conditionOf(key: Bytes, expected: Expected): Condition {
  if (!TYPES.object.accepts(expected)) {
    throw wrongType('expected', 'an object such as { value } or { absent: true }', expected);
  }
  if (!('absent' in expected)) return { ...expected, key };
  if (!expected.absent) throw malformed('expected.absent', 'the only valid value is true');
  return { key, createRevision: 0 };
}

function malformed(path: string, reason: string): KvorumError {
  return new KvorumError(ErrorCode.FrameMalformed, `malformed transaction: ${path}: ${reason}`);
}
