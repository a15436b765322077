/**
 * Leader election (thesis 3.4, 3.6.1). A pre-vote (9.6) comes first, so that a member that cannot
 * win does not disrupt the cluster. A member does not vote while it hears from a leader, except in
 * a leadership transfer (4.2.3): step.ts drops such requests before they get here.
 *
 * A member votes for one candidate per term, whose log must be at least as up to date as its own.
 * Beyond the thesis, it also denies its vote while it has promised a leader to elect no other
 * (read-lease.ts), while it waits for its peers after start-up (abstain.ts), and to a candidate
 * that lacks an entry that a peer has committed (floor.ts).
 */

import type { CoreMessage, NodeId } from '../../../include/node.ts';
import { MessageType, NO_INCARNATION, NO_NODE, Role } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { endsBefore, lastIndexOf, lastTermOf } from './log.ts';
import { createMessage, send } from './message.ts';
import { tallyVotes, VoteResult } from './quorum.ts';
import { isBoundByPromise } from './read-lease.ts';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './role.ts';
import type { Raft } from './state.ts';
import { mayCampaign, randomizeElectionTimeout } from './state.ts';

/** The context of a Vote that is part of a leadership transfer (thesis 3.10). */
export const CONTEXT_TRANSFER = 1;

/** Starts a pre-vote: asks the voters whether they would vote for this member. */
export function startPreVote(raft: Raft, reason: string): void {
  assert(mayCampaign(raft), 'only voters campaign', raft.id);
  assert(
    !isBoundByPromise(raft),
    'a member does not campaign while bound by a read lease promise',
    raft.lease.boundUntilMs,
  );
  // After a hint, campaigns are retried early (hints.ts). The count ends that, so that a member
  // that cannot win returns to normal timeouts.
  if (raft.hastyCampaignsLeft > 0) raft.hastyCampaignsLeft -= 1;
  becomePreCandidate(raft, reason);
  requestVotes(raft, MessageType.PreVote, 0);
  raft.votes.set(raft.id, true);
  countVotes(raft); // A sole voter gets no replies, and wins here.
}

/**
 * Starts an election in the next term. Unlike in a pre-vote, this member's own vote counts only
 * once it is synced (countOwnVote).
 *
 * @param context CONTEXT_TRANSFER during a leadership transfer, otherwise 0
 */
export function startElection(raft: Raft, reason: string, context: number): void {
  assert(mayCampaign(raft), 'only voters campaign', raft.id);
  becomeCandidate(raft, reason);
  requestVotes(raft, MessageType.Vote, context);
}

/** Counts a candidate's vote for itself, once that vote is on disk. */
export function countOwnVote(raft: Raft): void {
  if (raft.role !== Role.Candidate) return;
  const { persistedTerm, persistedVote } = raft.writes;
  if (persistedTerm !== raft.term || persistedVote !== raft.id) return;
  raft.votes.set(raft.id, true);
  countVotes(raft);
}

/** Replies to a PreVote or Vote for the current or a higher term, from any candidate. */
export function handleVoteRequest(raft: Raft, message: CoreMessage): void {
  const isPreVote = message.type === MessageType.PreVote;
  // A learner votes too, and the candidate decides whether that counts. The learner may lack the
  // entry that promoted it, and no candidate might win without its vote (thesis 4.2.1).
  const hasNoVoteOrLeader = raft.vote === NO_NODE && raft.leader === NO_NODE;
  // A repeated request is granted again, since the reply may have been lost. A pre-vote for a later
  // term is not affected by the vote or leader of this one.
  const mayVote =
    raft.vote === message.from || hasNoVoteOrLeader || (isPreVote && message.term > raft.term);
  // Only a leadership transfer releases a member from its read-lease promise.
  const isTransfer = !isPreVote && message.context === CONTEXT_TRANSFER;
  const isLeaseRespected = isTransfer || !isBoundByPromise(raft);
  const isEntitled = !raft.isAwaitingPeers && !wouldMiscount(raft, message.from);
  const isGranted = mayVote && isLeaseRespected && isUpToDate(raft, message) && isEntitled;
  if (isGranted && !isPreVote) castVote(raft, message.from);

  const type = isPreVote ? MessageType.PreVoteReply : MessageType.VoteReply;
  const reply = createMessage(raft, type, message.from);
  reply.reject = !isGranted;
  // A granted pre-vote names the proposed term, not this member's own, so that a late reply does
  // not count in a pre-vote for another term.
  if (isGranted) reply.term = message.term;
  send(raft, reply);
  raft.outbox.events.push({
    kind: 'vote',
    candidate: message.from,
    term: message.term,
    granted: isGranted,
    pre: isPreVote,
  });
}

