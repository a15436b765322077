/**
 * A single timer for all of a client's requests. It is set to the earliest due time and is only
 * rescheduled for an earlier one. While set, it keeps the process alive, because a caller is
 * waiting for a response.
 */

import type { Clock, Timer } from '../../base/clock.ts';

/** Minimum timer delay, so that calls due close together are handled together. */
const GRAIN_MS = 2;

/** The longest delay that a Node.js timer supports. */
const FOREVER_MS = 2 ** 31 - 1;

/** A timer that fires at the earliest requested time. */
export class DeadlineTimer {
  readonly #clock: Clock;
  readonly #onDue: (nowMs: number) => void;
  #timer: Timer | undefined = undefined;
  /** Only keeps the process alive, which the timers of a Clock do not. */
  #keepAlive: NodeJS.Timeout | undefined = undefined;
  #atMs = Number.POSITIVE_INFINITY;

  /** @param onDue called when the timer fires; it must schedule the next time */
  constructor(clock: Clock, onDue: (nowMs: number) => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** Schedules the timer for clock time `atMs`, unless it is already set to fire by then. */
  scheduleAt(atMs: number): void {
    if (atMs >= this.#atMs) return;
    this.#atMs = atMs;
    this.#timer?.cancel();
    const delayMs = Math.max(GRAIN_MS, Math.ceil(atMs - this.#clock.nowMs()));
    this.#timer = this.#clock.after(delayMs, this.#onTimer);
    this.#keepAlive ??= setInterval(() => {}, FOREVER_MS);
  }

  /** Cancels the timer until the next `scheduleAt`. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    clearInterval(this.#keepAlive);
    this.#keepAlive = undefined;
    this.#atMs = Number.POSITIVE_INFINITY;
  }

  readonly #onTimer = (): void => {
    this.stop();
    this.#onDue(this.#clock.nowMs());
  };
}
