/**
 * Runs read-only transactions in steps (reads/steps.ts). The first step evaluates the compares, and
 * all ranges are read at the revision of that step.
 */

import {
  OpKind,
  type TxnOpResult,
  type TxnRequest,
  type TxnResult,
} from '../../../include/kvstore.ts';
import type { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { PAIR_BYTES } from '../reads/pair-list.ts';
import { readRange } from '../reads/range.ts';
import type { StepBudget, Steps } from '../reads/steps.ts';
import { checkRanges, choosePath, type TxnPath } from './txn.ts';

/** A read-only transaction in progress. */
type Run = {
  readonly budget: StepBudget;
  /** The store's revision when the transaction started. */
  readonly revision: number;
  /** Bytes by which the response may still grow. */
  bytesLeft: number;
};

/**
 * Serves a transaction whose operations are all ranges.
 * @param bytesMax most bytes to collect; a larger response fails with ReplyTooLarge
 */
export function* readTxn(
  budget: StepBudget,
  request: TxnRequest,
  bytesMax: number,
): Steps<TxnResult | ErrorCode> {
  const state = budget.state();
  const txnPath = choosePath(state, request);
  const errorCode = checkRanges(state, txnPath, true);
  if (errorCode !== 0) return errorCode;
  return yield* readPath({ budget, revision: state.revision, bytesLeft: bytesMax }, txnPath);
}

function* readPath(run: Run, txnPath: TxnPath): Steps<TxnResult | ErrorCode> {
  const { budget, revision } = run;
  const results: TxnOpResult[] = [];
  let nested = 0;
  for (const op of txnPath.ops) {
    if (op.kind === OpKind.Txn) {
      const result = yield* readPath(run, txnPath.nested[nested++]!);
      if (typeof result === 'number') return result;
      results.push({ kind: op.kind, result });
      continue;
    }
    assert(op.kind === OpKind.Range, 'a read-only transaction contains only ranges', op.kind);
    const result = yield* readRange(budget, op.request, run.bytesLeft, revision);
    if (typeof result === 'number') return result;
    for (const kv of result.kvs) run.bytesLeft -= kv.key.length + kv.value.length + PAIR_BYTES;
    results.push({ kind: op.kind, result });
  }
  return { revision, succeeded: txnPath.succeeded, results };
}
