/**
 * Decides which senders the core listens to and which higher terms it adopts. The wire protocol
 * alone does not prove a sender's identity, so these rules limit what a forged message can do.
 *
 * A sender is a member if it is the current leader, or is in the active configuration or in one
 * that a log truncation could make active again. Any other sender may be a newcomer, added by
 * entries that this member lacks. Ignoring newcomers forever would break liveness: if one of three
 * members was replaced and another died, the lagging member must vote for the newcomer and then
 * follow it (thesis 4.2.1; etcd accepts any sender). A member therefore accepts a newcomer's
 * messages, but only after UNKNOWN_PEER_ELECTION_TIMEOUTS without a leader. While the known
 * members can communicate, a non-member has no effect. When they cannot, accepting one adds no
 * risk, because an attacker could already use a silent member's id.
 *
 * A joining member has no configuration and trusts the first leader that contacts it.
 *
 * A higher term is adopted only from message types that can legitimately carry one, and only if
 * elections could have reached it: at most TERM_JUMP_MAX per election timeout. Terms are bounded
 * and never fall, so one message with a huge term could otherwise prevent all further elections.
 */

import type { Configuration, CoreMessage, NodeId } from '../../../include/node.ts';
import {
  MessageType,
  TERM_JUMP_MAX,
  TERM_USABLE_MAX,
  UNKNOWN_PEER_ELECTION_TIMEOUTS,
} from '../../../include/node.ts';
import type { Raft } from './state.ts';

/** Returns whether a message should be processed, given its sender. */
export function acceptsSender(raft: Raft, message: CoreMessage): boolean {
  // `progress` has a record per member of the configuration, so it is empty only while joining.
  if (isMember(raft, message.from) || raft.progress.size === 0) return true;
  const { roster } = raft.configuration;
  // Ids are assigned in ascending order and never reused, so a newcomer's id is at least nextId.
  if (roster !== undefined && message.from < roster.nextId) return false; // A removed member.
  if (raft.silentTicks < UNKNOWN_PEER_ELECTION_TIMEOUTS * raft.settings.electionTicks) return false;
  switch (message.type) {
    case MessageType.PreVote:
    case MessageType.Vote:
    case MessageType.Append:
    case MessageType.Heartbeat:
    case MessageType.Snapshot:
      return true;
    default:
      return false; // The other types are not needed to elect a newcomer or to start following it.
  }
}

/**
 * Returns whether a higher term may be adopted from this type of message. Vote requests and
 * leaders' messages carry the sender's term. A reply can have a higher term than its request only
 * if it is a rejection. A PreVote and its grant only propose a term (handleHigherTerm in step.ts).
 */
export function mayCarryHigherTerm({ type, reject }: CoreMessage): boolean {
  switch (type) {
    case MessageType.Vote:
    case MessageType.Append:
    case MessageType.Heartbeat:
    case MessageType.Snapshot:
      return true;
    case MessageType.PreVoteReply:
    case MessageType.VoteReply:
    case MessageType.AppendReply:
    case MessageType.ReadIndexReply:
      return reject;
    default:
      return false;
  }
}

/** Returns whether elections could have reached the message's term; emits an event if not. */
export function isTermPlausible(raft: Raft, { from, term }: CoreMessage): boolean {
  const isJoining = raft.progress.size === 0;
  // A joining member does not know the cluster's term yet, so it has nothing to measure a jump
  // from.
  const termMax = isJoining ? TERM_USABLE_MAX : raft.windowTerm + TERM_JUMP_MAX;
  if (term <= Math.min(termMax, TERM_USABLE_MAX)) return true;
  // One event per window (tickTermWindow), however many such messages arrive.
  if (!raft.hasReportedTerm) raft.outbox.events.push({ kind: 'term-refused', from, term });
  raft.hasReportedTerm = true;
  return false;
}

/** Advances by one tick the window within which the term may grow by TERM_JUMP_MAX. */
export function tickTermWindow(raft: Raft): void {
  raft.windowTicks += 1;
  if (raft.windowTicks < raft.settings.electionTicks) return;
  raft.windowTicks = 0;
  raft.windowTerm = raft.term;
  raft.hasReportedTerm = false;
}

function isMember(raft: Raft, id: NodeId): boolean {
  // The leader may be in no configuration here: it may be a newcomer, or be removing itself.
  if (raft.progress.has(id) || raft.leader === id) return true;
  const { configurations, log } = raft;
  for (let slot = configurations.length - 1; slot >= 0; slot -= 1) {
    const { index, configuration } = configurations[slot]!;
    if (belongsTo(configuration, id)) return true;
    // A committed configuration is never truncated, so no earlier one can become active again.
    if (index <= log.commitIndex) return false;
  }
  return false;
}

function belongsTo({ voters, outgoing, learners }: Configuration, id: NodeId): boolean {
  return voters.includes(id) || outgoing.includes(id) || learners.includes(id);
}
