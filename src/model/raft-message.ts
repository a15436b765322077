/**
 * Maps between the two layouts of a Raft message: CoreMessage, which has one field per meaning, and
 * the packed layout of the wire format and of `kvorum/raft`, where three fields are shared.
 *
 *   type                     index           hint            reject
 *   Append                   logIndex        hashFromIndex   wasAcknowledged
 *   AppendReply              matchIndex      startIndex      reject
 *   AppendReply with reject  rejectedIndex   rejectHint      reject
 *   Heartbeat                leaderClockMs   promiseMs       needsNoReply
 *   HeartbeatReply           leaderClockMs   promiseMs       reject
 *   ReadIndexReply           readIndex       hashFromIndex   reject
 *   all others               logIndex        hashFromIndex   reject
 *
 * A field that a type does not use is carried along, so unpacking and packing loses nothing.
 */

import {
  type CoreMessage,
  type CoreMessageType,
  MessageType,
  type MutableMessage,
  NO_ENTRIES,
  type NodeId,
  type PackedMessage,
  type Term,
} from '../../include/node.ts';

/** Creates a message with all other fields empty. All messages share this one shape. */
export function emptyMessage(
  type: CoreMessageType,
  from: NodeId,
  to: NodeId,
  term: Term,
): MutableMessage {
  return {
    type,
    from,
    to,
    term,
    logIndex: 0,
    logTerm: 0,
    commit: 0,
    context: 0,
    reject: false,
    needsNoReply: false,
    wasAcknowledged: false,
    hashFromIndex: 0,
    matchIndex: 0,
    startIndex: 0,
    rejectedIndex: 0,
    rejectHint: 0,
    readIndex: 0,
    leaderClockMs: 0,
    promiseMs: 0,
    entries: NO_ENTRIES,
  };
}

/** Returns the `index` of a message in the packed layout. */
export function packedIndexOf(message: CoreMessage): number {
  switch (message.type) {
    case MessageType.AppendReply:
      return message.reject ? message.rejectedIndex : message.matchIndex;
    case MessageType.Heartbeat:
    case MessageType.HeartbeatReply:
      return message.leaderClockMs;
    case MessageType.ReadIndexReply:
      return message.readIndex;
    default:
      return message.logIndex;
  }
}

/** Returns the `hint` of a message in the packed layout. */
export function packedHintOf(message: CoreMessage): number {
  switch (message.type) {
    case MessageType.AppendReply:
      return message.reject ? message.rejectHint : message.startIndex;
    case MessageType.Heartbeat:
    case MessageType.HeartbeatReply:
      return message.promiseMs;
    default:
      return message.hashFromIndex;
  }
}

/** Returns the `reject` of a message in the packed layout. */
export function packedRejectOf(message: CoreMessage): boolean {
  switch (message.type) {
    case MessageType.Append:
      return message.wasAcknowledged;
    case MessageType.Heartbeat:
      return message.needsNoReply;
    default:
      return message.reject;
  }
}

/** Stores a packed `index`, `hint` and `reject` in the fields that they stand for. */
export function setPackedFields(
  message: MutableMessage,
  index: number,
  hint: number,
  reject: boolean,
): void {
  if (message.type === MessageType.Append) message.wasAcknowledged = reject;
  else if (message.type === MessageType.Heartbeat) message.needsNoReply = reject;
  else message.reject = reject;
  switch (message.type) {
    case MessageType.AppendReply:
      if (reject) {
        message.rejectedIndex = index;
        message.rejectHint = hint;
      } else {
        message.matchIndex = index;
        message.startIndex = hint;
      }
      return;
    case MessageType.Heartbeat:
    case MessageType.HeartbeatReply:
      message.leaderClockMs = index;
      message.promiseMs = hint;
      return;
    case MessageType.ReadIndexReply:
      message.readIndex = index;
      message.hashFromIndex = hint;
      return;
    default:
      message.logIndex = index;
      message.hashFromIndex = hint;
  }
}

/** Converts a message to the packed layout. The entries are shared. */
export function packMessage(message: CoreMessage): PackedMessage {
  const { type, from, to, term, logTerm, commit, context, entries } = message;
  const index = packedIndexOf(message);
  const hint = packedHintOf(message);
  const reject = packedRejectOf(message);
  return { type, from, to, term, index, logTerm, commit, context, reject, hint, entries };
}

/** Converts a message from the packed layout. The entries are shared. */
export function unpackMessage(packed: PackedMessage): CoreMessage {
  const message = emptyMessage(packed.type, packed.from, packed.to, packed.term);
  message.logTerm = packed.logTerm;
  message.commit = packed.commit;
  message.context = packed.context;
  message.entries = packed.entries;
  setPackedFields(message, packed.index, packed.hint, packed.reject);
  return message;
}
