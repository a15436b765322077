/**
 * Codecs for transactions and their results. See docs/internals/protocol.md#requests.
 *
 * An operation is encoded as its kind, its length and the body of the equivalent request. Nesting
 * depth and the total count are limited here before anything is allocated, because a 2 MiB frame
 * could hold 200,000 operations. The limit per list is configured per member and is enforced by
 * request validation.
 *
 * Decoded byte fields are views of the frame.
 */

import {
  type Compare,
  CompareResult,
  CompareTarget,
  OpKind,
  TXN_DEPTH_MAX,
  TXN_PARTS_MAX,
  type TxnOp,
  type TxnOpResult,
  type TxnRequest,
  type TxnResult,
} from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { type BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import {
  putDeleteRangeRequest,
  putDeleteRangeResult,
  putPutRequest,
  putPutResult,
  putRangeRequest,
  putRangeResult,
  readDeleteRangeRequest,
  readDeleteRangeResult,
  readPutRequest,
  readPutResult,
  readRangeRequest,
  readRangeResult,
} from './key-value.ts';

/** Bytes of the shortest compare, that of a value: target, result, three lengths. */
const COMPARE_BYTES_MIN = 14;

/** Bytes of the shortest operation, a deletion: kind, length, flag, length of the key. */
const OP_BYTES_MIN = 10;

/** Bytes of the shortest result, that of a put: kind, revision, flag. */
const RESULT_BYTES_MIN = 10;

const TARGET_MAX: number = CompareTarget.Lease;
const RESULT_MAX: number = CompareResult.NotEqual;
const KIND_MAX: number = OpKind.Txn;

const NO_BYTES: Buffer = Buffer.alloc(0);

/** The decoder's state: how many more compares and operations are allowed, and the depth. */
type DecodeState = { readonly body: BodyReader; partsLeft: number; depth: number };

// ---- requests ----

/** Encodes the body of a TXN into the open frame. */
export function putTxnRequest(writer: FrameWriter, txn: TxnRequest): void {
  const { compares } = txn;
  writer.u32(compares.length);
  for (let slot = 0; slot < compares.length; slot += 1) putCompare(writer, compares[slot]!);
  putOps(writer, txn.success);
  putOps(writer, txn.failure);
}

/** Reads the body of a TXN. @throws KvorumError FrameMalformed, TooManyOperations */
export function readTxnRequest(body: BodyReader): TxnRequest {
  return readTxn({ body, partsLeft: TXN_PARTS_MAX, depth: 0 });
}

function readTxn(state: DecodeState): TxnRequest {
  state.depth += 1;
  if (state.depth > TXN_DEPTH_MAX) throw new KvorumError(ErrorCode.TooManyOperations);
  const compares = readCompares(state);
  const success = readOps(state);
  const failure = readOps(state);
  state.depth -= 1;
  return { compares, success, failure };
}

function putCompare(writer: FrameWriter, compare: Compare): void {
  writer.u8(compare.target);
  writer.u8(compare.result);
  if (compare.target === CompareTarget.Value) writer.sized(compare.value);
  else if (compare.target === CompareTarget.Lease) writer.lease(compare.lease);
  else writer.i64(compare.counter);
  writer.sized(compare.key);
  writer.sized(compare.rangeEnd);
}

function readCompares(state: DecodeState): readonly Compare[] {
  const { body } = state;
  const count = countOf(state, 'compares', COMPARE_BYTES_MIN);
  const compares: Compare[] = [];
  for (let slot = 0; slot < count; slot += 1) {
    const target = body.choice('compare target', TARGET_MAX) as CompareTarget;
    const result = body.choice('compare result', RESULT_MAX) as CompareResult;
    const isValue = target === CompareTarget.Value;
    const isLease = target === CompareTarget.Lease;
    const value = isValue ? body.sized('value compared') : NO_BYTES;
    const lease = isLease ? body.lease('lease compared') : 0n;
    const counter = isValue || isLease ? 0 : body.i64('counter compared');
    const key = body.sized('key compared');
    const rangeEnd = body.sized('end of range compared');
    compares.push({ key, rangeEnd, result, target, counter, value, lease });
  }
  return compares;
}

function putOps(writer: FrameWriter, ops: readonly TxnOp[]): void {
  writer.u32(ops.length);
  for (let slot = 0; slot < ops.length; slot += 1) {
    const op = ops[slot]!;
    writer.u8(op.kind);
    writer.beginPart();
    if (op.kind === OpKind.Range) putRangeRequest(writer, op.request);
    else if (op.kind === OpKind.Put) putPutRequest(writer, op.request);
    else if (op.kind === OpKind.DeleteRange) putDeleteRangeRequest(writer, op.request);
    else putTxnRequest(writer, op.request);
    writer.endPart();
  }
}

function readOps(state: DecodeState): readonly TxnOp[] {
  const { body } = state;
  const count = countOf(state, 'operations', OP_BYTES_MIN);
  const ops: TxnOp[] = [];
  for (let slot = 0; slot < count; slot += 1) {
    const kind = body.choice('kind of operation', KIND_MAX) as OpKind;
    const outerEnd = body.enter('operation');
    ops.push(readOp(state, kind));
    body.leave(outerEnd);
  }
  return ops;
}

function readOp(state: DecodeState, kind: OpKind): TxnOp {
  switch (kind) {
    case OpKind.Range:
      return { kind, request: readRangeRequest(state.body) };
    case OpKind.Put:
      return { kind, request: readPutRequest(state.body) };
    case OpKind.DeleteRange:
      return { kind, request: readDeleteRangeRequest(state.body) };
    case OpKind.Txn:
      return { kind, request: readTxn(state) };
  }
}

/** Reads a count. Exceeding the transaction's limit fails the request, not the connection. */
function countOf(state: DecodeState, field: string, elementBytes: number): number {
  const count = state.body.count(field, elementBytes);
  state.partsLeft -= count;
  if (state.partsLeft >= 0) return count;
  throw new KvorumError(ErrorCode.TooManyOperations);
}

// ---- results ----

/** Encodes the result of a transaction, without its revision. */
export function putTxnResult(writer: FrameWriter, result: Omit<TxnResult, 'revision'>): void {
  writer.flag(result.succeeded);
  writer.u32(result.results.length);
  for (let slot = 0; slot < result.results.length; slot += 1) {
    const op = result.results[slot]!;
    writer.u8(op.kind);
    writer.u64(op.result.revision);
    if (op.kind === OpKind.Range) putRangeResult(writer, op.result);
    else if (op.kind === OpKind.Put) putPutResult(writer, op.result);
    else if (op.kind === OpKind.DeleteRange) putDeleteRangeResult(writer, op.result);
    else putTxnResult(writer, op.result);
  }
}

/** Reads the result of a transaction. @throws KvorumError FrameMalformed */
export function readTxnResult(body: BodyReader, revision: number): TxnResult {
  return readResult(body, revision, 1);
}

function readResult(body: BodyReader, revision: number, depth: number): TxnResult {
  if (depth > TXN_DEPTH_MAX)
    throw malformed('results', `nesting depth ${depth} exceeds the limit of ${TXN_DEPTH_MAX}`);
  const succeeded = body.flag('succeeded');
  const count = body.count('results', RESULT_BYTES_MIN);
  const results: TxnOpResult[] = [];
  for (let slot = 0; slot < count; slot += 1) results.push(readOpResult(body, depth));
  return { revision, succeeded, results };
}

function readOpResult(body: BodyReader, depth: number): TxnOpResult {
  const kind = body.choice('kind of result', KIND_MAX) as OpKind;
  const revision = body.u64('revision');
  switch (kind) {
    case OpKind.Range:
      return { kind, result: readRangeResult(body, revision) };
    case OpKind.Put:
      return { kind, result: readPutResult(body, revision) };
    case OpKind.DeleteRange:
      return { kind, result: readDeleteRangeResult(body, revision) };
    case OpKind.Txn:
      return { kind, result: readResult(body, revision, depth + 1) };
  }
}
