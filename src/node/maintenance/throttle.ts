/**
 * Throttles stepwise background work: backups, hash checks, and the removal of old data.
 *
 * While the member serves requests, the work pauses after each step for the time that the caller
 * specifies. While the member is idle, the next step runs in the next event-loop iteration.
 */

import type { Clock } from '../../base/clock.ts';

/** Milliseconds without serving a request after which a member counts as idle. */
const IDLE_MS = 10;

/** Milliseconds without a request that `whileBusy` takes for a gap. */
const GAP_MS = 2;

/** Schedules the steps of background work. */
export class Throttle {
  readonly #clock: Clock;
  readonly #servedCount: () => number;
  /** The last value of `servedCount`, and when it changed. */
  #seenCount = 0;
  #seenMs = Number.NEGATIVE_INFINITY;

  /** @param servedCount returns a number that changes whenever the member serves a request */
  constructor(clock: Clock, servedCount: () => number) {
    this.#clock = clock;
    this.#servedCount = servedCount;
  }

  /**
   * Calls `next` in a later event-loop iteration.
   *
   * @param pauseMs the pause to use if the member is busy
   */
  after(pauseMs: number, next: () => void): void {
    if (this.#quietMs() >= IDLE_MS) this.#clock.soon(next);
    else this.#clock.after(pauseMs, next);
  }

  /** Like `after`, but the pause ends as soon as requests leave a gap. */
  whileBusy(pauseMs: number, next: () => void): void {
    const sliceMs = Math.min(pauseMs, GAP_MS);
    if (this.#quietMs() >= GAP_MS) this.#clock.soon(next);
    else if (sliceMs === pauseMs) this.#clock.after(pauseMs, next);
    else this.#clock.after(sliceMs, () => this.whileBusy(pauseMs - sliceMs, next));
  }

  /** Returns the time since a served request was last noticed. */
  #quietMs(): number {
    const nowMs = this.#clock.nowMs();
    const count = this.#servedCount();
    if (count !== this.#seenCount) {
      this.#seenCount = count;
      this.#seenMs = nowMs;
    }
    return nowMs - this.#seenMs;
  }
}
