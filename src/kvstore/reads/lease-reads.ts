/**
 * Lists the leases, or the keys of one lease, in steps. Leases have no history, so a list that
 * takes several steps may or may not show the changes that were applied in between.
 */

import { type LeaseList, Table } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { readLease } from '../records/key.ts';
import { attachedKey, attachmentsOf, hasLease } from '../state/lease-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { isWithin } from './live-keys.ts';
import { PAIR_BYTES } from './pair-list.ts';
import { scanSome } from './scan-some.ts';
import { type StepBudget, type Steps, yieldIfSpent } from './steps.ts';

/** The table's keys are unsigned, so the negative IDs are its second half. */
const HALVES = [
  { from: Buffer.of(0x80), to: undefined },
  { from: Buffer.of(0), to: Buffer.of(0x80) },
];

/** Implements Store.beginLeaseList. */
export function* readLeaseList(
  budget: StepBudget,
  isReadable: ((key: Buffer) => boolean) | undefined,
): Steps<LeaseList> {
  const ids: bigint[] = [];
  let isPartial = false;
  for (const { from: start, to } of HALVES) {
    for (let from: Buffer | undefined = start; from !== undefined; ) {
      yield* yieldIfSpent(budget);
      const batch = new Set<bigint>();
      const rest = scanSome(budget, Table.Leases, { from, to, reverse: false }, (key) => {
        batch.add(readLease(key, 0));
      });
      // One scan serves the whole batch. A scan per lease would cost ten times as much.
      while (isReadable !== undefined && from !== undefined) {
        yield* yieldIfSpent(budget);
        const bounds = { from, to: rest ?? to, reverse: false };
        from = scanSome(budget, Table.LeaseKeys, bounds, (pair) => {
          const key = attachedKey(pair);
          if (isReadable(key) || isBeingDeleted(budget.state(), key)) return;
          if (batch.delete(readLease(pair, 0))) isPartial = true;
        });
      }
      ids.push(...batch);
      from = rest;
    }
  }
  return isPartial ? { ids, isPartial } : { ids };
}

/** Implements Store.beginLeaseKeys. */
export function* readLeaseKeys(
  budget: StepBudget,
  id: bigint,
  bytesMax: number,
  isReadable: (key: Buffer) => boolean,
): Steps<Buffer[] | ErrorCode> {
  const keys: Buffer[] = [];
  let sizeBytes = 0;
  let isDenied = false;
  const bounds = attachmentsOf(budget.state(), id);
  for (let from: Buffer | undefined = bounds.from; from !== undefined; ) {
    yield* yieldIfSpent(budget);
    if (!hasLease(budget.state(), id)) return [];
    from = scanSome(budget, Table.LeaseKeys, { ...bounds, from }, (pair) => {
      const key = attachedKey(pair);
      if (isBeingDeleted(budget.state(), key)) return;
      isDenied ||= !isReadable(key);
      keys.push(key);
      sizeBytes += key.length + PAIR_BYTES;
    });
    if (isDenied) return ErrorCode.PermissionDenied;
    if (sizeBytes > bytesMax) return ErrorCode.ReplyTooLarge;
  }
  return keys;
}

/** Returns whether a range deletion in progress has yet to remove a key. */
function isBeingDeleted({ deletions }: StoreState, key: Buffer): boolean {
  return deletions.some((deletion) => deletion.lease === 0n && isWithin(deletion, key));
}
