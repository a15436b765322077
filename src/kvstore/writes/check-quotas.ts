/**
 * Decides whether a write fits its quotas, before it changes anything.
 *
 * All members decide alike, although their counters differ during a stepped deletion. A counter is
 * then too high, so a write that fits it also fits the true usage. Any other write waits
 * (awaitsDeletion) until it fits or the counter is exact.
 *
 * A write exceeds a quota if its net change raises the usage above a hard level, unless it would
 * add nothing without its job markers (job-markers.ts). Removing a marker therefore pays for no
 * other key. Otherwise a queue whose jobs add further jobs could grow without end. For the same
 * reason, removing a job pays for no other key while one of its markers remains.
 */

import {
  OpKind,
  type PutRequest,
  type ScanBounds,
  Table,
  type TxnOp,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { printable } from '../../base/printable.ts';
import { boundsOfPrefix, boundsOfSpan, overlaps } from '../reads/key-range.ts';
import { isWithin, liveRecord } from '../reads/live-keys.ts';
import { scanSome } from '../reads/scan-some.ts';
import { runAll, type StepBudget, type Steps, spendBytes, yieldIfSpent } from '../reads/steps.ts';
import type { Amount, StoredQuota } from '../records/quotas.ts';
import { hasLeaseKeys } from '../state/lease-table.ts';
import { type QuotaTable, quotasOf } from '../state/quota-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { isAdmittedMarker, jobOfMarker, markersOfJob } from './job-markers.ts';
import { changeOf, pairBytes } from './quota-counters.ts';

/** A write's change of a quota's usage: in full, and without job markers. */
type Change = { readonly net: Amount; readonly charged: Amount };

/** The change of each active quota that a write puts keys into. */
type Changes = Map<StoredQuota, Change>;

const NOTHING: Readonly<Amount> = { keys: 0, bytes: 0 };

/** Returns QuotaExceeded or 0 for the operations of a write that is applied in one step. */
export function checkQuotas(state: StoreState, ops: readonly TxnOp[]): ErrorCode | 0 {
  return runAll(state, (budget) => checkQuotasInSteps(budget, state.quotaTable, ops));
}

/** Like checkQuotas, in steps. @param ops the operations to execute, in order and not nested */
export function* checkQuotasInSteps(
  budget: StepBudget,
  table: QuotaTable,
  ops: readonly TxnOp[],
): Steps<ErrorCode | 0> {
  const state = budget.state();
  const changes: Changes = new Map();
  const deleted: ScanBounds[] = [];
  /** The keys that the write puts and does not delete afterwards. */
  const kept: Buffer[] = [];
  for (const op of ops.toReversed()) {
    if (op.kind === OpKind.DeleteRange) deleted.push(boundsOfSpan(op.request));
    if (op.kind !== OpKind.Put) continue;
    const quotas = quotasOf(table, op.request.key);
    if (quotas.length === 0 || isWithinAny(deleted, op.request.key)) continue;
    kept.push(op.request.key);
    const net = changeOfPut(state, op.request);
    const job = jobOfMarker(state, op.request.key);
    for (const quota of quotas) {
      if (job === undefined) addChange(changes, quota, net, net);
      else {
        const isAdmitted = isAdmittedMarker(state, op.request, job, quota.levels.prefix);
        addChange(changes, quota, net, isAdmitted ? NOTHING : growthOf(net));
      }
    }
  }
  let message: string | undefined;
  for (const [quota, change] of changes) {
    if (excessOf(quota, change) === undefined) continue;
    yield* subtractDeleted(budget, quota, change, deleted, kept);
    const unit = excessOf(quota, change);
    if (unit === undefined) continue;
    quota.exceededCount += 1;
    if (!quota.levels.isLogOnly) message ??= describeExcess(quota, change, unit);
  }
  if (message === undefined) return 0;
  table.rejection = { index: state.applied.index + 1, message };
  return ErrorCode.QuotaExceeded;
}

/** Returns whether any selection of these puts could exceed a counter that is not exact. */
export function awaitsDeletion(state: StoreState, puts: readonly PutRequest[]): boolean {
  const changes: Changes = new Map();
  for (const request of puts) {
    const quotas = quotasOf(state.quotaTable, request.key);
    if (quotas.length === 0) continue;
    const growth = growthOf(changeOfPut(state, request));
    for (const quota of quotas) addChange(changes, quota, growth, growth);
  }
  for (const [quota, change] of changes) {
    if (quota.levels.isLogOnly || excessOf(quota, change) === undefined) continue;
    if (isBeingDeleted(state, boundsOfPrefix(quota.levels.prefix))) return true;
  }
  return false;
}

function isBeingDeleted(state: StoreState, bounds: ScanBounds): boolean {
  return state.deletions.some(({ lease, next, to }) =>
    lease === 0n ? overlaps({ from: next, to }, bounds) : hasLeaseKeys(state, lease, bounds),
  );
}

function isWithinAny(ranges: readonly ScanBounds[], key: Buffer): boolean {
  return ranges.some((bounds) => isWithin(bounds, key));
}

function changeOfPut(state: StoreState, { key, value, ignoreValue }: PutRequest): Amount {
  return ignoreValue ? NOTHING : changeOf(state, key, state.map.get(Table.Keys, key), value);
}

function growthOf({ keys, bytes }: Amount): Amount {
  return { keys: Math.max(keys, 0), bytes: Math.max(bytes, 0) };
}

function addChange(changes: Changes, quota: StoredQuota, net: Amount, charged: Amount): void {
  if (!quota.isActive) return;
  const change = changes.get(quota) ?? { net: { ...NOTHING }, charged: { ...NOTHING } };
  add(change.net, net);
  add(change.charged, charged);
  changes.set(quota, change);
}

function add(total: Amount, { keys, bytes }: Amount): void {
  total.keys += keys;
  total.bytes += bytes;
}

/** Returns the counter that a change would raise to above its hard level, if any. */
function excessOf(quota: StoredQuota, { net, charged }: Change): keyof Amount | undefined {
  const { hardKeys, hardBytes } = quota.levels;
  if (charged.keys > 0 && hardKeys > 0 && quota.keys + net.keys > hardKeys) return 'keys';
  if (charged.bytes > 0 && hardBytes > 0 && quota.bytes + net.bytes > hardBytes) return 'bytes';
  return undefined;
}

/**
 * Subtracts the keys that a transaction deletes from its change, until it fits. Ranges may overlap.
 * The `kept` keys are in `change` already.
 */
function* subtractDeleted(
  budget: StepBudget,
  quota: StoredQuota,
  change: Change,
  deleted: readonly ScanBounds[],
  kept: readonly Buffer[],
): Steps<void> {
  const { prefix } = quota.levels;
  const putKeys = new Set(kept.map((key) => key.toString('latin1')));
  const remains = (marker: Buffer): boolean => {
    budget.visitsLeft -= 1;
    if (putKeys.has(marker.toString('latin1'))) return true;
    return !isWithinAny(deleted, marker) && liveRecord(budget.state(), marker) !== undefined;
  };
  const subtract = (key: Buffer, record: Buffer): void => {
    if (putKeys.has(key.toString('latin1'))) return;
    const sizeBytes = pairBytes(budget.state(), record);
    spendBytes(budget, sizeBytes);
    const freed = { keys: -1, bytes: -sizeBytes };
    add(change.net, freed);
    const isMarker = jobOfMarker(budget.state(), key) !== undefined;
    if (!isMarker && !markersOfJob(budget.state(), key, prefix).some(remains))
      add(change.charged, freed);
  };
  for (const bounds of disjointWithin(deleted, boundsOfPrefix(prefix))) {
    let from: Buffer | undefined = bounds.from;
    while (from !== undefined && excessOf(quota, change) !== undefined) {
      from = scanSome(budget, Table.Keys, { ...bounds, from }, subtract);
      yield* yieldIfSpent(budget);
    }
  }
}

/** Returns the parts of `outer` that the ranges cover, without overlaps. */
function disjointWithin(ranges: readonly ScanBounds[], outer: ScanBounds): ScanBounds[] {
  const parts: ScanBounds[] = [];
  let { from } = outer;
  for (const range of ranges.toSorted((a, b) => a.from.compare(b.from))) {
    if (range.from.compare(from) > 0) from = range.from;
    const endsOutside = outer.to !== undefined && (range.to?.compare(outer.to) ?? 1) > 0;
    const to = endsOutside ? outer.to : range.to;
    if (to !== undefined && to.compare(from) <= 0) continue;
    parts.push({ from, to, reverse: false });
    if (to === undefined) break;
    from = to;
  }
  return parts;
}

function describeExcess(quota: StoredQuota, { charged }: Change, unit: keyof Amount): string {
  const { prefix, hardKeys, hardBytes } = quota.levels;
  const limit = unit === 'keys' ? hardKeys : hardBytes;
  return (
    `kvorum: prefix quota exceeded: "${printable(prefix)}" holds ${quota[unit]} ${unit}, the ` +
    `write adds ${charged[unit]}, and the limit is ${limit}; delete keys or raise the quota`
  );
}
