/**
 * The clock that leases and sessions expire by. It follows the monotonic clock, but stands still
 * while the leader is stalled, because clients may be unable to renew then.
 *
 * The leader is stalled while:
 *
 * - its log has unapplied entries and it applies none (slow WAL, slow flush, large deletion),
 * - a ReadIndex round waits for a majority, or
 * - its event loop does not run (paused process, swapping).
 *
 * Invariant: this clock never runs faster than the monotonic one, so it only delays an expiry. A
 * leader that is busy but makes progress is not stalled, so load cannot keep a lease alive.
 */

import { LEASE_STALL_GRACE_MS } from '../../../include/kvstore.ts';
import { type LogIndex, TICK_MS, TICKS_SLEPT_MAX } from '../../../include/node.ts';
import type { Clock } from '../../base/clock.ts';

/** The longest time that a healthy member sleeps between two calls of `observe`. */
const SLEEP_MS_MAX = TICKS_SLEPT_MAX * TICK_MS;

/** Monotonic time without the stalls of one member. */
export class LeaseClock {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #stalledMs = 0;
  #observedMs: number;
  #appliedIndex: LogIndex = 0;
  /** Since when entries have waited without one being applied; infinite when none waits. */
  #applyWaitsSinceMs = Number.POSITIVE_INFINITY;
  /** Since when the leader has waited for anything, as of the last observation. */
  #waitsSinceMs = Number.POSITIVE_INFINITY;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
    this.#observedMs = clock.nowMs();
  }

  /** Returns milliseconds since an arbitrary start. */
  nowMs(): number {
    return this.#clock.nowMs() - this.#stalledMs;
  }

  /**
   * Subtracts the stalled time since the last call. Call it before deadlines are checked.
   *
   * @param roundSinceMs when the unconfirmed ReadIndex round began; infinite when there is none
   */
  observe(appliedIndex: LogIndex, lastIndex: LogIndex, roundSinceMs: number): void {
    const nowMs = this.#clock.nowMs();
    const waitsSinceMs = Math.min(this.#waitsSinceMs, this.#observedMs + SLEEP_MS_MAX);
    const stalledSinceMs = Math.max(this.#observedMs, waitsSinceMs + LEASE_STALL_GRACE_MS);
    if (nowMs > stalledSinceMs) this.#stalledMs += nowMs - stalledSinceMs;

    if (appliedIndex >= lastIndex) this.#applyWaitsSinceMs = Number.POSITIVE_INFINITY;
    else if (appliedIndex !== this.#appliedIndex) this.#applyWaitsSinceMs = nowMs;
    else this.#applyWaitsSinceMs = Math.min(this.#applyWaitsSinceMs, nowMs);
    this.#waitsSinceMs = Math.min(this.#applyWaitsSinceMs, roundSinceMs);
    this.#appliedIndex = appliedIndex;
    this.#observedMs = nowMs;
  }
}
