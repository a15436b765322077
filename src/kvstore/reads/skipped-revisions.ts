/**
 * Recognizes the revisions that a restore or a force has skipped (writes/skip-revisions.ts). A
 * client that names one has it from a lost history, and must read again, as after a compaction.
 *
 * They need no record of their own, because every other revision from the compact revision on has
 * a change. The exceptions are revision 1 and the last of a gap, which the store has served.
 *
 *   changes    5  6  7  .  .  .  .  .  13  14
 *   skipped             8  9  10 11
 */

import { Table } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { encodeRevisionKey, readCounter } from '../records/key.ts';
import type { StoreState } from '../state/store-state.ts';

/** Returns whether a revision was skipped. Below the compact revision, it cannot tell. */
export function isSkipped(state: StoreState, revision: number): boolean {
  if (revision <= 1 || revision >= state.revision) return false;
  return !hasChange(state, revision) && !hasChange(state, revision + 1);
}

/** Returns the error for a read at a skipped revision, or 0. A held one may be compacted. */
export function checkSkipped(state: StoreState, revision: number): ErrorCode | 0 {
  return revision >= state.compactRevision && isSkipped(state, revision) ? ErrorCode.Compacted : 0;
}

/** Returns whether a watch from `start` on continues after a skipped revision. */
export function resumesFromSkipped(state: StoreState, start: number): boolean {
  return isSkipped(state, start) && isSkipped(state, start - 1);
}

/** Returns `revision`, or the end of its gap if it was skipped. */
export function firstUnskipped(state: StoreState, revision: number): number {
  if (!isSkipped(state, revision)) return revision;
  let next = state.deletions.find(({ main }) => main > revision)?.main ?? state.revision + 1;
  const from = encodeRevisionKey(revision, 0);
  const bounds = { from, to: encodeRevisionKey(next, 0), reverse: false };
  state.map.scan(Table.Revisions, bounds, (key) => {
    next = readCounter(key, 0);
    return false;
  });
  return next - 1;
}

function hasChange({ map, deletions }: StoreState, revision: number): boolean {
  if (deletions.some(({ main }) => main === revision)) return true;
  return map.borrow(Table.Revisions, encodeRevisionKey(revision, 0)) !== undefined;
}
