/**
 * ReadIndex: linearizable reads without a log entry (thesis 6.4). A read may be served from the
 * state at a commit index that was current after the read arrived. The leader has such an index
 * once a majority has confirmed its leadership after the read arrived.
 *
 * Reads are batched into rounds, and one round runs at a time. A round starts when the core's
 * caller takes its output, a Ready (ready.ts):
 *
 *   readIndex -> open --(a Ready is taken, no round runs)--> running --(confirmed)--> granted
 *
 * Each round has a sequence number. The leader sends it in heartbeats, and the replies echo it. A
 * majority of echoes confirms the round. Reads that arrived meanwhile start the next round at the
 * next Ready, without waiting for a tick. On a follower, a round is one ReadIndex request, which
 * the leader treats as a single read. A thousand reads in one event-loop iteration thus cost one
 * message per peer.
 *
 * A follower's request is itself a confirmation: the follower was in the leader's term after its
 * reads had arrived. If the two members are a majority, the leader replies without a round.
 *
 * A leader with a read lease (read-lease.ts) grants a round immediately: it read its clock after
 * all of the round's reads had arrived, and no other leader could exist at that time.
 *
 * A leader delays reads until it has committed an entry of its term, because it does not know the
 * commit index before then.
 *
 * Limits: reads beyond READS_WAITING_MAX open ones are rejected. A follower's round fails if the
 * leader does not reply within an election timeout. A leader's round fails when it steps down.
 */

