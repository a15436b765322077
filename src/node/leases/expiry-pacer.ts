/**
 * Limits expiries to a third of the leader's time while it serves clients.
 *
 * The followers and every member's writer thread repeat that work, so an unpaced mass expiry leaves
 * little for other writes. A few expiries take too little time to cause a pause.
 *
 * It also sizes the batches, because a member does nothing else while it applies one. An expiry
 * takes about thirty times as long if its key must be read from the disk.
 */

import { EXPIRE_BATCH_MAX } from '../../../include/kvstore.ts';
import type { Clock } from '../../base/clock.ts';

/** Milliseconds of pause per millisecond of work. */
const PAUSE_FACTOR = 2;

/** The longest pause in milliseconds, so that one slow step does not delay later expiries much. */
export const PAUSE_MS_MAX = 200;

/** Milliseconds without serving a request after which the leader counts as idle. */
export const IDLE_MS = 100;

/** Milliseconds that a batch should take to apply at most, judging by the last one. */
export const BATCH_MS = 15;

/** Expiries that a batch may always have. A mass expiry begins with this many. */
export const BATCH_MIN = 100;

/** A batch is at most this many times the last one, whose keys may have been cheaper. */
const GROWTH_MAX = 2;

/** Decides when the leader may propose more expiries, and how many. */
export class ExpiryPacer {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #servedCount: () => number;
  #batchCount = BATCH_MIN;
  #resumeMs = Number.NEGATIVE_INFINITY;
  /** The value of `servedCount` if nothing but expiries has been applied since `servedMs`. */
  #expectedCount = 0;
  #servedMs = Number.NEGATIVE_INFINITY;

  /** @param servedCount returns a number that grows by one per applied entry and per read */
  constructor(clock: Pick<Clock, 'nowMs'>, servedCount: () => number) {
    this.#clock = clock;
    this.#servedCount = servedCount;
  }

  /** Calls `propose` with the batch size unless expiries are paused, and counts its time. */
  run(propose: (countMax: number) => void): void {
    const beganMs = this.#clock.nowMs();
    const count = this.#servedCount();
    if (count !== this.#expectedCount) this.#servedMs = beganMs;
    this.#expectedCount = count;
    if (beganMs < this.#resumeMs && beganMs - this.#servedMs < IDLE_MS) return;
    propose(this.#batchCount);
    this.#charge(this.#clock.nowMs() - beganMs);
  }

  /** Counts the time that an Expire entry with `count` expiries took to apply. */
  applied(tookMs: number, count: number): void {
    const fitting = Math.floor(count * Math.min(GROWTH_MAX, BATCH_MS / tookMs));
    this.#batchCount = Math.max(BATCH_MIN, Math.min(fitting, EXPIRE_BATCH_MAX));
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
