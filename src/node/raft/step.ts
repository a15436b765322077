/**
 * The entry point for incoming messages, which checks their terms (thesis 3.3). A higher term is
 * adopted, with the exceptions in handleHigherTerm. A request from a lower term is rejected so that
 * its sender learns the current one. Only messages of the current term reach stepLeader and
 * stepFollower.
 *
 * Messages may be delayed, duplicated or reordered. message-filter.ts decides which senders and
 * which higher terms are ignored.
 */

import type { CoreMessage, NodeId, SnapshotMeta, Term } from '../../../include/node.ts';
import { CoreMessageType, MessageType, NO_NODE, Role } from '../../../include/node.ts';
import { CONTEXT_TRANSFER, handleVoteReply, handleVoteRequest } from './election.ts';
import { createMessage, send } from './message.ts';
import { acceptsSender, isTermPlausible, mayCarryHigherTerm } from './message-filter.ts';
import { rejectRemoteRead } from './read-index.ts';
import { isBoundByPromise } from './read-lease.ts';
import { becomeFollower, followLeader } from './role.ts';
import type { Raft } from './state.ts';
import { stepFollower } from './step-follower.ts';
import { stepLeader } from './step-leader.ts';

/**
 * Processes one message from another member.
 *
 * @param message borrowed; its entries are retained without being copied
 */
export function step(raft: Raft, message: CoreMessage): void {
  dispatch(raft, message, undefined);
}

/**
 * Processes a fully received snapshot. If the core accepts it, the next Ready has `snapshot` set.
 * Otherwise the snapshot is not needed and the caller can discard it.
 *
 * @param from the leader that sent it
 * @param term the term it was sent in
 */
export function stepSnapshot(raft: Raft, from: NodeId, term: Term, snapshot: SnapshotMeta): void {
  const message = createMessage(raft, MessageType.Snapshot, raft.id);
  message.from = from;
  message.term = term;
  message.logIndex = snapshot.index;
  message.logTerm = snapshot.term;
  dispatch(raft, message, snapshot);
}

/** Dispatches a message. A Snapshot message installs nothing unless `snapshot` is given. */
function dispatch(raft: Raft, message: CoreMessage, snapshot: SnapshotMeta | undefined): void {
  if (message.to !== raft.id || message.from === raft.id) return;
  if (!acceptsSender(raft, message)) return;
  // A message shows that the connection works again (hints.ts).
  if (raft.lostPeers.size > 0) raft.lostPeers.delete(message.from);
  if (message.term < raft.term) {
    rejectStaleTerm(raft, message);
    return;
  }
  if (message.term > raft.term && !handleHigherTerm(raft, message)) return;
  switch (message.type) {
    case MessageType.PreVote:
    case MessageType.Vote:
      handleVoteRequest(raft, message);
      return;
    case MessageType.PreVoteReply:
    case MessageType.VoteReply:
      handleVoteReply(raft, message);
      return;
    case MessageType.Append:
    case MessageType.Heartbeat:
    case MessageType.Snapshot:
      if (!recordLeaderContact(raft, message)) return;
      stepFollower(raft, message, snapshot);
      return;
    case MessageType.TimeoutNow:
    case MessageType.ReadIndexReply:
    case CoreMessageType.Synced:
      // From anyone but the leader, TimeoutNow would break the promises behind its read lease.
      if (raft.role !== Role.Follower || raft.leader !== message.from) return;
      stepFollower(raft, message, undefined);
      return;
    case MessageType.ReadIndex:
    case MessageType.AppendReply:
    case MessageType.HeartbeatReply:
      if (raft.role === Role.Leader) {
        stepLeader(raft, message);
        return;
      }
      if (message.type === MessageType.ReadIndex) rejectRemoteRead(raft, message);
      return;
  }
}

/** Adopts a message's higher term, except for pre-votes. Returns false to ignore the message. */
function handleHigherTerm(raft: Raft, message: CoreMessage): boolean {
  const { type, reject } = message;
  // A PreVote and a granted reply carry a proposed term that no member has entered yet.
  const isPreVote = type === MessageType.PreVote || (type === MessageType.PreVoteReply && !reject);
  if (!isPreVote && !mayCarryHigherTerm(message)) return false;
  if (!isTermPlausible(raft, message)) return false;
  switch (type) {
    case MessageType.PreVote:
      return !isInLeaderLease(raft);
    case MessageType.Vote:
      // Even adopting the term would depose a healthy leader: this member would reject its next
      // message with the higher term. A transfer is exempt, because the leader has asked for it.
      if (message.context !== CONTEXT_TRANSFER && isInLeaderLease(raft)) return false;
      becomeFollower(raft, message.term, NO_NODE, 'a candidate has a higher term');
      return true;
    case MessageType.PreVoteReply:
      if (isPreVote) return true;
      becomeFollower(raft, message.term, NO_NODE, 'a voter has a higher term');
      return true;
    case MessageType.Append:
    case MessageType.Heartbeat:
    case MessageType.Snapshot:
      becomeFollower(raft, message.term, message.from, 'a leader has a higher term');
      return true;
    default:
      // Only rejections get here (mayCarryHigherTerm). Their sender need not be the leader.
      becomeFollower(raft, message.term, NO_NODE, 'a member has a higher term');
      return true;
  }
}

/**
 * Returns whether this member must ignore vote requests. That is so if it heard from a leader
 * within an election timeout, since the candidate is then partitioned or too early (thesis 4.2.3).
 * A leader counts as hearing from itself while it passes check-quorum (tick.ts). Despite the name,
 * this applies without read leases too. With them, a promise to elect no other leader
 * (read-lease.ts) holds even after the leader is lost.
 */
function isInLeaderLease(raft: Raft): boolean {
  if (isBoundByPromise(raft)) return true;
  return raft.leader !== NO_NODE && raft.electionElapsedTicks < raft.settings.electionTicks;
}

/**
 * Rejects a request from a lower term, so that its sender learns the current term. Otherwise this
 * member could stay excluded forever: it would ignore a leader of the lower term, and that leader's
 * followers would ignore its vote requests (isInLeaderLease).
 */
function rejectStaleTerm(raft: Raft, message: CoreMessage): void {
  switch (message.type) {
    case MessageType.Append:
    case MessageType.Heartbeat:
      sendRejection(raft, MessageType.AppendReply, message);
      return;
    case MessageType.PreVote:
      sendRejection(raft, MessageType.PreVoteReply, message);
      return;
    case MessageType.Vote:
      sendRejection(raft, MessageType.VoteReply, message);
      return;
    case MessageType.ReadIndex:
      rejectRemoteRead(raft, message);
      return;
    default:
      return;
  }
}

function sendRejection(raft: Raft, type: MessageType, message: CoreMessage): void {
  const reply = createMessage(raft, type, message.from);
  reply.reject = true;
  send(raft, reply);
}

/** Records contact with this term's leader. Returns false if the term has a different leader. */
function recordLeaderContact(raft: Raft, message: CoreMessage): boolean {
  if (raft.leader !== message.from && raft.leader !== NO_NODE) return false;
  if (raft.role === Role.Follower) followLeader(raft, message.from);
  else becomeFollower(raft, raft.term, message.from, 'it heard from a leader');
  return true;
}
