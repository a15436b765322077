/**
 * Leadership transfer (thesis 3.10). The leader stops accepting proposals, waits until the target
 * has its whole log, and sends it TimeoutNow. The target requests votes with CONTEXT_TRANSFER, so
 * that members that still hear from the old leader vote too.
 *
 * A transfer ends when the leader steps down, normally for the target's higher term. Otherwise it
 * is aborted with a transfer-aborted event, at the latest after an election timeout. A TimeoutNow
 * that was already sent can still make the target the leader after that.
 */

import type { NodeId } from '../../../include/node.ts';
import { MessageType, NO_NODE, Role, TransferResult } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { lastIndexOf } from './log.ts';
import { createMessage, send } from './message.ts';
import type { Progress } from './progress.ts';
import type { Raft } from './state.ts';

/** Starts transferring leadership to `target`, aborting any transfer to another member. */
export function transferLeader(raft: Raft, target: NodeId): TransferResult {
  if (raft.role !== Role.Leader) return TransferResult.NotLeader;
  if (target === raft.id) return TransferResult.AlreadyLeader;
  const progress = raft.progress.get(target);
  if (progress === undefined) return TransferResult.UnknownTarget;
  if (progress.isLearner) return TransferResult.LearnerTarget;
  if (raft.transferTarget === target) return TransferResult.Accepted;

  if (raft.transferTarget !== NO_NODE) abortTransfer(raft, 'another target was chosen');
  raft.transferTarget = target;
  raft.transferElapsedTicks = 0;
  // If Appends to the target were lost, this reveals it without waiting for a heartbeat.
  progress.isAppendOwed = true;
  raft.areAppendsDue = true;
  continueTransfer(raft, progress);
  return TransferResult.Accepted;
}

/** Sends TimeoutNow if `progress` is the transfer target and has caught up. Safe to repeat. */
export function continueTransfer(raft: Raft, progress: Progress): void {
  if (progress.id !== raft.transferTarget) return;
  // A target that lacks entries could lose the election, after its term has deposed this leader.
  if (progress.match !== lastIndexOf(raft.log)) return;
  // The target's election overrides the promises behind the read lease (read-lease.ts). TimeoutNow
  // may arrive even after the transfer is aborted, so the lease ends for the whole term.
  raft.lease.isGivenUp = true;
  send(raft, createMessage(raft, MessageType.TimeoutNow, progress.id));
}

/** Advances the timeout of a leadership transfer in progress by one tick. */
export function tickTransfer(raft: Raft): void {
  if (raft.transferTarget === NO_NODE) return;
  raft.transferElapsedTicks += 1;
  if (raft.transferElapsedTicks >= raft.settings.electionTicks) {
    abortTransfer(raft, 'the target did not take over within an election timeout');
  }
}

/** Aborts the leadership transfer; this member remains the leader. */
export function abortTransfer(raft: Raft, reason: string): void {
  assert(raft.transferTarget !== NO_NODE, 'a leadership transfer is in progress', raft.id);
  raft.outbox.events.push({ kind: 'transfer-aborted', target: raft.transferTarget, reason });
  raft.transferTarget = NO_NODE;
  raft.transferElapsedTicks = 0;
}
