/**
 * The core's caller reports broken connections, dropped messages and finished snapshot transfers,
 * so that the core need not wait for a timeout. A wrong hint cannot break safety: it can only cause
 * an early election, a resend or a rejected read.
 *
 * Lost leader. When the leader's process dies, its connections break immediately. A follower that
 * gets this hint forgets the leader, so that it can vote for others, and starts a pre-vote after a
 * delay that depends on its rank: its position, by id, among the voters not known to be lost. The
 * first starts at once. The others follow lostLeaderStaggerTicks apart, and only if the earlier
 * ones failed, so they rarely compete.
 *
 * A hinted campaign can fail because other members have not noticed the loss yet, the candidate's
 * log is behind, or the vote splits. It is then retried after a random delay of 1 to 1 + voters
 * stagger intervals instead of an election timeout. An election that is merely slow is not retried
 * early (campaignTicks). These fast retries ("hasty campaigns") are bounded: normal timeouts, and
 * with them Raft's normal liveness, return after FAST_CAMPAIGNS_MAX campaigns, after a vote for
 * another member, or on contact with a leader. They cannot depose a healthy leader either: members
 * that hear from it do not vote (election.ts), and a pre-vote changes no term. This file only
 * grants the retries (`hastyCampaignsLeft`) and sets the first timeout.
 *
 * A member that made a read-lease promise (read-lease.ts) first waits for the promise to expire.
 *
 * Lost follower. The caller must report it: the follower may restart from an older copy of its
 * data, and its request must then no longer confirm a read (isConfirmedBy in read-index.ts).
 *
 * Cluster start. Members that can reach a majority need not wait out a timeout for a leader that
 * does not exist: electSoon uses the same ranks and bounds. If a leader does exist, it sends a
 * heartbeat as soon as it reconnects to a member.
 */

import type { NodeId } from '../../../include/node.ts';
import { FAST_CAMPAIGNS_MAX, NO_NODE, ProgressState, Role } from '../../../include/node.ts';
import { startPreVote } from './election.ts';
import { lastIndexOf } from './log.ts';
import type { Progress } from './progress.ts';
import { becomeProbe, NOT_RETAINED } from './progress.ts';
import { rejectRunningReads } from './read-index.ts';
import { promiseTicksLeft } from './read-lease.ts';
import { sendHeartbeat } from './replicate.ts';
import { followLeader } from './role.ts';
import type { Raft } from './state.ts';
import { mayCampaign } from './state.ts';
import { abortTransfer } from './transfer.ts';

/** Reports that the connection to `id` broke or cannot be established. */
export function peerLost(raft: Raft, id: NodeId): void {
  const progress = raft.progress.get(id);
  if (progress === undefined || id === raft.id) return;
  raft.lostPeers.add(id);
  if (raft.role === Role.Leader) {
    handleFollowerLost(raft, progress);
  } else if (raft.leader === id) {
    handleLeaderLost(raft);
  }
}

/** Reports that messages to `id` may have been dropped, although it is connected or reconnected. */
export function reportMessagesDropped(raft: Raft, id: NodeId): void {
  // Restore the peer's rank here: followers exchange no messages that would restore it.
  raft.lostPeers.delete(id);
  if (raft.role !== Role.Leader) {
    // The dropped messages may include a ReadIndex request. Its reads would wait for their timeout.
    if (raft.leader === id && raft.reads.running.length > 0) rejectRunningReads(raft);
    return;
  }
  const progress = raft.progress.get(id);
  if (progress === undefined || id === raft.id) return;
  if (progress.state === ProgressState.Replicate) becomeProbe(progress, progress.match + 1);
  // A restarted member is waiting for a leader, and its reply leads to finding what it lacks.
  sendHeartbeat(raft, progress);
}

/**
 * Reports that sending a snapshot requested in Ready.snapshotsWanted has finished or failed.
 *
 * @param ok whether `to` received all of it; if not, it is requested again once `to` responds
 * @param index the snapshot's index
 */
export function snapshotSent(raft: Raft, to: NodeId, ok: boolean, index: number): void {
  const progress = raft.progress.get(to);
  if (raft.role !== Role.Leader || progress === undefined) return;
  if (progress.state !== ProgressState.Snapshot) return;
  // After a failure, 0 makes becomeProbe fall back to the member's match index.
  const sentIndex = ok ? Math.min(index, lastIndexOf(raft.log)) : 0;
  // Stop retaining the entries after a snapshot that did not arrive, so that the log can shrink.
  if (!ok) progress.keptFrom = NOT_RETAINED;
  becomeProbe(progress, sentIndex + 1);
  // As if a probe were in flight: this pauses Appends until the snapshot's acknowledgement or the
  // next heartbeat reply.
  progress.isProbeSent = true;
}

/**
 * Schedules an early election. Call it when a majority is reachable and this member has heard from
 * no leader since it started. An existing leader gets one tick to announce itself first. Report
 * unreachable voters with peerLost beforehand, so that they do not add to the delay. Call it once
 * per start: each call allows another series of fast retries.
 */
export function electSoon(raft: Raft): void {
  if (raft.role !== Role.Follower || raft.leader !== NO_NODE || !mayCampaign(raft)) return;
  if (raft.hastyCampaignsLeft > 0) return; // A hinted election is already scheduled.
  raft.hastyCampaignsLeft = FAST_CAMPAIGNS_MAX;
  raft.electionElapsedTicks = 0;
  raft.electionTimeoutTicks = 1 + staggerDelayTicks(raft);
}

function handleFollowerLost(raft: Raft, progress: Progress): void {
  progress.isActive = false;
  // A snapshot has its own connection and may still arrive. A probe would request a second one.
  if (progress.state !== ProgressState.Snapshot) {
    becomeProbe(progress, progress.match + 1);
    // The member may never return, so it must not hold back the compaction of the log.
    progress.keptFrom = NOT_RETAINED;
  }
  if (raft.transferTarget === progress.id)
    abortTransfer(raft, 'the connection to the target was lost');
}

function handleLeaderLost(raft: Raft): void {
  followLeader(raft, NO_NODE);
  if (!mayCampaign(raft)) return;
  raft.hastyCampaignsLeft = FAST_CAMPAIGNS_MAX;
  const waitTicks = staggerDelayTicks(raft);
  if (waitTicks === 0) {
    startPreVote(raft, 'the connection to the leader was lost');
    return;
  }
  raft.electionElapsedTicks = 0;
  raft.electionTimeoutTicks = waitTicks;
}

/**
 * Returns the ticks until this member's turn to campaign: the delay for its rank, plus the time
 * until its read-lease promise expires, plus a tick for members that promised slightly later.
 */
function staggerDelayTicks(raft: Raft): number {
  const promisedTicks = promiseTicksLeft(raft);
  const untilFreeTicks = promisedTicks === 0 ? 0 : promisedTicks + 1;
  return rankOf(raft) * raft.settings.lostLeaderStaggerTicks + untilFreeTicks;
}

/** Returns this member's position, by id, among the voters not known to be lost. */
function rankOf(raft: Raft): number {
  let rank = 0;
  for (const voter of raft.voters) {
    if (voter.id < raft.id && !raft.lostPeers.has(voter.id)) rank += 1;
  }
  return rank;
}
