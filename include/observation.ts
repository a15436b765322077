/**
 * A member's live Raft state for monitoring: the reply to OBSERVE. Re-exported by include/rpc.ts.
 */

import type { LogIndex, MessageType, NodeId, Role, Term } from './raft.ts';

/** A member's Raft state at one moment. */
export type Observation = {
  readonly role: Role;
  readonly leader: NodeId;
  /** The candidate that the member voted for in its current term, or NO_NODE. */
  readonly vote: NodeId;
  /** Milliseconds until the member campaigns, and the full timeout. Both are 0 if it never will. */
  readonly electionLeftMs: number;
  readonly electionTimeoutMs: number;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  /** A counter of read confirmation rounds. Only differences are meaningful. */
  readonly readRounds: number;
  /** The last OBSERVED_ENTRIES_MAX log entries at most, ascending and contiguous. */
  readonly entries: readonly ObservedEntry[];
  /** The configuration in the member's log, including the outgoing voters if it is joint. */
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Members that it cannot reach. */
  readonly unreached: readonly NodeId[];
  readonly snapshots: readonly ObservedSnapshot[];
  /** Message counts since observation began. */
  readonly traffic: readonly ObservedTraffic[];
};

/** A summary of a log entry, without its values. */
export type ObservedEntry = {
  readonly index: LogIndex;
  readonly term: Term;
  /** The first key that the entry writes, truncated, or a description in brackets. */
  readonly text: string;
};

/** A snapshot that the member is sending. */
export type ObservedSnapshot = {
  readonly to: NodeId;
  readonly sentBytes: number;
  /** The estimated size, never less than `sentBytes`. */
  readonly sizeBytes: number;
};

/** Counts of one message type between the member and a peer. */
export type ObservedTraffic = {
  readonly peer: NodeId;
  readonly type: MessageType;
  /** True if these messages have the wire's `reject` flag, which makes a reply a rejection. */
  readonly isRefusal: boolean;
  readonly sentCount: number;
  readonly receivedCount: number;
};

/** Maximum log entries in an Observation. */
export const OBSERVED_ENTRIES_MAX = 16;

/** Maximum characters of a key in an ObservedEntry. */
export const OBSERVED_TEXT_MAX = 40;

/** Milliseconds without an OBSERVE request after which the member stops counting messages. */
export const OBSERVED_MS = 3_000;
