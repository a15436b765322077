/**
 * The four roles and the main transitions between them (thesis figure 3.3, and section 9.6).
 *
 *              timeout, hint              majority would vote
 *   Follower ----------------> PreCandidate ----------------> Candidate
 *      ^  ^                         |                          |    | majority voted
 *      |  +---- leader, loss -------+----- leader, loss -------+    v
 *      +------------ later term, no quorum heard ---------------- Leader
 *
 * A hint reports a broken connection to the leader (hints.ts). "leader, loss" means that the member
 * hears from a leader or loses the vote. A leadership transfer skips PreCandidate (transfer.ts).
 * A candidate whose election times out starts again as a pre-candidate (tick.ts).
 *
 * A transition clears the old role's state: votes, any leadership transfer and waiting reads.
 */

import type { NodeId, Term } from '../../../include/node.ts';
import { NO_NODE, Role } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { advanceOwnMatch } from './commit.ts';
import { lastIndexOf } from './log.ts';
import { resetProgress } from './progress.ts';
import { beginLeaderTerm } from './propose.ts';
import { rejectAllReads } from './read-index.ts';
import type { Raft } from './state.ts';
import { isBelowFloor, randomizeElectionTimeout } from './state.ts';

/** Becomes a follower of `leader` in `term`. `leader` is NO_NODE if it is not known yet. */
export function becomeFollower(raft: Raft, term: Term, leader: NodeId, reason: string): void {
  assert(term >= raft.term, 'terms never decrease', term, raft.term);
  assert(leader !== raft.id, 'a member does not follow itself', raft.id);
  const isNewTerm = term > raft.term;
  const isNewRole = raft.role !== Role.Follower;
  if (isNewTerm) {
    // Only a new term clears the vote. A member that steps down within its term could otherwise
    // vote twice in it.
    raft.term = term;
    raft.vote = NO_NODE;
  }
  if (isNewRole) enterRole(raft, Role.Follower, reason);
  if (isNewTerm || isNewRole) rejectAllReads(raft);
  // If the same member leads the new term, clear it first so that a leader event is emitted.
  if (isNewTerm && raft.leader === leader) raft.leader = NO_NODE;
  followLeader(raft, leader);
}

/**
 * Records contact with the leader, which restarts the election timer, or with NO_NODE forgets the
 * leader. Unlike becomeFollower, it changes neither role nor term. A new leader ends fast election
 * retries (hints.ts).
 */
export function followLeader(raft: Raft, leader: NodeId): void {
  if (leader !== NO_NODE) {
    raft.electionElapsedTicks = 0;
    raft.silentTicks = 0;
  }
  if (raft.leader === leader) return;
  rejectAllReads(raft);
  setLeader(raft, leader);
  if (leader === NO_NODE) return;
  raft.hastyCampaignsLeft = 0;
  randomizeElectionTimeout(raft);
}

/** Becomes a pre-candidate, leaving the term and vote unchanged (thesis 9.6). */
export function becomePreCandidate(raft: Raft, reason: string): void {
  assert(raft.role !== Role.Leader, 'a leader does not campaign', raft.term);
  enterRole(raft, Role.PreCandidate, reason);
  rejectAllReads(raft);
  setLeader(raft, NO_NODE);
}

/** Becomes a candidate in the next term and votes for itself. The vote counts once it is synced. */
export function becomeCandidate(raft: Raft, reason: string): void {
  assert(raft.role !== Role.Leader, 'a leader does not campaign', raft.term);
  raft.term += 1;
  raft.vote = raft.id;
  enterRole(raft, Role.Candidate, reason);
  rejectAllReads(raft);
  setLeader(raft, NO_NODE);
}

/** Becomes the leader after winning an election. */
export function becomeLeader(raft: Raft): void {
  assert(raft.role === Role.Candidate, 'only a candidate becomes leader', raft.role);
  assert(raft.vote === raft.id, 'a leader voted for itself', raft.vote);
  // mayCampaign (state.ts) has ruled out these three. A member with an empty or forced directory
  // first awaits its peers, which may have better data (abstain.ts). The floor is the latest entry
  // that any peer has reported as committed (floor.ts).
  assert(!raft.isDiverged, 'a member with a conflict does not lead', raft.id);
  assert(!raft.isAwaitingPeers, 'a member that awaits its peers does not lead', raft.id);
  assert(!isBelowFloor(raft), 'a leader has what its peers have committed', raft.floor.index);
  enterRole(raft, Role.Leader, 'a majority voted for it');
  setLeader(raft, raft.id);
  raft.hastyCampaignsLeft = 0;
  raft.heartbeatElapsedTicks = 0;
  raft.silentTicks = 0;
  const lastIndex = lastIndexOf(raft.log);
  // A match index from an earlier term may count entries that another leader has since replaced.
  for (const progress of raft.progress.values()) resetProgress(progress, lastIndex);
  const own = raft.progress.get(raft.id);
  if (own !== undefined) {
    own.isActive = true;
    // It counts towards its own read lease for as long as it leads (read-lease.ts).
    own.promisedUntilMs = Number.POSITIVE_INFINITY;
  }
  raft.lease.isGivenUp = false;
  beginLeaderTerm(raft);
  advanceOwnMatch(raft);
}

function enterRole(raft: Raft, role: Role, reason: string): void {
  raft.role = role;
  raft.votes.clear();
  raft.transferTarget = NO_NODE;
  raft.transferElapsedTicks = 0;
  raft.areAppendsDue = false;
  raft.uncommittedBytes = 0;
  raft.electionElapsedTicks = 0;
  randomizeElectionTimeout(raft);
  raft.outbox.events.push({ kind: 'role', role, term: raft.term, reason });
}

function setLeader(raft: Raft, leader: NodeId): void {
  if (raft.leader === leader) return;
  raft.leader = leader;
  raft.announcedIndex = 0;
  raft.matchedIndex = 0;
  raft.outbox.events.push({ kind: 'leader', leader, term: raft.term });
}
