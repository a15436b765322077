/**
 * Compacts the in-memory log (thesis 5.1). Only entries that are applied, committed and on disk are
 * dropped. A member that needs a dropped entry receives it from the disk, or else a snapshot
 * (replicate.ts). The core's caller (raft.ts) compacts the write-ahead log on disk separately.
 */

import type { LogIndex } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { compactConfigurations } from './configurations.ts';
import { dropUpTo, entryAt, sizeOf } from './log.ts';
import { NOT_RETAINED } from './progress.ts';
import type { Raft } from './state.ts';

/** Drops the entries up to `index`, or as many of them as can safely be dropped. */
export function compact(raft: Raft, index: LogIndex): void {
  const reachable = Math.min(index, droppableIndex(raft));
  if (reachable > raft.log.startIndex) drop(raft, reachable);
}

/** Limits on how much of the log stays in memory. */
export type CompactionLimits = {
  readonly entriesMax: number;
  readonly bytesMax: number;
  /** Entries needed by members that catch up from a snapshot are retained up to this log size. */
  readonly catchUpBytesMax: number;
};

/**
 * Drops the oldest entries until the log is within the limits or no more can safely be dropped.
 *
 * @param indexMax the last index that the store has made durable; later entries are kept
 */
export function compactTo(raft: Raft, limits: CompactionLimits, indexMax: LogIndex): void {
  const { entriesMax, bytesMax, catchUpBytesMax } = limits;
  assert(entriesMax >= 0, 'the number of entries to retain is not negative', entriesMax);
  const { log } = raft;
  const reachable = Math.min(droppableIndex(raft), indexMax);
  const retainedFrom = lowestRetainedIndex(raft);
  let index = log.startIndex;
  let count = log.entries.length - log.head;
  let sizeBytes = log.sizeBytes;
  while (index < reachable && (count > entriesMax || sizeBytes > bytesMax)) {
    // A member that is catching up would need a second snapshot without these entries.
    if (index >= retainedFrom && sizeBytes <= catchUpBytesMax) break;
    index += 1;
    count -= 1;
    sizeBytes -= sizeOf(entryAt(log, index));
  }
  if (index > log.startIndex) drop(raft, index);
}

/**
 * Reports that the caller can read the entries after `index` from its disk, also once they have
 * been compacted. The core then lists such entries in Ready.entriesWanted, in place of a snapshot.
 * Call it before the first compaction, and whenever the disk gives entries up.
 */
export function setDiskStart(raft: Raft, index: LogIndex): void {
  raft.diskStartIndex = index;
}

function drop(raft: Raft, index: LogIndex): void {
  // The hash sums outlast their entries (log-comparison.ts). A follower whose log ends at
  // diskStartIndex is compared by that last entry, whose hash also needs the sum before it.
  dropUpTo(raft.log, index, raft.diskStartIndex - 1);
  compactConfigurations(raft.configurations, index);
}

/** Returns the lowest index after which entries are retained for a member that is catching up. */
export function lowestRetainedIndex(raft: Raft): LogIndex {
  let index = NOT_RETAINED;
  for (const progress of raft.others) index = Math.min(index, progress.keptFrom);
  return index;
}

function droppableIndex(raft: Raft): LogIndex {
  const { log, writes } = raft;
  // Followers can commit an entry before the leader has synced it, and a restarted store can be
  // ahead of the commit index. An entry is needed until it is applied, committed and on disk.
  return Math.min(log.handedOutIndex, log.commitIndex, writes.persistedIndex);
}
