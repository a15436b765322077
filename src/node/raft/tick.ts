/**
 * Logical time: the core's caller (raft.ts) calls tick at a fixed interval.
 *
 * A leader sends heartbeats and checks that a majority responds (check-quorum, thesis 6.2: a
 * partitioned leader steps down so that its clients try another member). The other members run the
 * election timer (3.4).
 */

import { NO_NODE, ProgressState, Role } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { startPreVote } from './election.ts';
import { tickTermWindow } from './message-filter.ts';
import { NOT_RETAINED, type Progress } from './progress.ts';
import { quorumValue } from './quorum.ts';
import { tickReads } from './read-index.ts';
import { isBoundByPromise, promiseTicksLeft } from './read-lease.ts';
import { scheduleCommitUpdate, sendHeartbeat } from './replicate.ts';
import { becomeFollower, followLeader } from './role.ts';
import type { Raft } from './state.ts';
import { campaignTicks, mayCampaign, randomizeElectionTimeout } from './state.ts';
import { tickTransfer } from './transfer.ts';

/** Advances logical time by one tick. */
export function tick(raft: Raft): void {
  tickTermWindow(raft);
  if (raft.role === Role.Leader) {
    tickLeader(raft);
  } else {
    tickReads(raft);
    tickElection(raft);
  }
}

function tickElection(raft: Raft): void {
  assert(raft.role !== Role.Leader, 'a leader has no election timeout', raft.id, raft.term);
  raft.electionElapsedTicks += 1;
  raft.silentTicks += 1;
  // A promise to elect no other leader (read-lease.ts) can outlast the election timeout.
  if (raft.electionElapsedTicks < campaignTicks(raft) || isBoundByPromise(raft)) return;
  if (mayCampaign(raft)) {
    startPreVote(raft, 'the election timeout elapsed');
    return;
  }

  // A learner, or another member that may not campaign, only forgets the silent leader. Its reads
  // then fail at once, instead of waiting for that leader.
  raft.electionElapsedTicks = 0;
  randomizeElectionTimeout(raft);
  followLeader(raft, NO_NODE);
}

function tickLeader(raft: Raft): void {
  raft.electionElapsedTicks += 1;
  if (raft.electionElapsedTicks >= raft.settings.electionTicks) {
    raft.electionElapsedTicks = 0;
    if (!checkQuorum(raft)) {
      becomeFollower(raft, raft.term, NO_NODE, 'it lost contact with a quorum');
      return;
    }
  }
  tickTransfer(raft);
  // Sends a commit index that no Append has carried yet.
  for (const progress of raft.others) scheduleCommitUpdate(raft, progress);
  raft.heartbeatElapsedTicks += 1;
  if (raft.heartbeatElapsedTicks < raft.settings.heartbeatTicks) return;
  raft.heartbeatElapsedTicks = 0;
  for (const progress of raft.others) {
    // If no AppendReply precedes the heartbeat's reply, Appends may be lost (step-leader.ts).
    progress.hasReplied = false;
    sendHeartbeat(raft, progress);
  }
}

/** Returns whether a majority has responded since the last check, and resets the activity flags. */
function checkQuorum(raft: Raft): boolean {
  // The leader's own flag is set when it is elected, and is not reset here.
  const isQuorumActive = quorumValue(raft.voters, raft.outgoing, activityOf) >= 1;
  for (const progress of raft.others) {
    // Stop retaining entries for a member that died while catching up, or the log could not shrink.
    // During a snapshot transfer, snapshotSent (hints.ts) does that if the transfer fails.
    const isSilent = !progress.isActive && progress.state !== ProgressState.Snapshot;
    if (isSilent) progress.keptFrom = NOT_RETAINED;
    progress.isActive = false;
  }
  return isQuorumActive;
}

function activityOf(progress: Progress): number {
  return progress.isActive ? 1 : 0;
}

/**
 * Returns the number of ticks up to and including the next one that has work to do; at least 1. The
 * earlier ticks only advance counters, so they can be deferred until the core's next input.
 */
export function ticksToDue(raft: Raft): number {
  return Math.max(
    1,
    raft.role === Role.Leader ? leaderTicksToDue(raft) : nonLeaderTicksToDue(raft),
  );
}

function leaderTicksToDue(raft: Raft): number {
  const { settings, transferTarget, others, log } = raft;
  for (let slot = 0; slot < others.length; slot += 1) {
    const { state, commitSent } = others[slot]!;
    // The next tick sends this peer the commit index (scheduleCommitUpdate).
    if (state === ProgressState.Replicate && commitSent < log.commitIndex) return 1;
  }
  const heartbeat = settings.heartbeatTicks - raft.heartbeatElapsedTicks;
  const check = settings.electionTicks - raft.electionElapsedTicks;
  if (transferTarget === NO_NODE) return Math.min(heartbeat, check);
  return Math.min(heartbeat, check, settings.electionTicks - raft.transferElapsedTicks);
}

function nonLeaderTicksToDue(raft: Raft): number {
  const { reads, settings, electionElapsedTicks } = raft;
  const election = Math.max(campaignTicks(raft) - electionElapsedTicks, promiseTicksLeft(raft));
  if (reads.running.length === 0) return election;
  return Math.min(election, settings.electionTicks - reads.runningTicks);
}
