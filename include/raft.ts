/**
 * The Raft core's interface: its inputs, outputs and limits.
 *
 * The core (src/node/raft) is a pure state machine. Its inputs are step, tick, propose, readIndex,
 * persisted and the connection hints. Its output is a Ready. It does no I/O and reads no clock, so
 * the same core runs in production and in the simulator.
 *
 * Sources: Ongaro, "Consensus: Bridging Theory and Practice" (2014), called "thesis" below;
 * Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014).
 */

import type { Configuration, NodeId } from './configuration.ts';
import type { DirectoryClaim, Incarnation } from './incarnation.ts';
import type { ReadLeaseOptions } from './read-lease.ts';

export * from './configuration.ts';
export * from './incarnation.ts';
export * from './read-lease.ts';

/** An index in the replicated log, from 1; 0 is the position before the first entry. */
export type LogIndex = number;

/** An election term, from 1; 0 is the term before the first election. */
export type Term = number;

/** The type of a log entry. The values are used in the log and on the wire. */
export const EntryType = {
  /** A no-op: a new leader's first entry, which commits entries of earlier terms (thesis 6.4). */
  Empty: 0,
  /**
   * A write to the key-value store. The data is a type byte followed by a request body
   * (docs/internals/peer-protocol.md).
   */
  Command: 1,
  /**
   * A new cluster configuration, which takes effect as soon as it is appended (thesis 4.1). The
   * data is the encoded Configuration (src/model/configuration.ts).
   */
  Configuration: 2,
} as const;
/** One of the values of EntryType. */
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

/** One entry of the replicated log. Entries are immutable, including `data`. */
export type Entry = {
  readonly index: LogIndex;
  readonly term: Term;
  readonly type: EntryType;
  /** Owned by the entry: never a view of a buffer that is reused. */
  readonly data: Buffer;
};

/**
 * Bytes per entry in logs and frames besides its data: length u32, term u64, index u64, type u8.
 */
export const ENTRY_OVERHEAD_BYTES = 21;

/**
 * A member's persistent state (thesis 3.8). It must be on disk before any message that depends on
 * it is sent.
 */
export type HardState = {
  readonly term: Term;
  /** The candidate that this member voted for in `term`, or NO_NODE. */
  readonly vote: NodeId;
  /** A known commit index, possibly stale. It need not be synced; it only speeds up a restart. */
  readonly commit: LogIndex;
};

/** The metadata of a snapshot, which replaces all entries up to `index`. */
export type SnapshotMeta = {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
};

/** A member's Raft role. */
export const Role = {
  Follower: 0,
  PreCandidate: 1,
  Candidate: 2,
  Leader: 3,
} as const;
/** One of the values of Role. */
export type Role = (typeof Role)[keyof typeof Role];

/**
 * The messages between two cores. The number is the frame type on the wire
 * (docs/internals/peer-protocol.md).
 */
export const MessageType = {
  /** Asks whether the receiver would grant a vote in term+1. Changes no term (thesis 9.6). */
  PreVote: 0x20,
  PreVoteReply: 0x21,
  /** RequestVote (thesis figure 3.1). */
  Vote: 0x22,
  VoteReply: 0x23,
  /** AppendEntries with at least one entry, or an empty probe (thesis figure 3.1). */
  Append: 0x24,
  AppendReply: 0x25,
  /** The leader's heartbeat. Carries `commit` and the newest read sequence number (thesis 6.4). */
  Heartbeat: 0x26,
  HeartbeatReply: 0x27,
  /** A follower asks its leader for a read index (thesis 6.4). */
  ReadIndex: 0x28,
  ReadIndexReply: 0x29,
  /** The leader tells its successor to campaign at once (thesis 3.10). */
  TimeoutNow: 0x2a,
  /**
   * A complete snapshot has arrived. The member loop delivers this locally; it is never a frame.
   */
  Snapshot: 0x2b,
} as const;
/** One of the values of MessageType. */
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

/** An empty entry list, shared by all messages that carry no entries. */
export const NO_ENTRIES: readonly Entry[] = Object.freeze([]);

