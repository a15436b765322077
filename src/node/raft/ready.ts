/**
 * The core's output: a Ready (include/raft.ts) holds all the work that the core's caller must do.
 * The core treats that work as done once the Ready is taken. Each entry is handed out twice: to be
 * written to the disk (Writes.handedIndex), and, once committed, to be applied to the store, which
 * is the state machine (Log.handedOutIndex). The only acknowledgement is `persisted`, for disk
 * writes.
 *
 * Limit: a Ready holds at most COMMITTED_BYTES_MAX of committed entries, but at least one entry.
 * hasReady stays true while more remain.
 */

import type { CoreReady, Entry, HardState, LogIndex, SnapshotMeta } from '../../../include/node.ts';
import { COMMITTED_BYTES_MAX, NO_ENTRIES, Role } from '../../../include/node.ts';
import { advanceOwnMatch } from './commit.ts';
import { countOwnVote } from './election.ts';
import { announceAwaited, commitAnnounced } from './follower-commit.ts';
import { boundSlice, lastIndexOf, sliceLog, termAt } from './log.ts';
import { continueChange, isChangeDue } from './membership.ts';
import { isReadRoundDue, startReadRound } from './read-index.ts';
import { flushAppends } from './replicate.ts';
import type { Outbox, Raft } from './state.ts';
import { finishWrites, startWrite } from './writes.ts';

const NONE: readonly never[] = Object.freeze([]);

/** The empty Ready. */
const IDLE: CoreReady = Object.freeze({
  messages: NONE,
  hardState: undefined,
  mustSync: false,
  writeNumber: 0,
  snapshot: undefined,
  entries: NO_ENTRIES,
  messagesAfterSync: NONE,
  committed: NO_ENTRIES,
  reads: NONE,
  readsRefused: NONE,
  snapshotsWanted: NONE,
  entriesWanted: NONE,
  events: NONE,
});

/** Returns whether there may be work to do. False positives are possible, false negatives not. */
export function hasReady(raft: Raft): boolean {
  return raft.areAppendsDue || isChangeDue(raft) || isReadRoundDue(raft) || hasOutput(raft);
}

/** Returns all pending work. The Ready type documents the order in which to do it. */
export function ready(raft: Raft): CoreReady {
  // A membership change and a read round can both make Appends due, so flushAppends comes last.
  if (isChangeDue(raft)) continueChange(raft);
  if (isReadRoundDue(raft)) startReadRound(raft);
  if (raft.areAppendsDue) flushAppends(raft);
  if (!hasOutput(raft)) return IDLE;

  const { log, writes, outbox } = raft;
  const lastIndex = lastIndexOf(log);
  const { snapshot } = outbox;
  const before = writes.handedHardState;
  // This must precede startWrite, which advances handedIndex; see commitToRecord.
  const hardState = takeHardState(raft);
  const isNewVote = raft.term !== before.term || raft.vote !== before.vote;
  // A commit index alone needs no sync: a member that loses it learns it again from the leader.
  const mustSync = isNewVote || snapshot !== undefined || writes.handedIndex < lastIndex;
  const entries =
    writes.handedIndex < lastIndex ? sliceLog(log, writes.handedIndex + 1, lastIndex) : NO_ENTRIES;
  const writeNumber = mustSync ? startWrite(writes, lastIndex, writes.handedHardState) : 0;
  const output: CoreReady = {
    messages: take(outbox, 'messages'),
    hardState,
    mustSync,
    writeNumber,
    snapshot,
    entries,
    messagesAfterSync: take(outbox, 'messagesAfterSync'),
    committed: takeCommitted(raft),
    reads: take(outbox, 'reads'),
    readsRefused: take(outbox, 'readsRefused'),
    snapshotsWanted: take(outbox, 'snapshotsWanted'),
    entriesWanted: take(outbox, 'entriesWanted'),
    events: take(outbox, 'events'),
  };
  outbox.snapshot = undefined;
  return output;
}

/**
 * Reports that the write with this number and all earlier ones are synced. From then on, a leader
 * counts its own copies of those entries, and a candidate counts its own vote.
 */
export function persisted(raft: Raft, writeNumber: number): void {
  finishWrites(raft.writes, writeNumber);
  if (raft.role === Role.Leader) {
    advanceOwnMatch(raft);
    announceAwaited(raft);
  } else if (raft.role === Role.Follower) commitAnnounced(raft);
  else countOwnVote(raft);
}

/**
 * Reports that a snapshot replaces the store but not the log, as in the repair of a corrupt store
 * (snapshots/snapshot-installer.ts). The committed entries after the snapshot's last entry are
 * handed out again.
 *
 * @returns false, changing nothing, if the log does not continue from that entry, has not committed
 *   it, differs from the leader's, or is itself about to be replaced
 */
export function resetApplied(raft: Raft, { index, term }: SnapshotMeta): boolean {
  const { log, outbox, isContradicted } = raft;
  // The local entries differ from the leader's (log-comparison.ts), and would spoil the new store.
  if (isContradicted) return false;
  const isInLog = index >= log.startIndex && index <= log.commitIndex;
  if (!isInLog || termAt(log, index) !== term || outbox.snapshot !== undefined) return false;
  log.handedOutIndex = index;
  return true;
}

function hasOutput(raft: Raft): boolean {
  const { outbox, log, writes } = raft;
  const before = writes.handedHardState;
  return (
    outbox.messages.length > 0 ||
    outbox.messagesAfterSync.length > 0 ||
    writes.handedIndex < lastIndexOf(log) ||
    log.handedOutIndex < log.commitIndex ||
    before.commit !== commitToRecord(raft) ||
    before.term !== raft.term ||
    before.vote !== raft.vote ||
    outbox.reads.length > 0 ||
    outbox.readsRefused.length > 0 ||
    outbox.events.length > 0 ||
    outbox.snapshotsWanted.length > 0 ||
    outbox.entriesWanted.length > 0 ||
    outbox.snapshot !== undefined
  );
}

/** Returns the term, vote and commit index to write, or undefined if none of them has changed. */
function takeHardState(raft: Raft): HardState | undefined {
  const before = raft.writes.handedHardState;
  const now: HardState = { term: raft.term, vote: raft.vote, commit: commitToRecord(raft) };
  if (now.term === before.term && now.vote === before.vote && now.commit === before.commit) {
    return undefined;
  }
  raft.writes.handedHardState = now;
  return now;
}

/**
 * Returns the commit index that is safe to write now, which covers no entry of the same write. A
 * torn write then cannot leave a commit index that covers the wrong entries.
 */
function commitToRecord(raft: Raft): LogIndex {
  const { outbox, log, writes } = raft;
  const before = writes.handedHardState.commit;
  // Until the snapshot is on disk, its index would commit the entries that it replaces.
  if (outbox.snapshot !== undefined) return before;
  return Math.max(before, Math.min(log.commitIndex, writes.handedIndex));
}

function takeCommitted(raft: Raft): readonly Entry[] {
  const { log } = raft;
  const from = log.handedOutIndex + 1;
  if (from > log.commitIndex) return NO_ENTRIES;
  const to = boundSlice(log, from, log.commitIndex, COMMITTED_BYTES_MAX);
  log.handedOutIndex = to;
  return sliceLog(log, from, to);
}

/** Returns an outbox queue and replaces it with an empty one. */
function take<Key extends Exclude<keyof Outbox, 'snapshot'>>(
  outbox: Outbox,
  key: Key,
): Outbox[Key] | typeof NONE {
  const queue = outbox[key];
  if (queue.length === 0) return NONE;
  (outbox[key] as readonly unknown[]) = [];
  return queue;
}
