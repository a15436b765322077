/**
 * Verifies that entries with the same index and term have the same content on leader and follower.
 * Raft assumes this (thesis 3.5, Log Matching), but corruption, a forged message or a rolled-back
 * majority that uses a term again can violate it. Each member would then apply its own version.
 *
 * The log keeps a running sum of entry hashes, so the sum over any range costs one subtraction. An
 * Append carries, in `context`, the sum over the entries before its own: (hashFromIndex, logIndex].
 * The sums are not stored. A member has them only for the entries that it loaded at its start or
 * has appended since, from Log.firstSumIndex on. A follower skips a range that starts earlier, and
 * its acknowledgement reports where its sums start. The leader's sums cover every entry that an
 * Append can carry, also one that is read from the disk.
 *
 * A follower whose sum or committed entry differs sets Raft.isContradicted. It then rejects every
 * Append, also one that it cannot compare: an acknowledgement would count as a copy of entries that
 * it does not hold. It counts as corrupt (maintenance/alarms.ts). If a majority of the voters
 * differs, the leader sets its own flag and steps down (handleLogMismatch in step-leader.ts).
 * Unlike isDiverged (data-loss.ts), the flag can be cleared: by a comparison that matches,
 * by a snapshot, or by a commit as the leader. No comparison clears it once the follower has lost
 * the sums of the range that differed. The caller keeps the flag across restarts
 * (standing/mismatch-record.ts).
 */

import type { CoreMessage, Entry, LogIndex, MutableMessage } from '../../../include/node.ts';
import { MessageType, ProgressState } from '../../../include/node.ts';
import {
  entryAt,
  hashOf,
  isSameContent,
  knownTermAt,
  type Log,
  lastIndexOf,
  sumBetween,
  termAt,
} from './log.ts';
import { createMessage, send } from './message.ts';
import type { Progress } from './progress.ts';
import type { Raft } from './state.ts';

/** The context of an AppendReply that rejects an Append because the two logs differ in content. */
export const CONTEXT_LOG_MISMATCH = 1;

/** The context of an Append that carries no sum. Real sums are sent with 1 added. */
const NO_SUM = 0;

/** Records that the entries after an index differ from another member's. */
export function markContradicted(raft: Raft, afterIndex: LogIndex): void {
  if (!raft.isContradicted) raft.differsAfter = afterIndex;
  raft.isContradicted = true;
}

/** On a leader: adds to an Append the hash sum of the earlier entries that both logs hold. */
export function addHashSum(log: Log, progress: Progress, append: MutableMessage): void {
  // Until the follower reports where its sums start, guess a short range that it is unlikely to
  // skip: the entries in memory, or only the previous entry if that has left memory.
  const guess = Math.min(log.startIndex, append.logIndex - 1);
  const from = Math.max(log.firstSumIndex, progress.sumsFrom ?? guess);
  if (from >= append.logIndex || log.checksum === undefined) return;
  append.hashFromIndex = from;
  append.context = sumBetween(log, from, append.logIndex) + 1;
}

/** On a leader: records where a follower's sums start, as its acknowledgement reports. */
export function recordSumsStart(log: Log, progress: Progress, reply: CoreMessage): void {
  const { startIndex: sumsFrom, matchIndex } = reply;
  // The follower has skipped the comparison if its sums start later than addHashSum assumed.
  const assumedFrom = Math.max(log.firstSumIndex, progress.sumsFrom ?? log.startIndex);
  // If it has skipped that of a probe, send another Append, or an idle cluster might never compare
  // the logs. This helps only if the follower has acknowledged an entry after `sumsFrom`.
  const canCompare = sumsFrom < matchIndex;
  if (sumsFrom > assumedFrom && canCompare && progress.state === ProgressState.Probe) {
    progress.isAppendOwed = true;
  }
  progress.sumsFrom = sumsFrom;
}

/**
 * On a follower: compares the local log with the hash sum and the entries in an Append.
 *
 * @returns false if they differ, or are known to; the Append has then been rejected
 */
