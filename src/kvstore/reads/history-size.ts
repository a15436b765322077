/**
 * Estimates the space that a compaction would free, from a sequential scan of the revisions.
 *
 * Each change turns its key's previous revision into history. Looking that up is a random access,
 * so a store that is not in memory looks up only a sample.
 */

import { COMPACT_STEP_REVISIONS_MAX, Table } from '../../../include/kvstore.ts';
import type { HistoryStep } from '../../../include/room.ts';
import { encodeRevisionKey, readCounter } from '../records/key.ts';
import { isDeletion, prevKey, prevMain } from '../records/revision.ts';
import { type StoreState, SUB_MAX } from '../state/store-state.ts';

/** The changes for which each one of the sample stands. A prime follows no pattern of writes. */
const SAMPLE_STRIDE = 17;

/** A record of over half a page takes whole pages of the file. Both sizes are typical ones. */
const PAGE_BYTES = 4096;
const RECORD_OVERHEAD_BYTES = 32;

/** A change, by its key in Revisions. */
type Change = {
  readonly key: Buffer;
  readonly prev: Buffer | undefined;
  readonly sizeBytes: number;
  readonly isDeletion: boolean;
};

/**
 * Scans the changes from a key of Revisions up to a revision, and at least one if there is one. It
 * leaves out what is swept, and ends before a deletion in progress, which is still being written.
 * @param bytesMax the bytes of records after which the step ends
 */
export function scanHistory(
  state: StoreState,
  cursor: Buffer,
  revisionMax: number,
  bytesMax: number,
): HistoryStep {
  const first = encodeRevisionKey(state.sweptMain + Number(state.sweptSub === SUB_MAX), 0);
  const from = cursor.compare(first) > 0 ? cursor : first;
  const to = encodeRevisionKey(Math.min(revisionMax + 1, state.deletions[0]?.main ?? Infinity), 0);
  if (from.compare(to) >= 0) return { revision: 0, sizeBytes: 0, next: from, isAtEnd: true };
  const stride = state.map.isReadingFromDisk() ? SAMPLE_STRIDE : 1;
  let [revision, sizeBytes, readBytes] = [0, 0, 0];
  for (const [slot, change] of readChanges(state, from, to, bytesMax).entries()) {
    const { key, prev } = change;
    if (slot >= COMPACT_STEP_REVISIONS_MAX || readBytes > bytesMax) {
      return { revision, sizeBytes, next: key, isAtEnd: false };
    }
    revision = readCounter(key, 0);
    readBytes += change.sizeBytes;
    if (change.isDeletion) sizeBytes += spaceOf(change.sizeBytes);
    if (prev === undefined || (revision + key.readUInt32BE(8)) % stride !== 0) continue;
    const prevBytes = state.map.get(Table.Revisions, prev)?.length ?? 0;
    readBytes += prevBytes;
    sizeBytes += stride * spaceOf(prevBytes);
  }
  return { revision, sizeBytes, next: to, isAtEnd: true };
}

/** Returns the changes of one step, and the one after them if there is one. */
function readChanges(state: StoreState, from: Buffer, to: Buffer, bytesMax: number): Change[] {
  const changes: Change[] = [];
  let readBytes = 0;
  state.map.scan(Table.Revisions, { from, to, reverse: false, lends: true }, (key, record) => {
    const hasRoom = changes.length < COMPACT_STEP_REVISIONS_MAX && readBytes <= bytesMax;
    readBytes += record.length;
    changes.push({
      key: Buffer.from(key),
      prev: prevMain(record) > 0 ? Buffer.from(prevKey(record)) : undefined,
      sizeBytes: record.length,
      isDeletion: isDeletion(record),
    });
    return hasRoom;
  });
  return changes;
}

function spaceOf(recordBytes: number): number {
  const sizeBytes = recordBytes + RECORD_OVERHEAD_BYTES;
  return sizeBytes <= PAGE_BYTES / 2 ? sizeBytes : Math.ceil(sizeBytes / PAGE_BYTES) * PAGE_BYTES;
}