/**
 * A message between two cores, with the fields of the wire format. All types share one shape.
 * Unused fields are 0, false or NO_ENTRIES.
 *
 * - PreVote, Vote: `index` and `logTerm` identify the candidate's last entry. `context` 1 marks a
 *   leadership transfer.
 * - PreVoteReply, VoteReply: `reject` means that the vote is denied.
 * - Append: `index` and `logTerm` identify the entry before `entries`; `commit` is the leader's
 *   commit index. `context` is 1 plus the sum of the entry hashes in (`hint`, `index`]. `reject`
 *   means that the receiver has previously acknowledged the entry at `index`.
 * - AppendReply: `index` is the last matching index, and `hint` the first index whose sum the
 *   sender knows. With `reject`, `index` is the rejected index, `hint` the highest index that
 *   may match, and `logTerm` the term at `hint`; `context` 1 means that the entry hashes differ.
 * - Heartbeat: `commit` is the leader's commit index, capped at the receiver's match index, and
 *   `logTerm` is the term of that entry, or 0 if unknown. `context` is the newest read sequence
 *   number. `reject` means that no reply is needed. `hint` requests a read lease promise of that
 *   many milliseconds, and `index` is the leader's clock reading (src/node/raft/read-lease.ts).
 * - HeartbeatReply: `context` and `index` echo the heartbeat; `hint` is the promised duration.
 * - ReadIndex: `context` is the sender's read sequence number.
 * - ReadIndexReply: `context` echoes the request; `index` is the read index; `reject` means retry.
 * - TimeoutNow: no other fields.
 * - Snapshot: `index` and `logTerm` identify the snapshot's last entry.
 *
 * A granted PreVoteReply carries the term of the request; every other reply carries the sender's
 * own term. Index, term, commit and hint fit in 48 bits (TERM_MAX), and context in 53. Messages
 * passed to step must have non-negative safe integers, and contiguous entries of valid types.
 * Otherwise, the core tolerates stale, duplicated, reordered and nonsensical messages.
 */
export type Message = {
  readonly type: MessageType;
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term. In a pre-vote, the term in which the sender would campaign. */
  readonly term: Term;
  readonly index: LogIndex;
  readonly logTerm: Term;
  readonly commit: LogIndex;
  readonly context: number;
  readonly reject: boolean;
  readonly hint: LogIndex;
  readonly entries: readonly Entry[];
};

/** The largest term or log index that is ever stored. Incrementing it is still exact. */
export const TERM_MAX = 2 ** 48 - 1;

/** Maximum term increase per election timeout. Real elections cannot cause a larger jump. */
export const TERM_JUMP_MAX: number = 2 ** 20;

/** The largest term in which a member operates. Above it, too few terms remain to continue. */
export const TERM_USABLE_MAX: number = TERM_MAX - TERM_JUMP_MAX;

/**
 * Election timeouts without a leader after which a member accepts messages from unknown members.
 * This is longer than the known members need to elect a leader, even with one split vote.
 */
export const UNKNOWN_PEER_ELECTION_TIMEOUTS = 4;

/** Options for creating a Raft core. Durations are in ticks of the member loop. */
export type RaftOptions = {
  readonly id: NodeId;
  /**
   * The snapshot that the log starts after. For a new cluster, it has the initial configuration.
   */
  readonly snapshot: SnapshotMeta;
  readonly hardState: HardState;
  /** The contiguous log entries after the snapshot. The array may be long; the core copies it. */
  readonly entries: readonly Entry[];
  /**
   * The store has already applied entries up to this index, so the core never returns them again.
   * It may exceed the last log index: a leader can apply entries that a majority holds before its
   * own write completes, and then crash.
   */
  readonly applied: LogIndex;
  /** Ticks between two heartbeats of a leader. */
  readonly heartbeatTicks: number;
  /** Minimum election timeout n in ticks. The actual timeout is random in [n, 2n). */
  readonly electionTicks: number;
  /** Ticks between the campaigns of successive voters, by rank, after the leader is lost. */
  readonly lostLeaderStaggerTicks: number;
  /** Maximum bytes of entries per Append. A single larger entry is sent on its own. */
  readonly appendBytesMax: number;
  /** Maximum Appends in flight per follower. */
  readonly inflightMessagesMax: number;
  /** Maximum bytes of entries in flight per follower. */
  readonly inflightBytesMax: number;
  /** Maximum bytes of proposed but uncommitted entries; beyond it, propose returns Full. */
  readonly uncommittedBytesMax: number;
  /**
   * Computes a zlib-compatible CRC-32, starting from `seed`. Members use it to compare their logs.
   * If omitted, this member does not compare logs.
   */
  readonly checksum?: (data: Buffer, seed: number) => number;
  /** The data directory that this member runs on. Without it, incarnations are not used. */
  readonly claim?: DirectoryClaim;
  /** Read lease settings. If omitted, a majority confirms every read. */
  readonly readLease?: ReadLeaseOptions;
  /** A seeded random number generator. Returns an integer in [0, bound). */
  readonly randomBelow: (bound: number) => number;
};

