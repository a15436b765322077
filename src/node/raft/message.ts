/**
 * Outgoing messages leave the core through one of two queues (thesis 3.8).
 *
 * - `messages` are sent at once, in parallel with disk writes. That includes a leader's Appends,
 *   because the leader counts its own copy of an entry only once it is synced (commit.ts).
 * - `messagesAfterSync` wait for the WAL sync, because a crash must not undo what they report: a
 *   granted vote (the member could vote twice), an acknowledgement (a committed entry could be
 *   lost), and a vote request (the candidate could forget the term and lead it twice).
 *
 * Only this file decides which queue a message takes.
 *
 * The core's caller takes both queues with each Ready (ready.ts), and does the sending.
 */

import type {
  CoreMessage,
  CoreMessageType,
  MutableMessage,
  NodeId,
} from '../../../include/node.ts';
import { MessageType as Type } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { emptyMessage } from '../../model/raft-message.ts';
import type { Raft } from './state.ts';

/** Creates a message in the current term, with all other fields empty. */
export function createMessage(raft: Raft, type: CoreMessageType, to: NodeId): MutableMessage {
  return emptyMessage(type, raft.id, to, raft.term);
}

/** Queues a message for sending. It is not copied, so do not change it afterwards. */
export function send(raft: Raft, message: MutableMessage): void {
  assert(message.to !== raft.id, 'a member sends no message to itself', raft.id, message.type);
  // A member that has diverged or withdrawn (data-loss.ts) sends nothing: its votes and
  // acknowledgements would count for a history that it does not share.
  if (raft.isDiverged) return;
  if (!needsSync(message)) {
    raft.outbox.messages.push(message);
    return;
  }
  const { messagesAfterSync } = raft.outbox;
  // An acknowledgement covers all earlier ones, so a follower that received many Appends in one
  // event-loop iteration replies once.
  const last = messagesAfterSync.at(-1);
  if (last !== undefined && isSameAcknowledgement(last, message)) {
    if (message.matchIndex > last.matchIndex)
      messagesAfterSync[messagesAfterSync.length - 1] = message;
    return;
  }
  messagesAfterSync.push(message);
}

function needsSync(message: CoreMessage): boolean {
  if (message.type === Type.Vote) return true;
  return !message.reject && (message.type === Type.VoteReply || message.type === Type.AppendReply);
}

/** Returns whether both acknowledge entries to the same leader and term, whatever their indexes. */
function isSameAcknowledgement(a: CoreMessage, b: CoreMessage): boolean {
  return a.type === Type.AppendReply && b.type === a.type && b.to === a.to && b.term === a.term;
}
