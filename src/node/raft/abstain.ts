/**
 * Keeps a member out of elections, in two cases:
 *
 * - It is unfit to lead: its disk is full, low on space or hung, or its store is corrupt. When
 *   maintenance/fitness.ts says so, it abstains from campaigning. It still votes and replicates,
 *   so only liveness is affected.
 * - It has just started with a data directory that is empty, restored or forced
 *   (docs/internals/recovery.md). It neither campaigns nor votes until its peers have had time to
 *   dial it, nor while another cluster's majority does. Otherwise it could begin a second cluster
 *   beside the members that still have the data (peers/first-election.ts).
 *
 * mayCampaign (state.ts) checks both flags, and handleVoteRequest (election.ts) the second.
 */

import { NO_NODE, Role } from '../../../include/node.ts';
import { becomeFollower } from './role.ts';
import type { Raft } from './state.ts';

/**
 * Sets whether this member refrains from campaigning. A campaign in progress ends. A leader keeps
 * leading until it transfers leadership.
 */
export function setCampaignDisabled(raft: Raft, isAbstaining: boolean): void {
  raft.isAbstaining = isAbstaining;
  if (isAbstaining) endCampaign(raft, 'it is unfit to lead');
}

/** Sets whether a member still waits for its peers before it first campaigns or votes. */
export function awaitPeers(raft: Raft, isAwaiting: boolean): void {
  raft.isAwaitingPeers = isAwaiting;
  if (isAwaiting) endCampaign(raft, 'it waits for its peers');
}

function endCampaign(raft: Raft, reason: string): void {
  const isCampaigning = raft.role === Role.PreCandidate || raft.role === Role.Candidate;
  if (isCampaigning) becomeFollower(raft, raft.term, NO_NODE, reason);
}