/** A read that may be served once the applied index has reached `index`. */
export type ReadGrant = {
  /** The id that was passed to readIndex. */
  readonly id: number;
  readonly index: LogIndex;
};

/** A follower needs entries that the log no longer holds. The caller must send it a snapshot. */
export type SnapshotWanted = { readonly to: NodeId };

/**
 * A follower needs compacted entries that the caller's disk still holds, according to setDiskStart.
 * The caller must read them and call entriesRead.
 */
export type EntriesWanted = {
  readonly to: NodeId;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
};

/**
 * The work that the caller must do next. Order matters only where stated:
 * 1. Send `messages`. This may happen immediately, in parallel with the disk write.
 * 2. Write `hardState` and `entries` to the log. If the first entry's index is not above the log's
 *    last index, the entries overwrite a suffix. Order within one write does not matter: a crash
 *    may keep any part of a write, but must not keep a later write without all of this one.
 * 3. Send `messagesAfterSync` once the writes of this and all earlier Readys are synced, or
 *    immediately if no sync is pending.
 * 4. Apply `committed` in order. This may happen before the local sync, because a majority has the
 *    entries.
 * 5. Once the write of step 2 is synced, call persisted(raft, writeNumber), before or after step 3.
 *    A call with the newest number covers all earlier ones, as one sync does.
 *
 * The caller owns the arrays; the core never reads or modifies them again.
 */
export type Ready<M = Message> = {
  readonly messages: readonly M[];
  readonly hardState: HardState | undefined;
  /** False when only `commit` changed, which needs no sync of its own. */
  readonly mustSync: boolean;
  /**
   * Identifies this Ready's write in the call to persisted. It increases from 1, and is 0 if
   * mustSync is false. An (index, term) pair would not do: an entry can be overwritten and reappear
   * while writes are in flight, and a vote is not an entry. The core tracks what each number covers
   * and discards the parts that were overwritten.
   */
  readonly writeNumber: number;
  /**
   * A snapshot that step accepted. Before writing `entries`, the caller restarts the log after the
   * snapshot and swaps in the new store.
   */
  readonly snapshot: SnapshotMeta | undefined;
  readonly entries: readonly Entry[];
  readonly messagesAfterSync: readonly M[];
  readonly committed: readonly Entry[];
  readonly reads: readonly ReadGrant[];
  /** Ids passed to readIndex that failed (leadership lost, or no leader). Retry these reads. */
  readonly readsRefused: readonly number[];
  readonly snapshotsWanted: readonly SnapshotWanted[];
  /** Always set by the core. It is optional for programs that build a Ready themselves. */
  readonly entriesWanted?: readonly EntriesWanted[];
  /** Transitions since the last Ready, for logs and waiting clients; usually empty. */
  readonly events: readonly RaftEvent[];
};

/**
 * A member's log differs from the leader's at the same index and term. `hash` is the member's and
 * `otherHash` is that of the leader `from`. Each is either the hash of the entry at `index` or the
 * sum of the hashes up to it.
 */
export type LogDifference = Record<'from' | 'index' | 'term' | 'hash' | 'otherHash', number>;

/** A state change that is worth logging for an operator. */
export type RaftEvent =
  | { readonly kind: 'role'; readonly role: Role; readonly term: Term; readonly reason: string }
  | { readonly kind: 'leader'; readonly leader: NodeId; readonly term: Term }
  | {
      readonly kind: 'vote';
      readonly candidate: NodeId;
      readonly term: Term;
      readonly granted: boolean;
      readonly pre: boolean;
    }
  | ({ readonly kind: 'log-differs' } & LogDifference)
  /** A term was rejected as implausibly high. Reported at most once per election timeout. */
  | { readonly kind: 'term-refused'; readonly from: NodeId; readonly term: Term }
  | { readonly kind: 'transfer-aborted'; readonly target: NodeId; readonly reason: string }
  /**
   * The active configuration changed: a new one was appended, an earlier one was restored because
   * its successor's entry was overwritten, or a snapshot supplied one.
   */
  | { readonly kind: 'configuration'; readonly index: LogIndex; readonly of: Configuration }
  /**
   * The log lacks the entry at `index`, which this member acknowledged to the leader `from`. The
   * directory must get a new incarnation.
   */
  | {
      readonly kind: 'rolled-back';
      readonly from: NodeId;
      readonly index: LogIndex;
      readonly incarnation: Incarnation;
    }
  /**
   * The leader's log contradicts entries that are committed here: some member's disk lost
   * acknowledged data. Reported once. The core sends nothing more, and its data must be replaced.
   */
  | { readonly kind: 'committed-conflict'; readonly from: NodeId; readonly index: LogIndex };

