/**
 * Limits expiries to 40% of the leader's time while it serves clients.
 *
 * The followers and every member's writer thread repeat that work, so an unpaced mass expiry leaves
 * little for other writes. A few expiries take too little time to cause a pause.
 */

import type { Clock } from '../../base/clock.ts';

/** Milliseconds of pause per millisecond of work. */
const PAUSE_FACTOR = 1.5;

/** The longest pause in milliseconds, so that one slow step does not delay later expiries much. */
export const PAUSE_MS_MAX = 200;

/** Milliseconds without serving a request after which the leader counts as idle. */
export const IDLE_MS = 100;

/** Decides when the leader may propose more expiries. */
export class ExpiryPacer {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #servedCount: () => number;
  #resumeMs = Number.NEGATIVE_INFINITY;
  /** The value of `servedCount` if nothing but expiries has been applied since `servedMs`. */
  #expectedCount = 0;
  #servedMs = Number.NEGATIVE_INFINITY;

  /** @param servedCount returns a number that grows by one per applied entry and per read */
  constructor(clock: Pick<Clock, 'nowMs'>, servedCount: () => number) {
    this.#clock = clock;
    this.#servedCount = servedCount;
  }

  /** Calls `propose` unless expiries are paused, and counts its time. */
  run(propose: () => void): void {
    const beganMs = this.#clock.nowMs();
    const count = this.#servedCount();
    if (count !== this.#expectedCount) this.#servedMs = beganMs;
    this.#expectedCount = count;
    if (beganMs < this.#resumeMs && beganMs - this.#servedMs < IDLE_MS) return;
    propose();
    this.#charge(this.#clock.nowMs() - beganMs);
  }

  /** Counts the time that an Expire entry took to apply. */
  applied(tookMs: number): void {
    this.#expectedCount += 1;
    this.#charge(tookMs);
  }

  /** Adds the pause for some work. Work during a pause does not count as part of it. */
  #charge(tookMs: number): void {
    const nowMs = this.#clock.nowMs();
    const pauseMs = Math.max(0, this.#resumeMs - nowMs + tookMs) + PAUSE_FACTOR * tookMs;
    this.#resumeMs = nowMs + Math.min(pauseMs, PAUSE_MS_MAX);
  }
}
