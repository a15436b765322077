/**
 * Detects that a disk has lost acknowledged entries, from messages of the current leader.
 *
 * Rolled back: this member acknowledged an entry and no longer has it. The leader can repair its
 * log, but it may have forgotten votes too. Its data directory therefore needs a new incarnation: a
 * new id, under which its votes do not count until a leader admits it (include/incarnation.ts).
 *
 * Diverged: the leader was elected without entries that are committed here, so another member lost
 * them. This member may have applied them, and its store is then wrong for the rest of the cluster.
 *
 * The core reports both as events, and a diverged core also stops sending (message.ts).
 * standing/incarnation-guard.ts then renews the incarnation, or stops the diverged member.
 *
 * Contradicted is a third case, which, unlike divergence, can end: entries agree in index and term
 * but differ in content (log-comparison.ts). Its flag, isContradicted, makes the member count as
 * corrupt, so a diverged member sets it too.
 */

import { type LogIndex, NO_INCARNATION, NO_NODE, type Term } from '../../../include/node.ts';
import { knownTermAt, lastIndexOf, TERM_UNKNOWN, termAt } from './log.ts';
import { becomeFollower } from './role.ts';
import type { Raft } from './state.ts';

/**
 * Checks that an entry of the leader's log can coexist with the entries committed here, and marks
 * this member as diverged if not.
 */
export function checkCommitted(raft: Raft, index: LogIndex, term: Term): boolean {
  const { log } = raft;
  if (index > log.commitIndex) return true; // The leader may overwrite an uncommitted entry.
  const own = knownTermAt(log, index);
  // Terms never fall, so a compacted entry of unknown term had at most the term of the log's start.
  if (own === TERM_UNKNOWN ? term <= log.startTerm : term === own) return true;
  markDiverged(raft, index);
  return false;
}

/**
 * Checks that the log has an entry that this member acknowledged, and reports a rollback if not.
 *
 * @param term the entry's term, or 0 if the leader did not send it
 */
export function checkAcknowledged(raft: Raft, index: LogIndex, term: Term): boolean {
  const { log, leader: from, claim } = raft;
  // An entry at that index is committed here. If its term differs, the leader cannot overwrite it,
  // so that is divergence and not a rollback.
  if (index <= log.commitIndex) return term === 0 || checkCommitted(raft, index, term);
  if (index <= lastIndexOf(log) && (term === 0 || termAt(log, index) === term)) return true;
  // Several messages can report one rollback. The event names the current incarnation, so that the
  // caller replaces it only once.
  const incarnation = claim?.incarnation ?? NO_INCARNATION;
  raft.outbox.events.push({ kind: 'rolled-back', from, index, incarnation });
  return false;
}

/** Marks this member as diverged from its leader, which excludes it from Raft. */
export function markDiverged(raft: Raft, index: LogIndex): void {
  raft.isDiverged = true;
  raft.isContradicted = true;
  raft.outbox.events.push({ kind: 'committed-conflict', from: raft.leader, index });
}

/**
 * Takes this member out of Raft until it restarts. The caller (standing/) uses it when it stops the
 * member, for example because a peer has another history. Unlike markDiverged, it also steps down,
 * and discards the queued messages, so that no vote or acknowledgement among them is counted.
 */
export function withdraw(raft: Raft): void {
  raft.isDiverged = true;
  raft.isContradicted = true;
  raft.outbox.messages = [];
  raft.outbox.messagesAfterSync = [];
  becomeFollower(raft, raft.term, NO_NODE, 'its history conflicts with that of a peer');
}
