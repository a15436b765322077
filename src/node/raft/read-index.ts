/**
 * ReadIndex: linearizable reads without a log entry (thesis 6.4). A read may be served from the
 * state at a commit index that was current after the read arrived. The leader has such an index
 * once a majority has confirmed its leadership after the read arrived.
 *
 * A follower may commit before the leader does, so the leader's read index also covers the entries
 * that it has announced as synced (follower-commit.ts).
 *
 * Reads are batched into rounds. A round starts when the core's caller takes its output, a Ready
 * (ready.ts), if none is running or the last one began READ_ROUND_GAP_MS ago:
 *
 *   readIndex -> open --(a Ready is taken)--> running --(confirmed)--> granted
 *
 * Each round has a sequence number. The leader sends it in heartbeats, and the replies echo it. A
 * majority of echoes confirms the round, and all earlier ones. On a follower, a round is one
 * ReadIndex request, which the leader treats as a single read. A thousand reads in one event-loop
 * iteration thus cost one message per peer.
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
 * Limits: READ_ROUNDS_MAX rounds run at once, and reads beyond READS_WAITING_MAX open ones are
 * rejected. A follower's rounds fail if the leader is silent for an election timeout. A leader's
 * rounds fail when it steps down.
 */

import type { CoreMessage, LogIndex, NodeId, ReadPosition } from '../../../include/node.ts';
import {
  MessageType,
  NO_NODE,
  READ_ROUND_GAP_MS,
  READ_ROUNDS_MAX,
  READS_WAITING_MAX,
  Role,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { announceSync, committedBound, isMajorityWith } from './follower-commit.ts';
import { createMessage, send } from './message.ts';
import type { Progress } from './progress.ts';
import { quorumValue } from './quorum.ts';
import { hasReadLease } from './read-lease.ts';
import { scheduleCommitUpdate, sendHeartbeat } from './replicate.ts';
import { knowsCommitIndex, type PendingRead, type Raft } from './state.ts';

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

/** Returns the milliseconds until a round may start, or infinity if that takes a message. */
export function readRoundDelayMs(raft: Raft): number {
  const { running, startedMs } = raft.reads;
  if (raft.role === Role.Leader && !knowsCommitIndex(raft)) return Number.POSITIVE_INFINITY;
  if (running.length === 0) return 0;
  if (running.length >= READ_ROUNDS_MAX) return Number.POSITIVE_INFINITY;
  return Math.max(0, startedMs + READ_ROUND_GAP_MS - raft.lease.nowMs);
}

/** Returns whether the next Ready starts a round of reads. */
export function isReadRoundDue(raft: Raft): boolean {
  return raft.reads.open.length > 0 && readRoundDelayMs(raft) === 0;
}

/** Starts a round with all open reads. isReadRoundDue must be true. */
export function startReadRound(raft: Raft): void {
  const { reads } = raft;
  assert(isReadRoundDue(raft), 'a read round starts only when it is due', reads.running.length);
  if (reads.running.length === 0) reads.runningTicks = 0;
  reads.sequence += 1;
  reads.startedMs = raft.lease.nowMs;
  reads.running.push({ sequence: reads.sequence, reads: reads.open, index: committedBound(raft) });
  reads.open = [];
  if (raft.role === Role.Leader) confirmLeadership(raft);
  else sendReadIndex(raft);
}

/** On a leader: grants the rounds that a majority has echoed. */
export function confirmReadRound(raft: Raft): void {
  if (raft.reads.running.length === 0) return;
  grantRounds(raft, quorumValue(raft.voters, raft.outgoing, ackedReadSequenceOf), undefined);
}

/**
 * Returns the read index for a request that member `id` received before it last followed this
 * leader in the current term. Returns undefined if the request needs a round.
 */
export function readIndexConfirmedBy(raft: Raft, id: NodeId): LogIndex | undefined {
  const requester = raft.progress.get(id);
  if (raft.role !== Role.Leader || requester === undefined) return undefined;
  if (!knowsCommitIndex(raft) || !isMajorityWith(raft, requester)) return undefined;
  raft.lease.readMs = raft.lease.nowMs; // Only reads keep the lease renewed (read-lease.ts).
  return committedBound(raft);
}

/** Returns whether a store that has applied the entry at `applied` can serve a granted read. */
export function isReadCovered(read: ReadPosition, applied: ReadPosition): boolean {
  // An entry of a later term follows all that was committed before. Its log may never reach an
  // index that the earlier leader had only announced.
  return applied.index >= read.index || applied.term > read.term;
}

/** On a leader: grants another member's ReadIndex request, or queues it for the next round. */
export function handleReadIndex(raft: Raft, message: CoreMessage): void {
  assert(raft.role === Role.Leader, 'only a leader grants a read index', raft.role);
  const read = { from: message.from, id: message.context };
  const index = readIndexConfirmedBy(raft, read.from);
  if (index !== undefined) grantRead(raft, read, index);
  else if (raft.reads.open.length >= READS_WAITING_MAX) rejectRead(raft, read);
  else raft.reads.open.push(read);
}

/** Rejects another member's ReadIndex request. */
export function rejectRemoteRead(raft: Raft, request: CoreMessage): void {
  replyTo(raft, { from: request.from, id: request.context }, undefined);
}

/** On a follower: handles the leader's reply to a round, which also ends the earlier rounds. */
export function handleReadIndexReply(raft: Raft, message: CoreMessage): void {
  const { reads } = raft;
  // The index of a round that has ended may precede a write that completed before a later round.
  const isRunning = reads.running.some(({ sequence }) => sequence === message.context);
  if (message.from !== raft.leader || !isRunning) return;
  reads.runningTicks = 0;
  if (message.reject) rejectRunningReads(raft);
  else grantRounds(raft, message.context, message.readIndex);
}

/** On a follower: advances the timeout of the running rounds by one tick. */
export function tickReads(raft: Raft): void {
  const { reads, settings } = raft;
  if (reads.running.length === 0) return;
  reads.runningTicks += 1;
  if (reads.runningTicks >= settings.electionTicks) rejectRunningReads(raft);
}

/** Rejects the reads of the running rounds. Their callers must retry. */
export function rejectRunningReads(raft: Raft): void {
  for (const round of raft.reads.running.splice(0)) {
    for (const read of round.reads) rejectRead(raft, read);
  }
}

/** Rejects all waiting reads, because the role, term or leader is changing. */
export function rejectAllReads(raft: Raft): void {
  rejectRunningReads(raft);
  if (raft.reads.open.length === 0) return;
  const rejected = raft.reads.open;
  raft.reads.open = [];
  for (const read of rejected) rejectRead(raft, read);
}

/** Asks the voters to confirm leadership. A lease or a sole voter confirms the round at once. */
function confirmLeadership(raft: Raft): void {
  const { reads, lease } = raft;
  lease.readMs = lease.nowMs;
  if (hasReadLease(raft)) {
    lease.leasedRounds += 1;
    grantRounds(raft, reads.sequence, undefined);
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

/** Grants the rounds up to `sequence`, at `index` or else each at its own. */
function grantRounds(raft: Raft, sequence: number, index: LogIndex | undefined): void {
  const { running } = raft.reads;
  while (running.length > 0 && running[0]!.sequence <= sequence) {
    const round = running.shift()!;
    for (const read of round.reads) grantRead(raft, read, index ?? round.index);
  }
}

function grantRead(raft: Raft, read: PendingRead, index: LogIndex): void {
  if (read.from === raft.id) {
    raft.outbox.reads.push({ id: read.id, index });
    return;
  }
  replyTo(raft, read, index);
  // The follower can serve the read only once it knows that the index is committed.
  const requester = raft.progress.get(read.from);
  if (requester === undefined) return;
  scheduleCommitUpdate(raft, requester);
  announceSync(raft, requester, index);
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