import type { CoreMessage, LogIndex } from '../../../include/node.ts';
import {
  MessageType,
  NO_NODE,
  ProgressState,
  READS_WAITING_MAX,
  Role,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { createMessage, send } from './message.ts';
import type { Progress } from './progress.ts';
import { quorumValue } from './quorum.ts';
import { hasReadLease } from './read-lease.ts';
import { scheduleCommitUpdate, sendHeartbeat } from './replicate.ts';
import type { PendingRead, Raft } from './state.ts';

/**
 * Requests a read index. The result appears in a later Ready, in `reads` or `readsRefused`.
 *
 * @param id the caller's id for the read, returned unchanged
 */
export function readIndex(raft: Raft, id: number): void {
  const hasNoLeader = raft.role !== Role.Leader && raft.leader === NO_NODE;
  if (hasNoLeader || raft.reads.open.length >= READS_WAITING_MAX) {
    raft.outbox.readsRefused.push(id);
    return;
  }
  raft.reads.open.push({ from: raft.id, id });
}

/** Returns whether the next Ready starts a round of reads. */
export function isReadRoundDue(raft: Raft): boolean {
  const { open, running } = raft.reads;
  if (open.length === 0 || running.length > 0) return false;
  return raft.role !== Role.Leader || knowsCommitIndex(raft);
}

/** Starts a round with all open reads. isReadRoundDue must be true. */
export function startReadRound(raft: Raft): void {
  const { reads } = raft;
  assert(
    isReadRoundDue(raft),
    'read rounds do not overlap',
    reads.open.length,
    reads.running.length,
  );
  reads.running = reads.open;
  reads.open = [];
  reads.sequence += 1;
  reads.runningTicks = 0;
  if (raft.role === Role.Leader) confirmLeadership(raft);
  else sendReadIndex(raft);
}

/** On a leader: grants the running round if a majority has echoed it. */
export function confirmReadRound(raft: Raft): void {
  const { reads } = raft;
  if (reads.running.length === 0) return;
  if (quorumValue(raft.voters, raft.outgoing, ackedReadSequenceOf) < reads.sequence) return;
  grantRunningReads(raft, reads.runningIndex);
}

/** On a leader: grants another member's ReadIndex request, or queues it for the next round. */
export function handleReadIndex(raft: Raft, requester: Progress, message: CoreMessage): void {
  assert(raft.role === Role.Leader, 'only a leader grants a read index', raft.role);
  const read = { from: message.from, id: message.context };
  if (knowsCommitIndex(raft) && isConfirmedBy(raft, requester)) {
    raft.lease.readMs = raft.lease.nowMs; // Only reads keep the lease renewed (read-lease.ts).
    grantRead(raft, read, raft.log.commitIndex);
  } else if (raft.reads.open.length >= READS_WAITING_MAX) {
    rejectRead(raft, read);
  } else {
    raft.reads.open.push(read);
  }
}

/** Rejects another member's ReadIndex request. */
export function rejectRemoteRead(raft: Raft, request: CoreMessage): void {
  replyTo(raft, { from: request.from, id: request.context }, undefined);
}

/** On a follower: handles the leader's reply to a round. Replies to older rounds are ignored. */
export function handleReadIndexReply(raft: Raft, message: CoreMessage): void {
  const { reads } = raft;
  // The index of an older round may precede a write that completed before these reads began.
  if (message.from !== raft.leader || message.context !== reads.sequence) return;
  if (reads.running.length === 0) return; // The round has been answered or rejected already.
  if (message.reject) rejectRunningReads(raft);
  else grantRunningReads(raft, message.readIndex);
}

/** On a follower: advances the running round's timeout by one tick. */
export function tickReads(raft: Raft): void {
  const { reads, settings } = raft;
  if (reads.running.length === 0) return;
  reads.runningTicks += 1;
  if (reads.runningTicks >= settings.electionTicks) rejectRunningReads(raft);
}

/** Rejects the reads of the running round. Their callers must retry. */
export function rejectRunningReads(raft: Raft): void {
  const rejected = raft.reads.running;
  raft.reads.running = [];
  for (const read of rejected) rejectRead(raft, read);
}

/** Rejects all waiting reads, because the role, term or leader is changing. */
export function rejectAllReads(raft: Raft): void {
  if (raft.reads.running.length > 0) rejectRunningReads(raft);
  if (raft.reads.open.length === 0) return;
  const rejected = raft.reads.open;
  raft.reads.open = [];
  for (const read of rejected) rejectRead(raft, read);
}

function knowsCommitIndex(leader: Raft): boolean {
  return leader.log.commitIndex >= leader.termStartIndex;
}

/**
 * Returns whether the leader and the requester are a majority. The requester counts only in
 * Replicate (progress.ts). After a reconnection, it must first acknowledge an Append (hints.ts):
 * its data directory may have been rolled back, so that it has forgotten a later term.
 */
function isConfirmedBy(raft: Raft, requester: Progress): boolean {
  if (requester.state !== ProgressState.Replicate) return false;
  const own = raft.progress.get(raft.id);
  const confirmationsOf = (voter: Progress): number => Number(voter === own || voter === requester);
  return quorumValue(raft.voters, raft.outgoing, confirmationsOf) > 0;
}

/** Asks the voters to confirm leadership. A lease or a sole voter confirms the round at once. */
function confirmLeadership(raft: Raft): void {
  const { reads, lease } = raft;
  reads.runningIndex = raft.log.commitIndex;
  lease.readMs = lease.nowMs;
  if (hasReadLease(raft)) {
    lease.leasedRounds += 1;
    grantRunningReads(raft, reads.runningIndex);
    return;
  }
  for (const progress of raft.others) {
    if (!progress.isLearner) sendHeartbeat(raft, progress);
  }
  // The leader confirms the round itself, unless a configuration change has removed it.
  const own = raft.progress.get(raft.id);
  if (own !== undefined) own.readEcho = reads.sequence;
  confirmReadRound(raft);
}

function sendReadIndex(raft: Raft): void {
  assert(raft.leader !== NO_NODE, 'a read round starts only when a leader is known', raft.role);
  const message = createMessage(raft, MessageType.ReadIndex, raft.leader);
  message.context = raft.reads.sequence;
  send(raft, message);
}

function grantRunningReads(raft: Raft, index: LogIndex): void {
  const granted = raft.reads.running;
  raft.reads.running = [];
  for (const read of granted) grantRead(raft, read, index);
}

function grantRead(raft: Raft, read: PendingRead, index: LogIndex): void {
  if (read.from === raft.id) {
    raft.outbox.reads.push({ id: read.id, index });
    return;
  }
  replyTo(raft, read, index);
  // The follower can serve the read only once it knows that the index is committed.
  const requester = raft.progress.get(read.from);
  if (requester !== undefined) scheduleCommitUpdate(raft, requester);
}

function rejectRead(raft: Raft, read: PendingRead): void {
  if (read.from === raft.id) raft.outbox.readsRefused.push(read.id);
  else replyTo(raft, read, undefined);
}

/** Sends a ReadIndexReply. An undefined `index` rejects the read. */
function replyTo(raft: Raft, read: PendingRead, index: LogIndex | undefined): void {
  const message = createMessage(raft, MessageType.ReadIndexReply, read.from);
  message.context = read.id;
  message.reject = index === undefined;
  message.readIndex = index ?? 0;
  send(raft, message);
}

function ackedReadSequenceOf(progress: Progress): number {
  return progress.readEcho;
}
