/**
 * The deadline of one lease or session, as the leader tracks it, in monotonic milliseconds.
 *
 * Invariant: the timer is never set later than the deadline or the next checkpoint.
 */

import { LEASE_CHECKPOINT_SECONDS, type Lease, type Session } from '../../../include/kvstore.ts';
import type { LogIndex } from '../../../include/node.ts';
import { type HeapTimer, NO_SLOT } from '../../base/timer-heap.ts';

/** The timer state of a lease. */
export type LeaseTimer = HeapTimer & {
  readonly kind: 'lease';
  readonly id: bigint;
  readonly grantIndex: LogIndex;
  readonly ttlSeconds: number;
  deadlineMs: number;
  /** When the remaining TTL is next checkpointed. Infinite if too little remains for that. */
  checkpointMs: number;
  /** The log has, or may come to have, a checkpoint with less than the full TTL. */
  isCheckpointed: boolean;
  /** The lease's expiry has been proposed. */
  isExpiring: boolean;
};

/** The timer state of a session. */
export type SessionTimer = HeapTimer & {
  readonly kind: 'session';
  readonly id: number;
  readonly ttlSeconds: number;
  deadlineMs: number;
  /** The index of the session's last use, as of when the deadline was set. */
  lastIndex: LogIndex;
  /** The session's expiry has been proposed. */
  isExpiring: boolean;
};

/** The timer state of a lease or a session. */
export type ExpiryTimer = LeaseTimer | SessionTimer;

/** Returns a lease's initial timer state: its full TTL, or what its last checkpoint left. */
export function startLease(lease: Lease, nowMs: number): LeaseTimer {
  const { id, grantIndex, ttlSeconds, remainingSeconds } = lease;
  const isCheckpointed = remainingSeconds > 0;
  const leftSeconds = isCheckpointed ? remainingSeconds : ttlSeconds;
  const deadlineMs = nowMs + leftSeconds * 1_000;
  const checkpointMs = checkpointAfter(nowMs, leftSeconds);
  return {
    kind: 'lease',
    id,
    grantIndex,
    ttlSeconds,
    deadlineMs,
    checkpointMs,
    isCheckpointed,
    isExpiring: false,
    firesAt: Math.min(deadlineMs, checkpointMs),
    slot: NO_SLOT,
  };
}

/** Returns a session's initial timer state. */
export function startSession(
  { session: id, ttlSeconds, lastIndex }: Session,
  nowMs: number,
): SessionTimer {
  const deadlineMs = nowMs + ttlSeconds * 1_000;
  return {
    kind: 'session',
    id,
    ttlSeconds,
    deadlineMs,
    lastIndex,
    isExpiring: false,
    firesAt: deadlineMs,
    slot: NO_SLOT,
  };
}

/**
 * Returns the time of a lease's next checkpoint. Short leases are not worth checkpointing, so a new
 * leader gives them their full TTL.
 */
export function checkpointAfter(nowMs: number, leftSeconds: number): number {
  if (leftSeconds <= LEASE_CHECKPOINT_SECONDS) return Number.POSITIVE_INFINITY;
  return nowMs + LEASE_CHECKPOINT_SECONDS * 1_000;
}

/** Returns the latest time at which the timer may fire. */
export function nextFireMs(timer: ExpiryTimer): number {
  return timer.kind === 'lease' ? Math.min(timer.deadlineMs, timer.checkpointMs) : timer.deadlineMs;
}