/** Counts a reply to the current pre-vote or election. Only each voter's first reply counts. */
export function handleVoteReply(raft: Raft, message: CoreMessage): void {
  const isPreVote = message.type === MessageType.PreVoteReply;
  if (raft.role !== (isPreVote ? Role.PreCandidate : Role.Candidate)) return;
  // A granted pre-vote carries the proposed term, raft.term + 1. Other replies carry the voter's.
  const isCurrentCampaign = message.term === raft.term + (isPreVote && !message.reject ? 1 : 0);
  if (!isCurrentCampaign) return;
  const voter = raft.progress.get(message.from);
  // isLearner includes a voter whose data directory is not admitted (incarnations.ts). It may have
  // voted for another candidate in this term, from its previous directory.
  if (voter === undefined || voter.isLearner || raft.votes.has(message.from)) return;
  raft.votes.set(message.from, !message.reject);
  countVotes(raft);
}

function countVotes(raft: Raft): void {
  const { voters, outgoing } = raft.configuration;
  const result = tallyVotes(voters, outgoing, raft.votes);
  if (result === VoteResult.Lost) {
    // Retries after the newly randomized timeout, which a hint may have shortened (hints.ts).
    becomeFollower(raft, raft.term, NO_NODE, 'a majority voted against it');
    return;
  }
  if (result === VoteResult.Pending) return;
  if (raft.role === Role.PreCandidate) {
    startElection(raft, 'a majority granted its pre-vote', 0);
  } else if (raft.votes.get(raft.id) === true) {
    // Even with enough other votes, its own must be on disk (countOwnVote). After a crash, it could
    // otherwise forget the term and lead it a second time.
    becomeLeader(raft);
  }
}

function requestVotes(raft: Raft, type: MessageType, context: number): void {
  for (const peer of raft.others) {
    if (peer.isLearner) continue;
    const message = createMessage(raft, type, peer.id);
    if (type === MessageType.PreVote) message.term = raft.term + 1;
    message.logIndex = lastIndexOf(raft.log);
    message.logTerm = lastTermOf(raft.log);
    message.context = context;
    send(raft, message);
  }
}

/**
 * Returns whether the candidate would count this member's vote although it must not. A rejoining
 * member has lost data and may have voted in this term already (include/incarnation.ts). Normally
 * the candidate discards its vote (handleVoteReply). A candidate that has claimed no incarnation
 * here may not check any, so this member must deny the vote itself.
 */
function wouldMiscount(raft: Raft, candidate: NodeId): boolean {
  if (raft.claim?.isRejoining !== true) return false;
  return (raft.progress.get(candidate)?.claim?.incarnation ?? NO_INCARNATION) === NO_INCARNATION;
}

/**
 * Returns whether the candidate's log reaches both the end of this member's log (thesis 3.6.1) and
 * the latest entry that a peer has reported as committed (floor.ts).
 */
function isUpToDate({ log, floor }: Raft, { logIndex, logTerm }: CoreMessage): boolean {
  const own = { index: lastIndexOf(log), term: lastTermOf(log) };
  return !endsBefore(logIndex, logTerm, own) && !endsBefore(logIndex, logTerm, floor);
}

function castVote(raft: Raft, candidate: NodeId): void {
  if (raft.role === Role.PreCandidate) {
    // Its own pre-vote could still succeed, and then depose the candidate that it votes for.
    becomeFollower(raft, raft.term, NO_NODE, 'it voted for another member');
  }
  assert(raft.role === Role.Follower, 'only a follower votes for another member', raft.role);
  raft.vote = candidate;
  raft.electionElapsedTicks = 0;
  raft.hastyCampaignsLeft = 0; // Give the candidate a full election timeout.
  randomizeElectionTimeout(raft);
}
