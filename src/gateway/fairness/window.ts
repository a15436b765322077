/**
 * Sizes the work that may be in flight, so that the node is busy but requests do not queue in it.
 * Distant members and slow disks need more, so the size follows the measured duration of requests.
 */

import { WINDOW_DELAY_MS, WINDOW_WORK_MAX, WINDOW_WORK_MIN } from '../../../include/fairness.ts';

/** Milliseconds after which the shortest duration is measured again, with the smallest window. */
const PERIOD_MS = 10_000;

/** The most by which one measurement multiplies or divides the size. */
const STEP = 1.5;

/** The window of one kind of request. */
export class Window {
  /** The work that may be in flight. */
  size: number = WINDOW_WORK_MIN;
  #shortestMs = Number.POSITIVE_INFINITY;
  #previousShortestMs = Number.POSITIVE_INFINITY;
  #periodEndMs = 0;

  /** Adapts to one request's duration. @param isLimiting whether requests wait for the window */
  measured(tookMs: number, nowMs: number, isLimiting: boolean): void {
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + PERIOD_MS;
      this.#previousShortestMs = this.#shortestMs;
      this.#shortestMs = Number.POSITIVE_INFINITY;
      this.size = WINDOW_WORK_MIN;
    }
    this.#shortestMs = Math.min(this.#shortestMs, tookMs);
    const targetMs = 2 * Math.min(this.#shortestMs, this.#previousShortestMs) + WINDOW_DELAY_MS;
    const factor = Math.max(1 / STEP, Math.min(targetMs / tookMs, isLimiting ? STEP : 1));
    this.size = Math.max(WINDOW_WORK_MIN, Math.min(this.size * factor, WINDOW_WORK_MAX));
  }
}
