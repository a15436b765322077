/** Extracts operation results from a recipe's transaction response. */

import { OpKind, type RangeResult } from '../../../include/kvstore.ts';
import type { TxnReply } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';

/** Returns the result of the range operation at position `slot` of the executed branch. */
export function rangeResultAt(reply: TxnReply, slot: number): RangeResult {
  const opResult = reply.results[slot];
  assert(opResult?.kind === OpKind.Range, 'a range operation returns a range result', slot);
  return opResult.result;
}
