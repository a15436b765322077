/**
 * Handles members' replies on the leader: acknowledgements advance the match and commit indexes,
 * rejections locate where the logs match, and heartbeat replies confirm reads (thesis 3.5, 3.6.2,
 * 6.4).
 *
 * progress.ts explains a member's states (Probe, Replicate, Snapshot) and flags. The handlers send
 * no Appends: they set areAppendsDue, and replicate.ts sends them in one batch.
 */

import type { CoreMessage } from '../../../include/node.ts';
import { MessageType, NO_NODE, ProgressState, Role } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { advanceCommit } from './commit.ts';
import { freeInflights } from './inflights.ts';
import { firstKnownIndex, lastIndexOf, lastIndexWithin } from './log.ts';
import { CONTEXT_LOG_MISMATCH, markContradicted, recordSumsStart } from './log-comparison.ts';
import { createMessage, send } from './message.ts';
import type { Progress } from './progress.ts';
import {
  advanceMatch,
  becomeProbe,
  becomeReplicate,
  decrementNext,
  NOT_RETAINED,
} from './progress.ts';
import { quorumValue } from './quorum.ts';
import { confirmReadRound, handleReadIndex } from './read-index.ts';
import { recordPromise } from './read-lease.ts';
import { becomeFollower } from './role.ts';
import type { Raft } from './state.ts';
import { continueTransfer } from './transfer.ts';

/** Handles a message from a member in the current term. */
export function stepLeader(raft: Raft, message: CoreMessage): void {
  assert(raft.role === Role.Leader, "only a leader handles a follower's response", raft.role);
  const progress = raft.progress.get(message.from);
  if (progress === undefined) return;
  if (!progress.isActive) {
    progress.isActive = true;
    raft.areAppendsDue = true; // A snapshot may be waiting for the member to become active.
  }
  switch (message.type) {
    case MessageType.AppendReply:
      progress.hasReplied = true;
      if (message.reject && message.context === CONTEXT_LOG_MISMATCH)
        handleLogMismatch(raft, progress, message);
      else if (message.reject) handleRejection(raft, progress, message);
      else handleAcknowledgement(raft, progress, message);
      return;
    case MessageType.HeartbeatReply:
      handleHeartbeatReply(raft, progress, message);
      return;
    case MessageType.ReadIndex:
      handleReadIndex(raft, message);
      return;
  }
}

function handleAcknowledgement(raft: Raft, progress: Progress, message: CoreMessage): void {
  const index = message.matchIndex;
  // No correct follower sends this. It would count as a copy of entries that do not exist yet.
  if (index > lastIndexOf(raft.log)) return;
  recordSumsStart(raft.log, progress, message);
  progress.differs = false;
  const hasAdvanced = advanceMatch(progress, index);
  // It has caught up, so compaction need no longer retain entries for it.
  if (progress.match >= raft.log.commitIndex) progress.keptFrom = NOT_RETAINED;
  switch (progress.state) {
    case ProgressState.Probe:
      // An empty probe at the match index advances nothing. It must end probing too, or the next
      // entries would wait for a heartbeat.
      if (hasAdvanced || index === progress.match) becomeReplicate(progress);
      break;
    case ProgressState.Snapshot:
      // Resuming after a late acknowledgement of an older entry would request a second snapshot.
      if (progress.match >= raft.log.startIndex) becomeReplicate(progress);
      break;
    case ProgressState.Replicate:
      freeInflights(progress.inflights, index);
      break;
  }
  raft.areAppendsDue = true;
  if (!hasAdvanced) return;
  if (!progress.isLearner) advanceCommit(raft);
  continueTransfer(raft, progress);
}

/**
 * Handles a member's report that its entries differ in content (log-comparison.ts). The leader then
 * sends it only empty Appends, which repeat the comparison, or a snapshot if its next entry has
 * left memory. If a majority of voters differs, the leader is the one that is wrong, and it hands
 * leadership to one of them.
 */
function handleLogMismatch(raft: Raft, progress: Progress, message: CoreMessage): void {
  const { commit: sumsFrom, rejectHint: commitIndex, rejectedIndex } = message;
  // The rejected Append preceded the snapshot, and a probe would request a second one.
  if (progress.state === ProgressState.Snapshot) return;
  // If the logs agree up to the member's commit index, Appends can overwrite the rest. If no sum
  // reaches back to that index, it has left memory, and the member gets a snapshot.
  const canRepeat = sumsFrom > 0 && commitIndex >= raft.log.firstSumIndex;
  const index = canRepeat ? rejectedIndex : commitIndex;
  progress.mayBeAhead = false;
  becomeProbe(progress, Math.min(index, lastIndexOf(raft.log)) + 1);
  // Wait for a heartbeat reply. An immediate probe would be rejected in a tight loop.
  progress.isProbeSent = true;
  if (sumsFrom > 0) {
    // It could not compare this leader's sum, and may have differed only from an earlier leader.
    progress.sumsFrom = Math.min(sumsFrom, commitIndex); // The reply cannot ask for 0.
    return;
  }
  progress.differs = true;
  if (quorumValue(raft.voters, raft.outgoing, mismatchOf) === 0) return; // No majority differs.
  const successor = raft.voters.find((voter) => voter.differs && voter.isActive);
  markContradicted(raft, raft.log.firstSumIndex);
  if (successor !== undefined)
    send(raft, createMessage(raft, MessageType.TimeoutNow, successor.id));
  becomeFollower(raft, raft.term, NO_NODE, 'its log differs from that of a majority');
}

function mismatchOf(progress: Progress): number {
  return progress.differs ? 1 : 0;
}

/**
 * Handles a rejected Append. The member's hint skips terms that only its log has. Looking up the
 * hint's term in the leader's log skips terms that only the leader has.
 */
function handleRejection(raft: Raft, progress: Progress, message: CoreMessage): void {
  const { log } = raft;
  const floor = firstKnownIndex(log);
  // The leader knows no terms before `floor`, so it takes an earlier hint as it is.
  const hint =
    message.rejectHint <= floor
      ? message.rejectHint
      : lastIndexWithin(log, floor, message.rejectHint, message.logTerm);
  if (decrementNext(progress, message.rejectedIndex, hint)) raft.areAppendsDue = true;
}

function handleHeartbeatReply(raft: Raft, progress: Progress, message: CoreMessage): void {
  // No AppendReply since the last heartbeat suggests lost messages. With a full window or a probe
  // in flight, replication would stall forever, so send one Append to find out.
  const isBehind = progress.match < lastIndexOf(raft.log);
  const isProbing = progress.state === ProgressState.Probe;
  if (!progress.hasReplied && (isBehind || isProbing)) {
    progress.isProbeSent = false;
    progress.isAppendOwed = true;
    raft.areAppendsDue = true;
  }
  continueTransfer(raft, progress); // Repeats a TimeoutNow that was lost.
  recordPromise(raft, progress, message);
  // `context` echoes the number of a read round (read-index.ts). The echo of a round that has not
  // begun would confirm its reads in advance.
  if (message.context <= progress.readEcho || message.context > raft.reads.sequence) return;
  progress.readEcho = message.context;
  confirmReadRound(raft);
}
