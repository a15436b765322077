/**
 * Whose messages count, and which later terms are believed. What the wire cannot prove, this holds
 * within bounds: whoever reaches the port may claim to be anybody.
 *
 * A member is who belongs to the configuration in force, or to one that may be in force again, or
 * who is followed. Whoever else asks or claims something may be one by entries that this member
 * lacks: a newcomer. To throw its word away for good would cost the cluster its progress: where one
 * of three was replaced and another died, the one that lags must vote for the newcomer, and then
 * follow it (thesis 4.2.1; etcd hears anybody). So a newcomer is heard, but only by whoever has
 * heard no leader for NEWCOMER_PATIENCE election timeouts. As long as the members that this one
 * knows get on with each other, a stranger changes nothing; when they do not, it could as well
 * claim to be one of those that are silent.
 *
 * A member that joins knows nobody, and believes the first leader that finds it.
 *
 * Later terms are adopted from those messages only that may bring one, and not beyond what
 * elections could have reached: TERM_JUMP_MAX within an election timeout.
 */

import type { Configuration, Message, NodeId } from '../../../include/node.ts';
import {
  MessageType,
  NEWCOMER_PATIENCE,
  TERM_JUMP_MAX,
  TERM_USABLE_MAX,
} from '../../../include/node.ts';
import type { Raft } from './state.ts';

/** Whether a message counts, by who sent it. */
export function isHeard(raft: Raft, message: Message): boolean {
  if (isMember(raft, message.from) || raft.progress.size === 0) return true;
  const { roster } = raft.configuration;
  if (roster !== undefined && message.from < roster.nextId) return false; // It was removed.
  // A rejoining member starts from nodes.conf, which may list none of today's members.
  const isPatient = raft.claim?.isRejoining !== true;
  if (isPatient && raft.silentTicks < NEWCOMER_PATIENCE * raft.settings.electionTicks) return false;
  switch (message.type) {
    case MessageType.PreVote:
    case MessageType.Vote:
    case MessageType.Append:
    case MessageType.Heartbeat:
    case MessageType.Snapshot:
      return true;
    default:
      return false; // Answers to what it was never asked.
  }
}

/**
 * Whether a message of a later term may bring it. Votes are asked for in the candidate's term, and
 * leaders speak in theirs; of answers only a refusal can be of a later term than what it answers.
 */
export function mayBringTerm({ type, reject }: Message): boolean {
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

/** Whether elections could have led to the later term of a message; if not, that is reported. */
export function isTermNear(raft: Raft, { from, term }: Message): boolean {
  const isJoining = raft.progress.size === 0;
  const termMax = isJoining ? TERM_USABLE_MAX : raft.windowTerm + TERM_JUMP_MAX;
  if (term <= Math.min(termMax, TERM_USABLE_MAX)) return true;
  if (!raft.hasReportedTerm) raft.outbox.events.push({ kind: 'term-refused', from, term });
  raft.hasReportedTerm = true;
  return false;
}

/** Counts a tick of the time within which terms may grow by TERM_JUMP_MAX. */
export function tickTerms(raft: Raft): void {
  raft.windowTicks += 1;
  if (raft.windowTicks < raft.settings.electionTicks) return;
  raft.windowTicks = 0;
  raft.windowTerm = raft.term;
  raft.hasReportedTerm = false;
}

function isMember(raft: Raft, id: NodeId): boolean {
  if (raft.progress.has(id) || raft.leader === id) return true;
  const { configurations, log } = raft;
  for (let slot = configurations.length - 1; slot >= 0; slot -= 1) {
    const { index, configuration } = configurations[slot]!;
    if (belongsTo(configuration, id)) return true;
    if (index <= log.commitIndex) return false;
  }
  return false;
}

function belongsTo({ voters, outgoing, learners }: Configuration, id: NodeId): boolean {
  return voters.includes(id) || outgoing.includes(id) || learners.includes(id);
}
