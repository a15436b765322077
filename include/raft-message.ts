/**
 * A Raft message as the core and the member loop see it. Exported by include/node.ts.
 *
 * The wire format and the public Message type (include/raft.ts) pack several values into `index`,
 * `hint` and `reject`, depending on the message type. Here each value has its own field, and
 * src/model/raft-message.ts maps between the two layouts.
 */

import { type LogIndex, type Message, MessageType, type Ready, type Term } from './raft.ts';

/** The public message types, and one that the standalone core never sends. */
export const CoreMessageType = {
  ...MessageType,
  /** The leader has synced its entries, so a follower that forms a majority with it may commit. */
  Synced: 0x2c,
} as const;
/** One of the values of CoreMessageType. */
export type CoreMessageType = (typeof CoreMessageType)[keyof typeof CoreMessageType];

/**
 * A message between two cores. All types share one shape, so that the code that handles them stays
 * monomorphic. A field that a type does not use is 0 or false. Message documents the other fields.
 */
export type CoreMessage = Omit<Message, 'type' | 'index' | 'hint' | 'reject'> & {
  readonly type: CoreMessageType;
  /** A reply: the request was denied. */
  readonly reject: boolean;
  /** Heartbeat: the follower need not reply. */
  readonly needsNoReply: boolean;
  /** Append: the follower has acknowledged `logIndex` before. If it lacks it now, it lost data. */
  readonly wasAcknowledged: boolean;
  /**
   * The index of the entry whose term is `logTerm`. PreVote, Vote: the candidate's last entry.
   * Append: the entry before `entries`. Snapshot: the last entry that the snapshot covers.
   * Synced, which has no `logTerm`: the last announced entry.
   */
  readonly logIndex: LogIndex;
  /** Append: `context` sums the entry hashes after this index, up to `logIndex`. */
  readonly hashFromIndex: LogIndex;
  /** Accepting AppendReply: the last index at which the sender's log matches the leader's. */
  readonly matchIndex: LogIndex;
  /** Accepting AppendReply: the index after which the sender can compare its entries. */
  readonly startIndex: LogIndex;
  /** Rejecting AppendReply: the `logIndex` of the rejected Append. */
  readonly rejectedIndex: LogIndex;
  /** Rejecting AppendReply: the highest index that may match. `logTerm` is its term. */
  readonly rejectHint: LogIndex;
  /** ReadIndexReply: the index that must be applied before the reads are served. */
  readonly readIndex: LogIndex;
  /** Heartbeat: the leader's clock when it requested a promise. HeartbeatReply: the same value. */
  readonly leaderClockMs: number;
  /** Heartbeat: the duration of the requested read lease promise. HeartbeatReply: the given one. */
  readonly promiseMs: number;
};

/**
 * A read index, and the term in which it was granted. The index may be one that a leader has only
 * announced, and that a later leader's log never reaches (src/node/raft/follower-commit.ts).
 */
export type ReadPosition = { readonly index: LogIndex; readonly term: Term };

/** A message in the layout of the wire. */
export type PackedMessage = Omit<Message, 'type'> & Pick<CoreMessage, 'type'>;

/** A message under construction. */
export type MutableMessage = { -readonly [Field in keyof CoreMessage]: CoreMessage[Field] };

/** A Ready as the member loop sees it. */
export type CoreReady = Ready<CoreMessage>;
