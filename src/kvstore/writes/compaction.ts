/**
 * Compaction. Reads of older revisions are rejected immediately, and the revisions are physically
 * removed later, in steps (the *sweep*).
 *
 * Each step scans Revisions upwards from where the last one ended. A revision at or below the
 * compaction target supersedes the previous revision of its key, which no read can reach any more
 * and is removed. Deletions are removed too. The sweep's position is persisted, so it resumes after
 * a restart.
 *
 * Nothing of the target revision itself is removed. A read at the target does not need its
 * deletions, or the first of two changes to one key. But a watch may start there at any later time,
 * and must receive them (as in etcd since 3.5.18; earlier versions missed the deletion). The next
 * compaction removes them, by starting its sweep one revision back.
 */

import {
  COMPACT_STEP_BYTES_MAX,
  COMPACT_STEP_REVISIONS_MAX,
  type CompactRequest,
  type CompactResult,
  NEVER_COMPACTED,
  type ScanBounds,
  Table,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { encodeRevisionKey, headKey, readCounter } from '../records/key.ts';
import { isDeletion, prevKey, prevMain, storedKey } from '../records/revision.ts';
import { type StoreState, SUB_MAX } from '../state/store-state.ts';
import { dropStampsBefore } from '../state/time-index.ts';

/** Applies a compaction. If a sweep is in progress, it continues to the new target. */
export function compact(state: StoreState, request: CompactRequest): CompactResult | ErrorCode {
  if (request.revision <= state.compactRevision) return ErrorCode.Compacted;
  if (request.revision > state.revision) return ErrorCode.FutureRevision;
  if (isSwept(state)) state.awaitedCompaction = NEVER_COMPACTED;
  if (state.sweptMain > 0 && state.sweptMain === state.compactRevision) {
    state.sweptMain -= 1;
    state.sweptSub = SUB_MAX;
  }
  state.compactRevision = request.revision;
  dropStampsBefore(state, request.revision);
  if (request.physical) state.awaitedCompaction = request.revision;
  return { revision: state.revision };
}

/** Skips revisions, and compacts everything before the new one. */
export function bumpRevision(state: StoreState, count: number): void {
  state.revision += count;
  compact(state, { revision: state.revision, physical: false });
}

/** The compaction target and the sweep's position. */
type Sweep = Pick<StoreState, 'sweptMain' | 'sweptSub' | 'compactRevision'>;

/** Returns whether the sweep has nothing left to remove. */
export function isSwept(state: Sweep): boolean {
  const { sweptMain, sweptSub, compactRevision } = state;
  return sweptMain > compactRevision || (sweptMain === compactRevision && sweptSub === SUB_MAX);
}

/** Returns the revision up to which compaction is physically complete. */
export function sweptRevision(state: Sweep): number {
  if (isSwept(state)) return state.compactRevision;
  return state.sweptSub === SUB_MAX ? state.sweptMain : state.sweptMain - 1;
}

/** Returns whether the sweep has reached a held revision (revision-holds.ts), and must wait. */
export function isSweepHeld(state: StoreState): boolean {
  const { oldest } = state.holds;
  return oldest < state.compactRevision && sweptRevision(state) >= oldest;
}

/** Returns whether the sweep must wait for a flush to take its removals. */
export function isFlushFullOfRemovals(state: StoreState): boolean {
  return state.removalsLeft <= 0;
}

/** Marks the sweep as awaited up to the current compact revision, so that it is not paced. */
export function awaitSweep(state: StoreState): void {
  state.awaitedCompaction = state.compactRevision;
}

/** Returns whether a request is waiting for the sweep. */
export function isSweepAwaited(state: StoreState): boolean {
  return sweptRevision(state) < state.awaitedCompaction;
}

/** Returns the bounds of the Revisions keys that the sweep has yet to visit. */
export function sweepBounds(state: StoreState): ScanBounds & { readonly to: Buffer } {
  const { sweptMain, sweptSub, compactRevision } = state;
  const from =
    sweptSub === SUB_MAX
      ? encodeRevisionKey(sweptMain + 1, 0)
      : encodeRevisionKey(sweptMain, sweptSub + 1);
  return { from, to: encodeRevisionKey(compactRevision + 1, 0), reverse: false };
}

/**
 * Visits up to COMPACT_STEP_REVISIONS_MAX revisions and removes those that they supersede.
 * @returns the number of revisions removed
 */
export function compactStep(state: StoreState): number {
  const { map, holds } = state;
  const stepEnd = sweepBounds(state).to;
  const to =
    holds.oldest < readCounter(stepEnd, 0) ? encodeRevisionKey(holds.oldest + 1, 0) : stepEnd;
  const bounds = { ...sweepBounds(state), to, lends: true };
  const visited: [key: Buffer, record: Buffer][] = [];
  let sizeBytes = 0;
  let isAtEnd = true;
  map.scan(Table.Revisions, bounds, (key, record) => {
    isAtEnd = visited.length < COMPACT_STEP_REVISIONS_MAX && sizeBytes < COMPACT_STEP_BYTES_MAX;
    if (!isAtEnd) return false;
    visited.push([key, record]);
    sizeBytes += record.length;
    return true;
  });
  state.sweptBytes += sizeBytes;
  let removedCount = 0;
  for (const [key, record] of visited) removedCount += sweep(state, key, record);
  state.removalsLeft -= removedCount;

  const end = isAtEnd ? to : visited.at(-1)![0];
  state.sweptMain = readCounter(end, 0);
  state.sweptSub = end.readUInt32BE(8);
  if (isAtEnd) goBack(state);
  return removedCount;
}

/** Moves the sweep's position back by one, because the step did not visit its end key. */
function goBack(state: StoreState): void {
  if (state.sweptSub > 0) {
    state.sweptSub -= 1;
  } else {
    state.sweptMain -= 1;
    state.sweptSub = SUB_MAX;
  }
}

/** Returns whether a revision at or below the compaction target is a deletion to remove. */
export function isRemovableDeletion(state: StoreState, key: Buffer, record: Buffer): boolean {
  return isDeletion(record) && readCounter(key, 0) < state.compactRevision;
}

/** Returns whether to remove the predecessor of a revision at or below the compaction target. */
export function isPrevRemovable(state: StoreState, record: Buffer): boolean {
  const main = prevMain(record);
  return main > 0 && main < state.compactRevision;
}

/** Removes the revisions that one revision makes unreachable, and returns their number. */
function sweep(state: StoreState, key: Buffer, record: Buffer): number {
  const { map } = state;
  const hasPrev = isPrevRemovable(state, record);
  if (hasPrev) map.delete(Table.Revisions, prevKey(record));
  const prevCount = hasPrev ? 1 : 0;
  if (!isRemovableDeletion(state, key, record)) return prevCount;
  map.delete(Table.Revisions, key);
  const userKey = storedKey(record);
  const tombstone = map.get(Table.Tombstones, userKey);
  if (tombstone !== undefined && headKey(tombstone).equals(key)) {
    map.delete(Table.Tombstones, userKey);
    state.tombstoneCount -= 1;
  }
  return prevCount + 1;
}
