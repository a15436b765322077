/**
 * Client sessions, which make a write take effect only once however often it is retried (Raft
 * thesis 6.3). Re-exported by include/kvstore.ts.
 *
 * A client opens a session through a log entry and numbers its writes. The state machine caches
 * each write's response until the client acknowledges it, and returns that response for a
 * duplicate. A session's writes may be in flight concurrently.
 *
 * To keep them in order, a client names each write's predecessor in `after`. The store applies the
 * write only if `after <= last < sequence`, where `last` is the highest number that the session has
 * applied or acknowledged. So a write never passes one that its client still wants, and an
 * abandoned one never follows a later one. A rule of "the previous number plus one" would get stuck
 * at an abandoned write.
 *
 * A session expires if it is unused for its TTL (ExpireRequest in include/lease.ts), or sooner if
 * the leader needs its memory. Its writes then fail with SessionExpired, because duplicates can no
 * longer be detected.
 */

import type { LogIndex } from './raft.ts';

/** Default session TTL: seconds without a write after which a session expires. */
export const SESSION_TTL_SECONDS = 60;

/**
 * Maximum session TTL in seconds: ten times the default. A client that was away for longer must
 * read to find out whether a write took effect.
 */
export const SESSION_TTL_SECONDS_MAX = 600;

/**
 * Maximum sessions per store; further ones fail with TooManySessions. A leader with little memory
 * has a lower limit (SESSIONS_BYTES_MAX).
 */
export const SESSIONS_MAX = 1_000_000;

/**
 * Maximum cached responses per session. A write that is further ahead of the acknowledged sequence
 * number fails with SessionFull. Equals a client's limit of requests in flight.
 */
export const SESSION_RESPONSES_MAX = 65_536;

/**
 * Maximum bytes of a cached response. For a larger one, the session records only that the write
 * took effect, and a retry returns AnswerForgotten.
 */
export const SESSION_RESPONSE_BYTES_MAX = 64 * 1024;

/**
 * Maximum bytes of cached responses per session. Beyond it, the session records only that a write
 * took effect, as it does for an oversized response.
 */
export const SESSION_CACHE_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Maximum bytes of cached responses across all sessions. Beyond it, the oldest responses are
 * evicted in log order, leaving only the record that their writes took effect. A flush may copy
 * them all twice.
 */
export const ALL_RESPONSES_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Maximum cached responses across all sessions, counting evicted ones. This is eight full
 * sessions. Beyond it, the session with the oldest response is ended.
 */
export const ALL_RESPONSES_MAX = 524_288;

/** Maximum sessions returned per SessionListRequest, which takes about 1 ms. */
export const SESSION_LIST_MAX = 1_000;

/** Opens a session. */
export type SessionOpenRequest = { readonly ttlSeconds: number };

/** The result of opening a session, which creates no revision. */
export type SessionOpenResult = {
  readonly revision: number;
  /** The session's id: the index of the entry that opened it. */
  readonly session: number;
  readonly ttlSeconds: number;
};

/** Identifies a write within its session. */
export type SessionHeader = {
  readonly session: number;
  /** The write's sequence number, from 1. Never reused within a session. */
  readonly sequence: number;
  /**
   * The client has received or abandoned the responses to all writes up to this sequence number.
   * The store discards them and rejects late duplicates. Must be less than `sequence`.
   */
  readonly acknowledged: number;
  /**
   * The nearest earlier write that the client still wants, computed at each send. The oldest one
   * needs none, because it acknowledges all before it.
   */
  readonly after?: number;
};

/** Ends a session. Its cached responses are discarded, and its writes fail with SessionExpired. */
export type SessionEndRequest = { readonly session: number };

/** The result of ending a session, which creates no revision. */
export type SessionEndResult = {
  readonly revision: number;
  readonly session: number;
  /** True if the session existed. */
  readonly ended: boolean;
};

/** Lists up to SESSION_LIST_MAX sessions, starting at id `from`. */
export type SessionListRequest = { readonly from: number };

/** One page of the sessions in a member's local state. */
export type SessionListResult = {
  /** The total number of sessions, including those not listed. */
  readonly count: number;
  /** The number and size of the cached responses of all sessions. */
  readonly answers: number;
  readonly answerBytes: number;
  /**
   * Ascending by id. `count` does not show whether more follow; request again after the last id.
   */
  readonly sessions: readonly SessionInfo[];
};

/** The state of a session that expiry tracking needs. */
export type Session = {
  readonly session: number;
  readonly ttlSeconds: number;
  /** The index of the last log entry that used the session. */
  readonly lastIndex: LogIndex;
};

/** A session with statistics, as listed for operators. */
export type SessionInfo = Session & {
  /** The number and size of the session's cached responses. */
  readonly answers: number;
  readonly answerBytes: number;
};
