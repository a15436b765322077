/**
 * Reads the records of a flush table by table, in key order. A B+tree then finishes one page before
 * it begins the next, while the page and the path to it are in the CPU's cache.
 *
 * The Revisions table keeps its write order, which is nearly sorted already.
 */

import { TABLE_COUNT, Table } from '../../../include/kvstore.ts';
import { Records, type SharedRecords, type VisitRecord } from './slabs.ts';
import { SORTED_ENTRIES_MAX, sortEntries } from './sort-entries.ts';

/** Visits the newest record of each key. */
export function visitSortedRecords(shared: SharedRecords, visit: VisitRecord): void {
  const records = Records.fromShared(shared);
  for (const address of sortedAddresses(records)) records.visitAt(address, visit);
}

function sortedAddresses(records: Records): Int32Array {
  const newest = records.newestAddresses();
  const tables = Array.from({ length: TABLE_COUNT }, (): number[] => []);
  for (const address of newest) tables[records.tableAt(address)]!.push(address);
  const order = {
    compare: records.compareKeys.bind(records),
    commonBytes: records.commonBytes.bind(records),
    wordAt: records.keyWordAt.bind(records),
    keyBytes: records.keyBytesAt.bind(records),
  };
  const sorted = new Int32Array(newest.length);
  let count = 0;
  for (const [table, addresses] of tables.entries()) {
    const shouldSort = table !== Table.Revisions && addresses.length <= SORTED_ENTRIES_MAX;
    sorted.set(shouldSort ? sortEntries(addresses, order) : addresses, count);
    count += addresses.length;
  }
  return sorted;
}
