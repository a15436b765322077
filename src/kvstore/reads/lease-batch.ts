/**
 * Reads the keys of many leases at once, for an expiry.
 *
 * Opening a scan costs as much as visiting ten or more pairs. LeaseKeys is ordered by lease ID, so
 * one scan serves a run of leases whose IDs ascend with few other pairs in between. The leader
 * orders a mass expiry that way (node/leases/lessor.ts). Any other order needs a scan per lease.
 */

import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { scanAttachments, scanLeaseKeys } from '../state/lease-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { visitsOf } from './steps.ts';

/** Pairs of other leases that a scan skips to reach the next lease, before a new scan is opened. */
const SKIPPED_MAX = 8;

/** After this many scans in a row that served only one lease, the IDs count as scattered. */
const MISSES_MAX = 3;

/** Sorts after every unsigned lease ID. */
const AFTER_LAST = 1n << 64n;

/** A read in progress. */
type Batch = {
  /** The leases, by unsigned ID. */
  readonly ids: readonly bigint[];
  /** The keys of the leases that have been read completely. */
  readonly keys: Buffer[][];
  visitsLeft: number;
};

/**
 * Returns the keys of the first leases, each lease's in key order. The result ends before the total
 * would exceed `visitsMax`, or where the IDs become scattered.
 */
export function readLeaseBatch(
  state: StoreState,
  ids: readonly bigint[],
  visitsMax: number,
): Buffer[][] {
  const unsigned = ids.map((id) => BigInt.asUintN(64, id));
  const batch: Batch = { ids: unsigned, keys: [], visitsLeft: visitsMax };
  let misses = 0;
  while (batch.keys.length < ids.length && batch.visitsLeft >= 0 && misses < MISSES_MAX) {
    const before = batch.keys.length;
    readRun(state, batch);
    misses = batch.keys.length - before > 1 ? 0 : misses + 1;
  }
  return batch.keys;
}

/** Implements Store.countLeasesWithin. */
export function countLeasesWithin(
  state: StoreState,
  ids: readonly bigint[],
  visitsMax: number,
): number {
  let visitsLeft = visitsMax;
  const visit = (key: Buffer): boolean => {
    visitsLeft -= visitsOf(key);
    return visitsLeft >= 0;
  };
  const batch = readLeaseBatch(state, ids, visitsMax);
  for (const keys of batch) keys.forEach(visit);
  for (let count = batch.length; count < ids.length; count += 1) {
    scanLeaseKeys(state, ids[count]!, ALL_PAIRS, visit);
    if (visitsLeft < 0) return count;
  }
  return ids.length;
}

/** Reads the next lease, and those after it that the same scan reaches cheaply. */
function readRun(state: StoreState, batch: Batch): void {
  let id = batch.ids[batch.keys.length]!;
  let keys: Buffer[] = [];
  let skipped = 0;
  let isOpen = true;
  const visit = (owner: bigint, key: Buffer | undefined): boolean => {
    while (owner > id) {
      batch.keys.push(keys);
      const next = batch.ids[batch.keys.length];
      if (next === undefined || next <= id) return false;
      id = next;
      keys = [];
      skipped = 0;
    }
    if (owner < id) {
      skipped += 1;
      return skipped <= SKIPPED_MAX;
    }
    if (key === undefined) return true;
    keys.push(key);
    batch.visitsLeft -= visitsOf(key);
    return batch.visitsLeft >= 0;
  };
  scanAttachments(state, id, (owner, key) => {
    isOpen = visit(owner, key);
    return isOpen;
  });
  if (isOpen) visit(AFTER_LAST, undefined);
}
