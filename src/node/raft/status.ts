/**
 * Read-only accessors for the core's state (state.ts). raftStatus allocates a copy for reports, so
 * hot paths use the single getters.
 */

import type {
  Entry,
  LogIndex,
  NodeId,
  PeerProgress,
  RaftStatus,
  Term,
} from '../../../include/node.ts';
import { Role } from '../../../include/node.ts';
import { latestConfiguration } from './configurations.ts';
import { entryAt, lastIndexOf, lastTermOf, sliceLog, TERM_UNKNOWN, termAt } from './log.ts';
import type { Raft } from './state.ts';
import { campaignTicks, isSelfAdmitted, isVoter, mayCampaign } from './state.ts';

/** Returns whether this member is the leader, as far as it knows. */
export function isLeader(raft: Raft): boolean {
  return raft.role === Role.Leader;
}

/** Returns the leader that this member knows of, or NO_NODE. */
export function leaderOf(raft: Raft): NodeId {
  return raft.leader;
}

/** Returns the current term. */
export function termOf(raft: Raft): Term {
  return raft.term;
}

/** Returns the index of the last entry. After an accepted proposal, that is the proposal's. */
export function lastIndex(raft: Raft): LogIndex {
  return lastIndexOf(raft.log);
}

/** Returns the last index known to be committed. */
export function commitIndex(raft: Raft): LogIndex {
  return raft.log.commitIndex;
}

/** Returns whether an entry of the current term is known to be committed. */
export function hasCommittedInTerm({ log, term }: Raft): boolean {
  return termAt(log, log.commitIndex) === term;
}

/** Returns the term of the entry at `index`, or undefined if it is compacted or not appended. */
export function entryTerm({ log }: Raft, index: LogIndex): Term | undefined {
  const term = termAt(log, index);
  return term === TERM_UNKNOWN ? undefined : term;
}

/** Returns the index before the first entry in memory. */
export function startIndex(raft: Raft): LogIndex {
  return raft.log.startIndex;
}

/** Returns the term at startIndex, the index before the first entry in memory. */
export function startTerm(raft: Raft): Term {
  return raft.log.startTerm;
}

/** Returns the entry at `index`, which must be in memory. Unapplied entries always are. */
export function entryOf({ log }: Raft, index: LogIndex): Entry {
  return entryAt(log, index);
}

/** Returns up to `countMax` of the last entries in memory, in ascending order. */
export function newestEntries({ log }: Raft, countMax: number): readonly Entry[] {
  const last = lastIndexOf(log);
  return sliceLog(log, Math.max(log.startIndex, last - countMax) + 1, last);
}

/** Returns the remaining and total ticks of the election timer; both 0 if it cannot campaign. */
export function campaignTimer(raft: Raft): { readonly leftTicks: number; readonly ticks: number } {
  if (isLeader(raft) || !mayCampaign(raft)) return { leftTicks: 0, ticks: 0 };
  const ticks = campaignTicks(raft);
  return { leftTicks: Math.max(0, ticks - raft.electionElapsedTicks), ticks };
}

/** Returns a copy of the core's state for status reports. */
export function raftStatus(raft: Raft): RaftStatus {
  const { log, writes } = raft;
  return {
    id: raft.id,
    role: raft.role,
    isLearner: !isVoter(raft) || !isSelfAdmitted(raft),
    term: raft.term,
    vote: raft.vote,
    leader: raft.leader,
    startIndex: log.startIndex,
    lastIndex: lastIndexOf(log),
    lastTerm: lastTermOf(log),
    commitIndex: log.commitIndex,
    handedOutIndex: log.handedOutIndex,
    persistedIndex: writes.persistedIndex,
    logEntries: log.entries.length - log.head,
    logBytes: log.sizeBytes,
    uncommittedBytes: raft.uncommittedBytes,
    transferTarget: raft.transferTarget,
    configuration: raft.configuration,
    configurationIndex: latestConfiguration(raft.configurations).index,
    progress: isLeader(raft) ? progressOf(raft) : [],
  };
}

function progressOf(raft: Raft): PeerProgress[] {
  return raft.others.map((peer) => ({
    id: peer.id,
    isLearner: peer.isLearner,
    state: peer.state,
    match: peer.match,
    next: peer.next,
    isActive: peer.isActive,
    inflightCount: peer.inflights.count,
  }));
}
