/** Computes how many ticks can be deferred because they would only advance counters. */

import { NO_NODE, ProgressState, Role } from '../../../include/node.ts';
import { promiseTicksLeft } from './read-lease.ts';
import { campaignTicks, type Raft } from './state.ts';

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