export function verifyLogHashes(raft: Raft, message: CoreMessage): boolean {
  const { log } = raft;
  const { logIndex: index, hashFromIndex: from, context, entries } = message;
  // After a restart or a compaction, the remaining sums may omit the differing entry.
  const hasDifferingSums = log.firstSumIndex <= raft.differsAfter;
  // First the entries before the Append, by their sum.
  const isComparable =
    context !== NO_SUM && log.checksum !== undefined && from >= log.firstSumIndex && from < index;
  if (isComparable && index <= lastIndexOf(log) && knownTermAt(log, index) === message.logTerm) {
    const own = sumBetween(log, from, index);
    if (own !== context - 1) return rejectMismatch(raft, message, from, index, own, context - 1);
    // A range that ends before the commit index may stop short of the differing entry. One that
    // starts after it would let this member commit entries that were not compared.
    const coversCommit = from <= log.commitIndex && log.commitIndex <= index;
    if (coversCommit && hasDifferingSums) raft.isContradicted = false;
  }
  if (raft.isContradicted) {
    const needsOtherStart = from < log.firstSumIndex || from > log.commitIndex;
    // Such a rejection does not count against this leader, whose log may be the same.
    const isUndecided = context !== NO_SUM && (needsOtherStart || !hasDifferingSums);
    return sendMismatch(raft, message, isUndecided ? Math.max(1, log.firstSumIndex) : 0);
  }
  // Then the Append's own entries, where this log already has their index and term.
  for (let slot = 0; slot < entries.length; slot += 1) {
    const entry = entries[slot]!;
    if (entry.index > lastIndexOf(log)) break;
    if (!hasDifferentContent(log, entry)) continue;
    const own = sumBetween(log, entry.index - 1, entry.index);
    // A committed entry may have been applied, so replacing it would hide a wrong store.
    if (entry.index <= log.commitIndex) {
      return rejectMismatch(raft, message, entry.index - 1, entry.index, own, hashOf(log, entry));
    }
    // An uncommitted entry is only reported. handleAppend (step-follower.ts) overwrites it.
    reportMismatch(raft, message, entry.index, own, hashOf(log, entry));
    break;
  }
  return true;
}

/** Returns whether the log has an entry with the same index and term but different content. */
export function hasDifferentContent(log: Log, entry: Entry): boolean {
  if (entry.index <= log.startIndex || entry.index > lastIndexOf(log)) return false;
  const own = entryAt(log, entry.index);
  return own.term === entry.term && !isSameContent(own, entry);
}

/** Rejects an Append because of a content mismatch, and emits an event the first time. */
function rejectMismatch(
  raft: Raft,
  message: CoreMessage,
  afterIndex: LogIndex,
  index: LogIndex,
  hash: number,
  otherHash: number,
): false {
  if (!raft.isContradicted) reportMismatch(raft, message, index, hash, otherHash);
  markContradicted(raft, afterIndex);
  return sendMismatch(raft, message, 0);
}

/** @param sumsFrom where the leader must start its sum for this member to compare it, or else 0 */
function sendMismatch(raft: Raft, message: CoreMessage, sumsFrom: LogIndex): false {
  const reply = createMessage(raft, MessageType.AppendReply, message.from);
  reply.reject = true;
  reply.rejectedIndex = message.logIndex;
  // A leader that ignores the context sees an ordinary rejection, which must have a hint.
  reply.rejectHint = raft.log.commitIndex;
  reply.logTerm = termAt(raft.log, raft.log.commitIndex);
  reply.context = CONTEXT_LOG_MISMATCH;
  reply.commit = sumsFrom; // On the wire, a rejection has no startIndex.
  send(raft, reply);
  return false;
}

function reportMismatch(
  raft: Raft,
  { from }: CoreMessage,
  index: LogIndex,
  hash: number,
  otherHash: number,
): void {
  const term = knownTermAt(raft.log, index);
  raft.outbox.events.push({ kind: 'log-differs', from, index, term, hash, otherHash });
}
