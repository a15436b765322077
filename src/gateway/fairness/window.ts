/**
 * Limits the work in flight, so that the node is busy but requests do not queue in it. Distant
 * members and slow disks need more, so the size follows the measured duration of requests.
 *
 * Invariants: the size is between WINDOW_WORK_MIN and WINDOW_WORK_MAX. The occupied work is that of
 * the requests in flight that entered in this generation or the one before.
 */

import { WINDOW_DELAY_MS, WINDOW_WORK_MAX, WINDOW_WORK_MIN } from '../../../include/fairness.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';

/** Milliseconds after which the shortest duration is measured again, with the smallest window. */
const PERIOD_MS = 10_000;

/** The most by which one measurement multiplies or divides the size. */
const STEP = 1.5;

/** The most that one request occupies. With four in flight, their stages overlap. */
const OCCUPIED_MAX = WINDOW_WORK_MIN / 4;

/** A request, with the fields that its window maintains. `occupied` is 0 unless it is in flight. */
type Request = { occupied: number; generation: number };

/** The window of one kind of request. */
export class Window {
  /** The work that may be in flight. */
  size: number = WINDOW_WORK_MIN;
  #generation = 0;
  #youngWork = 0;
  #oldWork = 0;
  /** The one request whose duration is being measured. */
  #timed: Request | undefined = undefined;
  #timedSinceMs = 0;
  #shortestMs = Number.POSITIVE_INFINITY;
  #previousShortestMs = Number.POSITIVE_INFINITY;
  #periodEndMs = 0;
  readonly #clock: Pick<Clock, 'nowMs'>;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** The occupied part of the window: 1 or more if it is full. */
  get load(): number {
    return (this.#youngWork + this.#oldWork) / this.size;
  }

  /** Counts a request as in flight. */
  enter(request: Request, work: number): void {
    assert(request.occupied === 0 && work > 0, 'a request enters once, with some work', work);
    request.occupied = Math.min(work, OCCUPIED_MAX);
    request.generation = this.#generation;
    this.#youngWork += request.occupied;
    if (this.#timed !== undefined) return;
    this.#timed = request;
    this.#timedSinceMs = this.#clock.nowMs();
  }

  /** Adapts the size to a request that got its reply. @param isLimiting whether others wait */
  replied(request: Request, isLimiting: boolean): void {
    if (request !== this.#timed) return;
    const nowMs = this.#clock.nowMs();
    const tookMs = nowMs - this.#timedSinceMs;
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

  /** Frees a request's part of the window, whatever its outcome. */
  leave(request: Request): void {
    const { occupied, generation } = request;
    assert(occupied > 0, 'only a request in flight leaves the window');
    request.occupied = 0;
    if (generation === this.#generation) this.#youngWork -= occupied;
    else if (generation === this.#generation - 1) this.#oldWork -= occupied;
    assert(this.#youngWork >= 0 && this.#oldWork >= 0, 'no more work leaves than has entered');
    if (request === this.#timed) this.#timed = undefined;
  }

  /**
   * Begins a generation. Requests that took all of the last one no longer count, so that a few long
   * scans, or requests that wait for a leader, cannot block the rest.
   */
  age(): void {
    this.#generation += 1;
    this.#oldWork = this.#youngWork;
    this.#youngWork = 0;
  }
}