/**
 * The outcome of a proposal. Rejections are returned, not thrown, because they can occur thousands
 * of times per second.
 */
export const ProposeResult = {
  Accepted: 0,
  /** This member is not the leader; send the request to the leader. */
  NotLeader: 1,
  /** A leadership transfer is in progress; wait for the next leader. */
  Transferring: 2,
  /** uncommittedBytesMax is reached: try again later. */
  Full: 3,
} as const;
/** One of the values of ProposeResult. */
export type ProposeResult = (typeof ProposeResult)[keyof typeof ProposeResult];

/** The outcome of proposing a configuration change. */
export const ChangeResult = {
  /** In effect, but not yet committed. The core leaves a joint configuration once it commits. */
  Accepted: 0,
  /** This member is not the leader; send the request to the leader. */
  NotLeader: 1,
  /** A leadership transfer is in progress; wait for the next leader. */
  Transferring: 2,
  /** Another change is in progress, or the leader has not committed an entry yet. Retry later. */
  Pending: 3,
} as const;
/** One of the values of ChangeResult. */
export type ChangeResult = (typeof ChangeResult)[keyof typeof ChangeResult];

/** The outcome of requesting a leadership transfer. */
export const TransferResult = {
  /** The transfer has started. It ends with a new leader or a transfer-aborted event. */
  Accepted: 0,
  /** This member is not the leader; send the request to the leader. */
  NotLeader: 1,
  /** The target is not a member. */
  UnknownTarget: 2,
  /** The target is a learner: it cannot lead. */
  LearnerTarget: 3,
  /** The target is already the leader. */
  AlreadyLeader: 4,
} as const;
/** One of the values of TransferResult. */
export type TransferResult = (typeof TransferResult)[keyof typeof TransferResult];

/** The leader's replication mode for one peer. */
export const ProgressState = {
  /** The peer's match index is unknown, so the leader sends one Append at a time. */
  Probe: 0,
  /** The match index is known, so the leader pipelines Appends. */
  Replicate: 1,
  /** The peer needs entries that the log no longer holds, and waits for a snapshot. */
  Snapshot: 2,
} as const;
/** One of the values of ProgressState. */
export type ProgressState = (typeof ProgressState)[keyof typeof ProgressState];

/** A peer as its leader sees it. */
export type PeerProgress = {
  readonly id: NodeId;
  readonly isLearner: boolean;
  readonly state: ProgressState;
  /** The highest index known to be on the peer's disk. */
  readonly match: LogIndex;
  /** The next index to be sent. */
  readonly next: LogIndex;
  /** True if the peer has responded since the last check-quorum. */
  readonly isActive: boolean;
  /** Appends in flight. */
  readonly inflightCount: number;
};

/** A copy of a core's state. */
export type RaftStatus = {
  readonly id: NodeId;
  readonly role: Role;
  readonly isLearner: boolean;
  readonly term: Term;
  readonly vote: NodeId;
  readonly leader: NodeId;
  /** The index before the first in-memory entry. */
  readonly startIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly commitIndex: LogIndex;
  /** The last committed entry handed out to be applied. */
  readonly handedOutIndex: LogIndex;
  /** The last entry known to be on this member's disk. */
  readonly persistedIndex: LogIndex;
  /** The number and size of in-memory entries. The size includes ENTRY_OVERHEAD_BYTES per entry. */
  readonly logEntries: number;
  readonly logBytes: number;
  readonly uncommittedBytes: number;
  /** NO_NODE outside a transfer. */
  readonly transferTarget: NodeId;
  readonly configuration: Configuration;
  /** The log index of the active configuration. */
  readonly configurationIndex: LogIndex;
  /** Ascending by id; empty unless leader. */
  readonly progress: readonly PeerProgress[];
};
