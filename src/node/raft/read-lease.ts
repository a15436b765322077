/**
 * Read leases (thesis 6.4.1): the leader serves reads without a round trip, relying on its clock,
 * while a majority has promised not to elect another leader.
 * docs/internals/raft.md#read-leases explains why that is safe.
 *
 *   leader --- Heartbeat: leader's clock, requested duration ---> member: bound for that long
 *          <-- HeartbeatReply: same clock value, promised duration ---
 *
 * A member that is bound by a promise neither votes nor campaigns. A broken connection, a higher
 * term and a restart (ReadLeaseOptions.boundMs) do not release it. Only a leadership transfer does,
 * so a leader that has sent TimeoutNow has no lease for the rest of its term.
 *
 * The promise runs from when it is given. The lease runs from when it was requested and is shorter
 * by the factor CLOCK_RATIO_MAX, so it expires first if clock rates differ by no more than that.
 * Each member chooses how long it promises. One that runs without leases promises nothing and does
 * not count towards the lease.
 */

import type { CoreMessage, MutableMessage } from '../../../include/node.ts';
import { CLOCK_RATIO_MAX, LEASE_KEPT_MS, TICK_MS } from '../../../include/node.ts';
import type { Progress } from './progress.ts';
import { quorumValue } from './quorum.ts';
import type { Raft } from './state.ts';

/** Sets the core's clock. Call it before passing any other input to the core. */
export function setTime(raft: Raft, nowMs: number): void {
  raft.lease.nowMs = nowMs;
}

/** Returns whether this member is still bound by a promise not to elect another leader. */
export function isBoundByPromise({ lease }: Raft): boolean {
  return lease.nowMs < lease.boundUntilMs;
}

/** Returns the ticks until this member's promise expires, or 0 if it is not bound. */
export function promiseTicksLeft({ lease }: Raft): number {
  return Math.max(0, Math.ceil((lease.boundUntilMs - lease.nowMs) / TICK_MS));
}

/**
 * On a leader: adds a request for a promise to a heartbeat. Returns false if none is needed. After
 * LEASE_KEPT_MS without a read it asks for none, because promises cost replies and delay elections.
 */
export function requestPromise(
  { lease }: Raft,
  { isLearner }: Progress,
  heartbeat: MutableMessage,
): boolean {
  if (lease.promiseMs === 0 || isLearner || lease.nowMs - lease.readMs > LEASE_KEPT_MS) {
    return false;
  }
  heartbeat.leaderClockMs = Math.floor(lease.nowMs);
  heartbeat.promiseMs = lease.promiseMs;
  return true;
}

/** On a follower: promises the requested duration, up to its own limit, in a heartbeat reply. */
export function givePromise({ lease }: Raft, heartbeat: CoreMessage, reply: MutableMessage): void {
  // After a restart, this member waits only for its own limit, and would break a longer promise.
  const promisedMs = Math.min(heartbeat.promiseMs, lease.promiseMs);
  if (promisedMs === 0) return;
  lease.boundUntilMs = Math.max(lease.boundUntilMs, lease.nowMs + promisedMs);
  reply.leaderClockMs = heartbeat.leaderClockMs;
  reply.promiseMs = promisedMs;
}

/** On a leader: records the promise in a heartbeat reply, if there is one. */
export function recordPromise({ lease }: Raft, progress: Progress, reply: CoreMessage): void {
  const promisedMs = Math.min(reply.promiseMs, lease.promiseMs);
  // An echoed time in the future would make the lease outlast the promise.
  if (promisedMs === 0 || reply.leaderClockMs > lease.nowMs) return;
  // Counted from the request and shortened, so that it ends first even if the member's clock is
  // fast.
  const untilMs = reply.leaderClockMs + promisedMs / CLOCK_RATIO_MAX;
  progress.promisedUntilMs = Math.max(progress.promisedUntilMs, untilMs);
}

/** On a leader: returns whether it holds a read lease, so that no other leader can exist now. */
export function hasReadLease({ lease, voters, outgoing }: Raft): boolean {
  if (lease.promiseMs === 0 || lease.isGivenUp) return false;
  // The leader counts too: becomeLeader (role.ts) sets its own promise to Infinity.
  return quorumValue(voters, outgoing, promiseOf) > lease.nowMs;
}

function promiseOf(progress: Progress): number {
  return progress.promisedUntilMs;
}
