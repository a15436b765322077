/**
 * Finds keys that a transaction would write twice in one revision. The rules match etcd's
 * (checkIntervals in api/v3rpc/key.go), because kvorum must accept whatever etcd accepts:
 *
 * - A key may be put only once, including in nested transactions. Both branches of a transaction
 *   may put the same key, because only one of them runs.
 * - A put must not fall in the range of a sibling deletion, even if either is inside a nested
 *   transaction. Of two sibling transactions, the earlier may put a key that the later deletes, but
 *   not the other way round.
 * - A deletion of all keys from a key on conflicts with nothing. (etcd takes its range end
 *   literally, as the zero byte.)
 */

import {
  FROM_KEY,
  type KeySpan,
  OpKind,
  type TxnOp,
  type TxnRequest,
} from '../../../include/kvstore.ts';
import { KeyIntervals } from './key-intervals.ts';

/** The writes of one branch. Keys are latin-1 strings, which sort like their bytes. */
type Writes = { readonly puts: Set<string>; readonly deletions: KeyIntervals };

/** Returns whether either branch of a transaction writes a key twice. */
export function writesTwice(request: TxnRequest): boolean {
  return branchWritesTwice(request.success) || branchWritesTwice(request.failure);
}

function branchWritesTwice(ops: readonly TxnOp[]): boolean {
  // Each branch of a compare-and-swap has one operation.
  const isSimple = ops.length < 2 && ops[0]?.kind !== OpKind.Txn;
  return !isSimple && collectWrites(ops) === undefined;
}

/** Returns the writes of a branch, or undefined if it writes a key twice. */
function collectWrites(ops: readonly TxnOp[]): Writes | undefined {
  const puts = new Set<string>();
  const deletions = new KeyIntervals();
  const put = (key: string): boolean => {
    if (puts.has(key) || deletions.has(key)) return false;
    puts.add(key);
    return true;
  };
  for (const op of ops) {
    if (op.kind === OpKind.DeleteRange) addDeletion(deletions, op.request);
  }
  for (const op of ops) {
    if (op.kind !== OpKind.Txn) continue;
    const success = collectWrites(op.request.success);
    const failure = collectWrites(op.request.failure);
    if (success === undefined || failure === undefined) return undefined;
    for (const key of success.puts) if (!put(key)) return undefined;
    for (const key of failure.puts) if (!success.puts.has(key) && !put(key)) return undefined;
    deletions.addAll(success.deletions);
    deletions.addAll(failure.deletions);
  }
  for (const op of ops) {
    if (op.kind === OpKind.Put && !put(op.request.key.toString('latin1'))) return undefined;
  }
  return { puts, deletions };
}

function addDeletion(deletions: KeyIntervals, range: KeySpan): void {
  const key = range.key.toString('latin1');
  if (range.rangeEnd.length === 0) deletions.add(key, `${key}\0`);
  else if (!range.rangeEnd.equals(FROM_KEY)) deletions.add(key, range.rangeEnd.toString('latin1'));
}
