/**
 * The leader's replication state and flow control for one member.
 *
 *             success                        next entry cannot be sent
 *   Probe ----------------> Replicate          (from Probe or Replicate)
 *     ^  <----------------                     ----------------------> Snapshot
 *     |   rejection, loss                                                 |
 *     +-------------------------------------------------------------------+
 *                          snapshot sent or failed
 *
 * Probe: the index where the logs match is unknown, and the leader sends one Append at a time to
 * find it. Replicate: it is known, and Appends are pipelined up to the in-flight window (thesis
 * 10.2.1). Snapshot: the member needs a snapshot (requestOlder in replicate.ts), and no Appends are
 * sent. If it meanwhile acknowledges all entries that have left the leader's memory, it goes
 * straight to Replicate.
 *
 * Invariants: match < next; the window (inflights.ts) is empty except in Replicate.
 *
 * From the start of a snapshot until the member catches up or is lost, the leader retains the
 * entries that the member still needs. Writes continue during a large transfer, and without those
 * entries the member would immediately need another snapshot.
 */

import type { DirectoryClaim, LogIndex, NodeId } from '../../../include/node.ts';
import { ProgressState } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import type { Inflights } from './inflights.ts';
import { checkInflights, clearInflights, createInflights } from './inflights.ts';

/** The leader's view of one member. The leader also keeps one for itself. */
export type Progress = {
  readonly id: NodeId;
  /**
   * True if its votes and acknowledgements do not count: it is not a voter, or its data directory
   * is not admitted (incarnations.ts).
   */
  isLearner: boolean;
  /** The data directory that it last connected from; undefined if it has not connected. */
  claim: DirectoryClaim | undefined;
  state: ProgressState;
  /** The highest index known to be on the member's disk. */
  match: LogIndex;
  /** The next index to be sent. */
  next: LogIndex;
  /** Entries or a snapshot may have taken it past `next`, with no acknowledgement yet. */
  mayBeAhead: boolean;
  /** In Probe: an Append is in flight. The next waits for its reply or for a heartbeat reply. */
  isProbeSent: boolean;
  /**
   * An Append must be sent even without new entries: to detect lost messages, or to deliver the
   * commit index or a hash sum.
   */
  isAppendOwed: boolean;
  /** The core's caller is reading entries for it from the disk. Only entriesRead clears this. */
  isReadingDisk: boolean;
  /** The commit index last sent. */
  commitSent: LogIndex;
  /** The last entry for which one of its clients waits (follower-commit.ts). */
  awaitedIndex: LogIndex;
  /** The last entry whose sync the leader has announced to it. */
  announcedIndex: LogIndex;
  /**
   * An AppendReply has arrived since the last periodic heartbeat. If none has, the heartbeat's
   * reply can trigger a resend (handleHeartbeatReply in step-leader.ts).
   */
  hasReplied: boolean;
  /** The member has sent any reply or read request since the last quorum check (tick.ts). */
  isActive: boolean;
  /** The latest read round that the member has confirmed in a heartbeat reply (read-index.ts). */
  readEcho: number;
  /** It will elect no other leader before this time on the leader's clock (read-lease.ts). */
  promisedUntilMs: number;
  /** Entries after this index are retained while it catches up from a snapshot; or NOT_RETAINED. */
  keptFrom: LogIndex;
  /** Where the member's hash sums start, if it has reported that (log-comparison.ts). */
  sumsFrom: LogIndex | undefined;
  /** It reported that its entries differ in content from the leader's (log-comparison.ts). */
  differs: boolean;
  readonly inflights: Inflights;
};

/** The value of Progress.keptFrom when no entries are retained for the member. */
export const NOT_RETAINED = Number.POSITIVE_INFINITY;

/** Creates the progress of a member about which nothing is known yet. */
export function createProgress(
  id: NodeId,
  inflightMessagesMax: number,
  inflightBytesMax: number,
): Progress {
  return {
    id,
    isLearner: false,
    claim: undefined,
    state: ProgressState.Probe,
    match: 0,
    next: 1,
    mayBeAhead: false,
    isProbeSent: false,
    isAppendOwed: false,
    isReadingDisk: false,
    commitSent: 0,
    awaitedIndex: 0,
    announcedIndex: 0,
    hasReplied: false,
    isActive: false,
    readEcho: 0,
    promisedUntilMs: 0,
    keptFrom: NOT_RETAINED,
    sumsFrom: undefined,
    differs: false,
    inflights: createInflights(inflightMessagesMax, inflightBytesMax),
  };
}

