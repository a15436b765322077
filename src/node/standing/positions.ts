/**
 * Compares this member's log with what a peer of the same history (docs/concepts/glossary.md) has
 * committed, to tell a member that lags from one whose disk was rolled back to an earlier state.
 * incarnation-guard.ts acts on the result. Pure.
 *
 * Members that were rolled back to before a change of the membership can form a majority of the old
 * configuration, and Raft alone would let both sides serve. The comparison therefore starts with
 * the generation, which grows with each such change (evidence.ts).
 */

import type { Evidence } from '../../../include/node.ts';
import { isSoleVoter } from '../raft/incarnations.ts';
import { knownTermAt, TERM_UNKNOWN } from '../raft/log.ts';
import * as core from '../raft/raft.ts';
import { committedConfiguration, generationOf } from './evidence.ts';

/** What a peer's committed position says about this member. */
export const Position = {
  /** The peer has an earlier configuration. It lags or was rolled back, and proves nothing. */
  Ahead: 0,
  /** This member has missed no change of the members. It may still lack other entries. */
  Level: 1,
  /** This member has missed a change of the members. */
  Behind: 2,
  /** No sequence of legitimate entries leads from this member's log to the peer's. */
  RolledBack: 3,
} as const;
/** One of the values of Position. */
export type Position = (typeof Position)[keyof typeof Position];

/** Returns where this member stands, given the evidence of a peer of its own history. */
export function positionOf(raft: core.Raft, peer: Evidence): Position {
  const own = generationOf(committedConfiguration(raft));
  if (peer.generation < own) return Position.Ahead;
  if (hasBypassedChange(raft, peer)) return Position.RolledBack;
  // The latest configuration counts: a change that is in the log but not yet known to be committed
  // was not missed.
  const hasMissedChange = peer.generation > generationOf(raft.configuration);
  // Nothing commits without a sole voter, so it cannot lag: whatever it lacks, it has lost. A
  // rejoining member may only seem to be one, while it replays an old configuration.
  const isInEveryMajority = isSoleVoter(raft.configuration, raft.id) && core.isSelfAdmitted(raft);
  if (isInEveryMajority && (hasMissedChange || lacksEntry(raft, peer))) return Position.RolledBack;
  return hasMissedChange ? Position.Behind : Position.Level;
}

/**
 * Returns whether a peer has committed a change of the members, and this member has committed past
 * it without that change. The change is at or before the peer's last committed entry. This member
 * is past that entry if it has committed the same index, or any entry of a later term, because
 * terms never fall along a log.
 */
export function hasBypassedChange(raft: core.Raft, peer: Evidence): boolean {
  if (peer.generation <= generationOf(committedConfiguration(raft))) return false;
  const commitIndex = core.commitIndex(raft);
  const commitTerm = core.entryTerm(raft, commitIndex) ?? 0;
  return commitIndex >= peer.commitIndex || commitTerm > peer.commitTerm;
}

/** Returns whether this log is known to lack the last entry that the peer has committed. */
function lacksEntry(raft: core.Raft, { commitIndex, commitTerm }: Evidence): boolean {
  if (commitIndex > core.lastIndex(raft)) return true;
  const term = knownTermAt(raft.log, commitIndex);
  // A compacted entry proves nothing, and must not stop the member.
  return term !== TERM_UNKNOWN && term !== commitTerm;
}
