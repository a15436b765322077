/**
 * Reads live keys, hiding those that a deletion in progress has not physically removed yet.
 *
 * Invariant: while a deletion is in progress, nothing writes a key that it still has to remove, and
 * nothing writes anywhere in the range of a range deletion. So from the deletion's revision on, its
 * range (or its lease) has no keys.
 */

import {
  type PartialCount,
  type ScanBounds,
  Table,
  type VisitPair,
} from '../../../include/kvstore.ts';
import { isEmptyRange } from '../map/pair-cursor.ts';
import type { Deletion } from '../records/deletion.ts';
import { leaseOf } from '../records/key.ts';
import { countLeaseKeys } from '../state/lease-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { coversAll, overlaps } from './key-range.ts';

/** Returns a key's current record, or undefined if the key does not exist. */
export function liveRecord(state: StoreState, key: Buffer): Buffer | undefined {
  const record = state.map.get(Table.Keys, key);
  return record === undefined || isLogicallyDeleted(state, key, record, state.revision)
    ? undefined
    : record;
}

/** Returns whether a deletion in progress covers a key that is still in Keys. */
export function removes(deletion: Deletion, key: Buffer, record: Buffer): boolean {
  const { lease } = deletion;
  return lease === 0n ? isWithin(deletion, key) : leaseOf(record) === lease;
}

/** Returns whether a key is within the bounds of a deletion. */
export function isWithin({ from, to }: Pick<Deletion, 'from' | 'to'>, key: Buffer): boolean {
  return key.compare(from) >= 0 && (to === undefined || key.compare(to) < 0);
}

/** Visits the live keys within bounds. */
export function scanLive(state: StoreState, bounds: ScanBounds, visit: VisitPair): void {
  const { revision } = state;
  let isStopped = false;
  for (const part of visibleParts(state, bounds, revision)) {
    if (isStopped) return;
    state.map.scan(Table.Keys, part, (key, record) => {
      isStopped = !isLogicallyDeleted(state, key, record, revision) && !visit(key, record);
      return !isStopped;
    });
  }
}

/** Counts live keys, like ByteMap.countSome. */
export function countLive(state: StoreState, bounds: ScanBounds, countMax: number): PartialCount {
  const { map, deletions, revision } = state;
  if (deletions.length === 0) {
    if (coversAll(bounds)) return { count: state.keyCount, rest: undefined };
    return map.countSome(Table.Keys, bounds, countMax);
  }
  const [part, next] = visibleParts(state, bounds, revision);
  if (part === undefined) return { count: 0, rest: undefined };
  const { count, rest } = map.countSome(Table.Keys, part, countMax);
  const counted = { from: part.from, to: rest ?? part.to, reverse: false };
  let goneCount = 0;
  for (const { lease } of deletions) {
    if (lease !== 0n) goneCount += countLeaseKeys(state, lease, counted);
  }
  return { count: count - goneCount, rest: rest ?? next?.from };
}

/** Returns whether a key that is still in Keys was logically deleted at or before `revision`. */
export function isLogicallyDeleted(
  state: StoreState,
  key: Buffer,
  record: Buffer,
  revision: number,
): boolean {
  for (const deletion of state.deletions) {
    if (deletion.main <= revision && removes(deletion, key, record)) return true;
  }
  return false;
}

/**
 * Returns the parts of `bounds`, in scan order, that no range deletion in progress hides at
 * `revision`. The parts may still contain keys of ended leases.
 */
export function visibleParts(
  state: StoreState,
  bounds: ScanBounds,
  revision: number,
): readonly ScanBounds[] {
  if (state.deletions.length === 0) return isEmptyRange(bounds) ? [] : [bounds];
  const hidden = state.deletions
    .filter((each) => each.lease === 0n && each.main <= revision && overlaps(each, bounds))
    .sort((a, b) => a.from.compare(b.from));
  const parts: ScanBounds[] = [];
  let from: Buffer | undefined = bounds.from;
  for (const range of hidden) {
    if (from === undefined) break;
    parts.push({ ...bounds, from, to: range.from });
    if (range.to === undefined || range.to.compare(from) > 0) from = range.to;
  }
  if (from !== undefined) parts.push({ ...bounds, from });
  const visible = parts.filter((part) => !isEmptyRange(part));
  return bounds.reverse ? visible.reverse() : visible;
}

/** Returns the last revision such that all revisions from `from` to it are fully written. */
export function lastCompleteRevision({ deletions, revision }: StoreState, from: number): number {
  const pending = deletions.find(({ main }) => main >= from);
  return pending === undefined ? revision : pending.main - 1;
}
