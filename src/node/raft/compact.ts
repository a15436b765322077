/**
 * Compacts the in-memory log (thesis 5.1). Only entries that are applied, committed and on disk are
 * dropped. If a follower needs a dropped entry, the leader reads it from its WAL, or else sends a
 * snapshot (replicate.ts). The core's caller trims the WAL separately (member/log-trim.ts).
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
  /**
   * While a member catches up from a snapshot, the log may exceed the other two limits, up to this
   * size, to retain the entries that the member needs next.
   */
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
 * Reports that the WAL has the entries after `index`. If a follower needs one that has left memory,
 * the core can then request it in Ready.entriesWanted, in place of a snapshot.
 *
 * Call it whenever the WAL is trimmed, and before the first compaction, which would otherwise
 * discard the hash sums that an Append of those entries needs.
 */
export function setDiskStart(raft: Raft, index: LogIndex): void {
  raft.diskStartIndex = index;
}

function drop(raft: Raft, index: LogIndex): void {
  // Keep the running hash sums (log.ts) of the entries that the WAL still has. An Append from the
  // WAL must carry at least the hash of the entry before it (isOnDisk in replicate.ts). That entry
  // can be the one at diskStartIndex, and its hash is its sum minus the sum before it: hence - 1.
  dropUpTo(raft.log, index, raft.diskStartIndex - 1);
  compactConfigurations(raft.configurations, index);
}

/**
 * Returns the lowest index after which entries are retained for a member that is catching up from
 * a snapshot (progress.ts), or NOT_RETAINED (Infinity) if there is no such member.
 */
export function lowestRetainedIndex(raft: Raft): LogIndex {
  let index = NOT_RETAINED;
  for (const progress of raft.others) index = Math.min(index, progress.keptFrom);
  return index;
}

function droppableIndex(raft: Raft): LogIndex {
  const { log, writes } = raft;
  // An entry is needed until it is handed to the store, committed and synced here. No one of these
  // implies the others: the followers' copies can commit an entry before the leader has synced it,
  // and a restarted store can be ahead of the commit index.
  return Math.min(log.handedOutIndex, log.commitIndex, writes.persistedIndex);
}
