/** How others read a core. The single getters are for hot paths, raftStatus for people. */

import type {
  Entry,
  LogIndex,
  NodeId,
  PeerProgress,
  RaftStatus,
  Term,
} from '../../../include/node.ts';
import { Role } from '../../../include/node.ts';
import { newestOf } from './configurations.ts';
import { entryAt, lastIndexOf, lastTermOf, sliceLog, termAt } from './log.ts';
import type { Raft } from './state.ts';
import { campaignTicks, isSelfAdmitted, isVoter, mayCampaign } from './state.ts';

/** Whether this member leads, as far as it knows. */
export function isLeader(raft: Raft): boolean {
  return raft.role === Role.Leader;
}

/** The member that leads, as far as this one knows; NO_NODE if it knows none. */
export function leaderOf(raft: Raft): NodeId {
  return raft.leader;
}

/** The current term. */
export function termOf(raft: Raft): Term {
  return raft.term;
}

/** The index of the last entry: after an accepted proposal, the proposal's. */
export function lastIndex(raft: Raft): LogIndex {
  return lastIndexOf(raft.log);
}

/** The last index known to be committed. */
export function commitIndex(raft: Raft): LogIndex {
  return raft.log.commitIndex;
}

/** Returns whether an entry of the current term is known to be committed. */
export function isCommitOfTerm({ log, term }: Raft): boolean {
  return termAt(log, log.commitIndex) === term;
}

/** The place before the first entry in memory. */
export function startIndex(raft: Raft): LogIndex {
  return raft.log.startIndex;
}

/** The term of the entry at that place. */
export function startTerm(raft: Raft): Term {
  return raft.log.startTerm;
}

/** An entry that is in memory, as is every one that was not handed out and applied. */
export function entryOf({ log }: Raft, index: LogIndex): Entry {
  return entryAt(log, index);
}

/** The last entries that are in memory, ascending. */
export function newestEntries({ log }: Raft, countMax: number): readonly Entry[] {
  const last = lastIndexOf(log);
  return sliceLog(log, Math.max(log.startIndex, last - countMax) + 1, last);
}

/** The ticks until this member campaigns, and of how many; 0 of 0 where it never does. */
export function campaignTimer(raft: Raft): { readonly leftTicks: number; readonly ticks: number } {
  if (isLeader(raft) || !mayCampaign(raft)) return { leftTicks: 0, ticks: 0 };
  const ticks = campaignTicks(raft);
  return { leftTicks: Math.max(0, ticks - raft.electionElapsedTicks), ticks };
}

/** Everything worth telling, copied. */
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
    configurationIndex: newestOf(raft.configurations).index,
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
