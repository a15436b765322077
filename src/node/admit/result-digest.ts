/**
 * Sums up the result of a write, so that a follower can compare its own with the leader's without
 * keeping either. It covers what depends on the stored data. A pair counts by its revisions,
 * because each record's checksum already guards its bytes.
 */

import { type KeyValue, OpKind, type TxnOpResult } from '../../../include/kvstore.ts';
import { ERRORS, ErrorCode, FrameType, type Reply, Retry } from '../../../include/rpc.ts';

/** The final errors that a leader can also send in place of a response that it has. */
const UNDELIVERED: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.AnswerForgotten,
  ErrorCode.Cancelled,
  ErrorCode.ReplyTooLarge,
]);

/** Returns the digest of a proposed write's response, or undefined if it may not be its result. */
export function digestOf(response: Reply | { readonly code: ErrorCode }): number | undefined {
  if ('code' in response) {
    const { code } = response;
    return ERRORS.get(code)?.retry === Retry.Never && !UNDELIVERED.has(code) ? code : undefined;
  }
  switch (response.type) {
    case FrameType.Put:
      return addOp(0, { kind: OpKind.Put, result: response.body });
    case FrameType.DeleteRange:
      return addOp(0, { kind: OpKind.DeleteRange, result: response.body });
    case FrameType.Txn:
      return addOp(0, { kind: OpKind.Txn, result: response.body });
    case FrameType.LeaseGrant:
    case FrameType.LeaseRevoke:
      return add(0, response.body.revision);
    default:
      return undefined;
  }
}

function addOp(digest: number, { kind, result }: TxnOpResult): number {
  const sum = add(digest, result.revision);
  switch (kind) {
    case OpKind.Put:
      return result.prevKv === undefined ? sum : addPair(sum, result.prevKv);
    case OpKind.DeleteRange:
      return result.prevKvs.reduce(addPair, add(sum, result.deleted));
    case OpKind.Range:
      return result.kvs.reduce(addPair, add(sum, result.count));
    case OpKind.Txn:
      return result.results.reduce(addOp, add(sum, Number(result.succeeded)));
  }
}

function addPair(digest: number, { createRevision, modRevision, version }: KeyValue): number {
  return add(add(add(digest, createRevision), modRevision), version);
}

/** Mixes in the low 32 bits of a number. The odd factor keeps any single difference. */
function add(digest: number, value: number): number {
  return Math.imul((digest + 1) ^ value, 0x9e37_79b1);
}
