/** Maintains the counters of quotas (state/quota-table.ts): for each write, and for a new quota. */

import { Table } from '../../../include/kvstore.ts';
import { newestRevision } from '../reads/candidate.ts';
import { boundsOfPrefix } from '../reads/key-range.ts';
import { scanSome } from '../reads/scan-some.ts';
import { spendBytes } from '../reads/steps.ts';
import type { Amount } from '../records/quotas.ts';
import { storedBytes } from '../records/revision.ts';
import { type QuotaTable, quotasOf } from '../state/quota-table.ts';
import type { StoreState } from '../state/store-state.ts';

/** Returns the bytes of a live key and its value, given the key's record. */
export function pairBytes(state: StoreState, record: Buffer): number {
  return storedBytes(newestRevision(state, record));
}

/**
 * Returns how a write to one key changes usage.
 *
 * @param known the key's previous record; undefined for none
 * @param value undefined for a deletion
 */
export function changeOf(
  state: StoreState,
  key: Buffer,
  known: Buffer | undefined,
  value: Buffer | undefined,
): Amount {
  const before = known === undefined ? 0 : pairBytes(state, known);
  const after = value === undefined ? 0 : key.length + value.length;
  return { keys: Number(value !== undefined) - Number(known !== undefined), bytes: after - before };
}

/** Updates the counters for a write at revision `main`. The other arguments are changeOf's. */
export function countForQuotas(
  state: StoreState,
  main: number,
  key: Buffer,
  known: Buffer | undefined,
  value: Buffer | undefined,
): void {
  const { quotas, frozen } = state.quotaTable;
  if (quotas.length > 0) charge(state, state.quotaTable, key, known, value);
  if (frozen !== undefined && main <= frozen.revision)
    charge(state, frozen.table, key, known, value);
}

function charge(
  state: StoreState,
  table: QuotaTable,
  key: Buffer,
  known: Buffer | undefined,
  value: Buffer | undefined,
): void {
  let change: Amount | undefined;
  for (const quota of quotasOf(table, key)) {
    if (quota.uncounted !== undefined && key.compare(quota.uncounted) >= 0) continue;
    change ??= changeOf(state, key, known, value);
    quota.keys += change.keys;
    quota.bytes += change.bytes;
  }
}

/** Returns the first keys, at least one, that a step may delete without reading too many bytes. */
export function withinQuotaStep<Found extends readonly [key: Buffer, record: Buffer]>(
  state: StoreState,
  found: readonly Found[],
): readonly Found[] {
  const { quotaTable, limits } = state;
  if (quotaTable.quotas.length === 0) return found;
  let sizeBytes = 0;
  for (let count = 1; count < found.length; count += 1) {
    const [key, record] = found[count - 1]!;
    if (quotasOf(quotaTable, key).length > 0) sizeBytes += pairBytes(state, record);
    if (sizeBytes >= limits.quotaStepBytesMax) return found.slice(0, count);
  }
  return found;
}

/** Counts some of a quota's existing keys. Returns true if none are left, or the quota is gone. */
export function countStep(state: StoreState, id: number): boolean {
  const quota = state.quotaTable.quotas.find((each) => each.id === id);
  if (quota?.uncounted === undefined) return true;
  const budget = { state: () => state, visitsLeft: state.limits.readVisitsMax, heldBytes: 0 };
  const bounds = { ...boundsOfPrefix(quota.levels.prefix), from: quota.uncounted };
  quota.uncounted = scanSome(budget, Table.Keys, bounds, (_key, record) => {
    const sizeBytes = pairBytes(state, record);
    spendBytes(budget, sizeBytes);
    quota.keys += 1;
    quota.bytes += sizeBytes;
  });
  return quota.uncounted === undefined;
}
