/**
 * Brings the pages that a read or the end of a lease needs into memory, on other threads. A stage
 * finds its keys in the pages that the previous stage fetched. Prefetching changes no result.
 */

import { type ByteMap, FetchFor, type RangeRequest, Table } from '../../include/kvstore.ts';
import { unlessCorrupt } from './halt-on-corruption.ts';
import { ALL_PAIRS } from './map/pair-cursor.ts';
import { boundsOf, isSingleKey } from './reads/key-range.ts';
import { headKey } from './records/key.ts';
import { leaseKey, scanLeaseKeys } from './state/lease-table.ts';
import type { StoreState } from './state/store-state.ts';

/** The most records that one stage reads. */
const RECORDS_MAX = 512;

/** Yields the keys of a table to read, and continues once they are in memory. */
type Stages = Generator<Parameters<ByteMap['prefetch']>, void, undefined>;

/** Runs stages for as long as the map stays open. Never rejects. */
export async function runStages({ map }: StoreState, stages: Stages): Promise<void> {
  while (map.isOpen()) {
    const stage = unlessCorrupt(() => stages.next().value, undefined);
    if (stage === undefined) return;
    await map.prefetch(...stage);
  }
}

/** Reads the first keys of ranges, and their current values. */
export function* readStages({ map }: StoreState, ranges: readonly RangeRequest[]): Stages {
  yield [Table.Keys, ranges.map(({ key }) => key), FetchFor.Read];
  const heads: Buffer[] = [];
  for (const range of ranges) {
    if (range.keysOnly || range.countOnly) continue;
    const countMax = Math.min(RECORDS_MAX, range.limit > 0 ? heads.length + range.limit : Infinity);
    const add = (record: Buffer): boolean => heads.push(Buffer.from(headKey(record))) < countMax;
    if (isSingleKey(range)) {
      const record = map.get(Table.Keys, range.key);
      if (record !== undefined) add(record);
    } else map.scan(Table.Keys, boundsOf(range), (_key, record) => add(record));
  }
  yield [Table.Revisions, heads, FetchFor.Read];
}

/** Reads leases, the lists of their keys, and those keys. */
export function* leaseStages(state: StoreState, ids: readonly bigint[]): Stages {
  const leases = ids.map((id) => Buffer.from(leaseKey(state, id)));
  yield [Table.Leases, leases, FetchFor.Write];
  yield [Table.LeaseKeys, leases, FetchFor.Write];
  const keys: Buffer[] = [];
  for (const id of ids) {
    scanLeaseKeys(state, id, ALL_PAIRS, (key) => keys.push(Buffer.from(key)) < RECORDS_MAX);
  }
  yield [Table.Keys, keys, FetchFor.Write];
}
