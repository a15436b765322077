/**
 * Hints: the core's caller reports broken connections, dropped messages and finished snapshot
 * transfers, so that the core need not wait for a timeout. A false alarm cannot break safety: it
 * can only cause an early election, a resend or a rejected read.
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
 * Lost follower. Safety does depend on this hint, so the caller must give it. The follower may
 * restart from an older copy of its data. The hint takes it out of the Replicate state
 * (progress.ts), so its ReadIndex requests stop confirming the leader (isMajorityWith in
 * follower-commit.ts).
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
  // The peer is connected, so rankOf must count it again. A message from it would have the same
  // effect (step.ts), but followers send each other none outside elections.
  raft.lostPeers.delete(id);
  if (raft.role !== Role.Leader) {
    // A ReadIndex request may have been dropped. Reject its reads now, not after their timeout.
    if (raft.leader === id) rejectRunningReads(raft);
    return;
  }
  const progress = raft.progress.get(id);
  if (progress === undefined || id === raft.id) return;
  // Pipelining assumes that the Appends in flight arrive. Resume after the last acknowledged entry.
  if (progress.state === ProgressState.Replicate) becomeProbe(progress, progress.match + 1);
  // The peer may have restarted. The heartbeat announces the leader before the peer campaigns
  // (electSoon), and the reply makes the leader repeat a lost probe (step-leader.ts).
  sendHeartbeat(raft, progress);
}

/**
 * Reports that sending a snapshot requested in Ready.snapshotsWanted has finished or failed.
 *
 * @param ok whether `to` received all of it; if not, it is requested again if `to` still needs it
 * @param index the snapshot's index
 */
export function snapshotSent(raft: Raft, to: NodeId, ok: boolean, index: number): void {
  const progress = raft.progress.get(to);
  if (raft.role !== Role.Leader || progress === undefined) return;
  // The member's acknowledgement can overtake this report, and Appends have then resumed.
  if (progress.state !== ProgressState.Snapshot) return;
  // After a failure, 0 makes becomeProbe fall back to the member's match index.
  const sentIndex = ok ? Math.min(index, lastIndexOf(raft.log)) : 0;
  // Stop retaining the entries after a snapshot that did not arrive, so that the log can shrink.
  if (!ok) progress.keptFrom = NOT_RETAINED;
  becomeProbe(progress, sentIndex + 1);
  // Pause Appends until the snapshot's acknowledgement or the next heartbeat reply. A member that
  // has not installed the snapshot yet would reject a probe, which could request a second one.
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
  // Until it responds, it does not count for check-quorum, and no snapshot is requested for it.
  progress.isActive = false;
  // A snapshot has its own connection and may still arrive. A probe would request a second one.
  if (progress.state !== ProgressState.Snapshot) {
    // A probe stays where it is: `match` may be 0, or from before a snapshot that has arrived.
    const isProbing = progress.state === ProgressState.Probe;
    becomeProbe(progress, isProbing ? progress.next : progress.match + 1);
    // The member may never return, so it must not hold back the compaction of the log.
    progress.keptFrom = NOT_RETAINED;
  }
  // A leadership transfer blocks proposals (transfer.ts), so do not wait for its timeout.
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