/** Resets a member's progress, optimistically assuming that its log matches up to `lastIndex`. */
export function resetProgress(progress: Progress, lastIndex: LogIndex): void {
  progress.state = ProgressState.Probe;
  progress.match = 0;
  progress.next = lastIndex + 1;
  progress.mayBeAhead = false;
  progress.isProbeSent = false;
  progress.isAppendOwed = false;
  progress.commitSent = 0;
  progress.awaitedIndex = 0;
  progress.announcedIndex = 0;
  progress.hasReplied = false;
  progress.isActive = false;
  progress.readEcho = 0;
  progress.promisedUntilMs = 0;
  progress.keptFrom = NOT_RETAINED;
  progress.sumsFrom = undefined;
  progress.differs = false;
  clearInflights(progress.inflights);
}

/** Enters Probe to find where the logs match, starting at `next` but never before match + 1. */
export function becomeProbe(progress: Progress, next: LogIndex): void {
  progress.state = ProgressState.Probe;
  progress.next = Math.max(next, progress.match + 1);
  progress.isProbeSent = false;
  progress.isAppendOwed = false;
  clearInflights(progress.inflights);
}

/** Enters Replicate and starts pipelining: the logs are known to agree up to match. */
export function becomeReplicate(progress: Progress): void {
  progress.state = ProgressState.Replicate;
  progress.next = progress.match + 1;
  progress.mayBeAhead = true;
  progress.isProbeSent = false;
  clearInflights(progress.inflights);
}

/** Enters Snapshot, which pauses Appends, and retains the entries after the log's `startIndex`. */
export function becomeSnapshot(progress: Progress, startIndex: LogIndex): void {
  progress.state = ProgressState.Snapshot;
  progress.keptFrom = startIndex;
  progress.mayBeAhead = true;
  progress.isProbeSent = false;
  progress.isAppendOwed = false;
  clearInflights(progress.inflights);
}

/** Records that the member has synced all entries up to `index`. Returns true if match advanced. */
export function advanceMatch(progress: Progress, index: LogIndex): boolean {
  if (index >= progress.next) progress.next = index + 1;
  if (index <= progress.match) return false;
  progress.match = index;
  // Release the retained entries that it now has. NOT_RETAINED is infinite, so it stays.
  if (progress.keptFrom < index) progress.keptFrom = index;
  return true;
}

/**
 * Handles a rejected Append: the member's log does not match at index `rejectedIndex`.
 *
 * @param hint the highest index that may still match, given both logs
 * @returns false if the rejection is stale
 */
export function decrementNext(
  progress: Progress,
  rejectedIndex: LogIndex,
  hint: LogIndex,
): boolean {
  // The rejected Append preceded the snapshot, and a probe would request a second one.
  if (progress.state === ProgressState.Snapshot) return false;
  if (progress.state === ProgressState.Replicate) {
    // A delayed or duplicated rejection would empty the window and resend all of it.
    if (rejectedIndex <= progress.match || rejectedIndex >= progress.next) return false;
    becomeProbe(progress, progress.match + 1);
    return true;
  }
  // In Probe, only the rejection of the current probe counts. One lost Append gets every later one
  // in the window rejected, and each of those rejections would start another probe.
  if (rejectedIndex !== progress.next - 1) return false;
  // Go back to the hint, and by at least one entry, but not into what the member has acknowledged.
  progress.next = Math.max(Math.min(rejectedIndex, hint + 1), progress.match + 1);
  progress.mayBeAhead = false;
  progress.isProbeSent = false;
  return true;
}

/** Asserts the invariants of a member's progress. */
export function checkProgress(progress: Progress, lastIndex: LogIndex): void {
  const { match, next, state, inflights } = progress;
  assert(match < next, 'the next index is above the match index', match, next);
  assert(match <= lastIndex, "the match index is within the leader's log", match, lastIndex);
  assert(
    next <= lastIndex + 1,
    'the next index is at most one past the last entry',
    next,
    lastIndex,
  );
  const isPipelined = state === ProgressState.Replicate;
  assert(
    isPipelined || inflights.count === 0,
    'only a pipelined follower has Appends in flight',
    state,
  );
  checkInflights(inflights);
}
