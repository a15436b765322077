/**
 * Tracks the data that fails a logged downgrade to 0.1 (replay-rules.ts): keys longer than
 * OLD_KEY_BYTES_MAX and pairs larger than REQUEST_BYTES_MAX. Once any has been written, a Meta
 * record holds the three fields of OversizedCounts, in order.
 */

import { type ByteMap, Table } from '../../../include/kvstore.ts';
import { areCounters, readCounter, writeCounter } from './key.ts';

/** Counters of oversized data, updated on each write so that no scan of all keys is needed. */
export type OversizedCounts = {
  /** Live keys that are too long. */
  longCount: number;
  /** Live pairs that are too large though their keys are not too long. */
  largeCount: number;
  /** The newest revision that wrote, replaced or deleted such a pair; 0 for none. */
  newestMain: number;
};

const OVERSIZED_KEY = Buffer.from('outsized');
const RECORD_BYTES = 24;
const COUNTER_OFFSETS = [0, 8, 16];

/** Returns the counters of an empty store. */
export function noOversized(): OversizedCounts {
  return { longCount: 0, largeCount: 0, newestMain: 0 };
}

/** Reads the counters. Returns undefined if their record is malformed. */
export function loadOversized(map: ByteMap): OversizedCounts | undefined {
  const record = map.get(Table.Meta, OVERSIZED_KEY);
  if (record === undefined) return noOversized();
  if (record.length !== RECORD_BYTES || !areCounters(record, COUNTER_OFFSETS)) return undefined;
  const [longCount = 0, largeCount = 0, newestMain = 0] = COUNTER_OFFSETS.map((offset) =>
    readCounter(record, offset),
  );
  return { longCount, largeCount, newestMain };
}

/** Writes the counters, unless no oversized pair has been written. */
export function saveOversized(map: ByteMap, oversized: OversizedCounts): void {
  if (oversized.newestMain === 0) return;
  const record = Buffer.alloc(RECORD_BYTES);
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  writeCounter(view, 0, oversized.longCount);
  writeCounter(view, 8, oversized.largeCount);
  writeCounter(view, 16, oversized.newestMain);
  map.put(Table.Meta, Buffer.from(OVERSIZED_KEY), record);
}

/** Deletes the record of the counters. Call it only when no oversized data is left. */
export function dropOversized(map: ByteMap): void {
  map.delete(Table.Meta, Buffer.from(OVERSIZED_KEY));
}
