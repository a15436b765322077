/**
 * How a leader confirms its leadership before it serves a linearizable read.
 * See docs/internals/raft.md#read-leases for why the clock-based mode is safe.
 */

/** The ways to confirm a read. */
export const READ_MODES = [
  /** ReadIndex: the leader contacts a majority each time (Raft thesis 6.4). */
  'quorum',
  /** Leader lease: a majority has promised not to elect another leader for a time (6.4.1). */
  'lease',
] as const;
/** One of READ_MODES. */
export type ReadMode = (typeof READ_MODES)[number];

/**
 * Maximum ratio between the clock rates of two members. Healthy clocks differ by less than 0.1 %;
 * the margin only delays an election by a few milliseconds.
 */
export const CLOCK_RATIO_MAX = 1.25;

/** Read lease duration in heartbeat intervals. A heartbeat one interval late still renews it. */
export const LEASE_HEARTBEATS = 2;

/**
 * The longest possible promise not to vote, in milliseconds. It follows from the longest heartbeat
 * interval, which is a fifth of the election timeout.
 */
export const PROMISE_MS_MAX = 25_000;

/**
 * Milliseconds after the last read for which the leader keeps renewing its lease. After that,
 * followers are not bound: they need not reply to heartbeats, and can hold an election as soon as
 * the leader dies.
 */
export const LEASE_KEPT_MS = 2_000;

/** Read lease settings for the Raft core. */
export type ReadLeaseOptions = {
  /**
   * Milliseconds for which this member promises, on its leader's request, not to elect another
   * leader. As leader, it requests the same duration. 0 disables both.
   */
  readonly promiseMs: number;
  /** The current clock reading, in milliseconds. */
  readonly nowMs: number;
  /** Milliseconds from `nowMs` for which a promise made before a restart may still be in force. */
  readonly boundMs: number;
};
