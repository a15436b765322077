/**
 * Runs read-only transactions in steps (reads/steps.ts). The first step evaluates the compares, and
 * all ranges are read at the revision of that step.
 */

import {
  OpKind,
  type RangeResult,
  type TxnOpResult,
  type TxnRequest,
  type TxnResult,
} from '../../../include/kvstore.ts';
import type { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../assert.ts';
import { PAIR_BYTES } from '../reads/pair-list.ts';
import { readRange } from '../reads/range.ts';
import type { Pace, Steps } from '../reads/steps.ts';
import { type Course, checkRanges, chooseCourse } from './txn.ts';

/** A read-only transaction in progress. */
type Run = {
  readonly pace: Pace;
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
  pace: Pace,
  request: TxnRequest,
  bytesMax: number,
): Steps<TxnResult | ErrorCode> {
  const state = pace.state();
  const course = chooseCourse(state, request);
  const refusal = checkRanges(state, course);
  if (refusal !== 0) return refusal;
  return yield* readCourse({ pace, revision: state.revision, bytesLeft: bytesMax }, course);
}

function* readCourse(run: Run, course: Course): Steps<TxnResult | ErrorCode> {
  const { pace, revision } = run;
  const results: TxnOpResult[] = [];
  let nested = 0;
  for (const op of course.ops) {
    if (op.kind === OpKind.Txn) {
      const result = yield* readCourse(run, course.nested[nested++]!);
      if (typeof result === 'number') return result;
      results.push({ kind: op.kind, result });
      continue;
    }
    assert(op.kind === OpKind.Range, 'a transaction that only reads writes nothing', op.kind);
    const result: RangeResult | ErrorCode = yield* readRange(
      pace,
      op.request,
      run.bytesLeft,
      revision,
    );
    if (typeof result === 'number') return result;
    for (const kv of result.kvs) run.bytesLeft -= kv.key.length + kv.value.length + PAIR_BYTES;
    results.push({ kind: op.kind, result });
  }
  return { revision, succeeded: course.succeeded, results };
}
