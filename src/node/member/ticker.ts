/**
 * Drives a member's ticks of TICK_MS. The timer fires only for ticks that have work to do, so an
 * idle node sleeps. Skipped ticks are counted before any other event is handled, so sleeping makes
 * nothing happen earlier or later.
 *
 *   now ---- idle tick ---- idle tick ---- tick with work: the timer fires
 *              ^ a message arrives: the elapsed ticks are counted first
 *
 * Invariants: a tick is never shorter than TICK_MS. A process that was paused counts only the ticks
 * that it had planned to sleep, so that it does not mistake its own pause for a peer's failure.
 */

import { DEADLINE_CHECK_MS, TICK_MS, TICKS_SLEPT_MAX } from '../../../include/node.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import * as core from '../raft/raft.ts';

/** The dependencies and callbacks of a Ticker. */
export type TickerOptions = {
  readonly raft: core.Raft;
  readonly clock: Pick<Clock, 'nowMs' | 'after'>;
  /** Returns the ticks up to and including the next one with work outside the Raft core. */
  readonly ticksToDue: () => number;
  /** Called when the timer fires. @param lateMs how late it fired */
  readonly onWoken: (lateMs: number) => void;
  /** Called when time-driven work may be due, after the Raft core has counted the ticks. */
  readonly onDue: () => void;
};

/** Counts the ticks of one member. */
export class Ticker {
  readonly #options: TickerOptions;
  #timer: Timer | undefined;
  /** The time up to which ticks have been counted. */
  #sinceMs = 0;
  /** Ticks from `#sinceMs` until the timer fires. */
  #plannedTicks = 0;
  /** When `onDue` was last called. */
  #checkedMs = 0;
  #isStopped = false;

  constructor(options: TickerOptions) {
    this.#options = options;
  }

  /** The monotonic time up to which ticks have been counted. Later ticks are still to count. */
  get countedMs(): number {
    return this.#sinceMs;
  }

  /** Starts ticking. */
  start(): void {
    this.#sinceMs = this.#options.clock.nowMs();
    this.plan();
  }

  /** Stops ticking. May be called from `onDue`, whose work can stop the member. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Counts the elapsed ticks and gives the Raft core the time. Call it before each event. */
  catchUp(): void {
    const nowMs = this.#options.clock.nowMs();
    core.setTime(this.#options.raft, nowMs);
    if (this.#timer === undefined) return;
    const elapsedTicks = Math.floor((nowMs - this.#sinceMs) / TICK_MS);
    // The timer counts the last planned tick.
    const count = Math.min(elapsedTicks, this.#plannedTicks - 1);
    if (count <= 0) return;
    this.#sinceMs += count * TICK_MS;
    this.#plannedTicks -= count;
    this.#count(count);
  }

  /**
   * Counts the elapsed ticks while the loop is awake anyway, and calls `onDue` if DEADLINE_CHECK_MS
   * have passed since the last call. A member that other events wake often enough then needs no
   * wake-ups of its own.
   */
  poll(): void {
    this.catchUp();
    const nowMs = this.#options.clock.nowMs();
    if (this.#timer === undefined || nowMs - this.#checkedMs < DEADLINE_CHECK_MS) return;
    this.#timer.cancel();
    this.#timer = undefined;
    this.#checkedMs = nowMs;
    // The timer is cancelled, so discard here any time that the process slept beyond its plan.
    this.#sinceMs = Math.max(this.#sinceMs, nowMs - TICK_MS);
    this.#options.onDue();
    this.plan();
  }

  /** Sets the timer for the next tick that has work. Call it whenever that tick may change. */
  plan(): void {
    if (this.#isStopped) return;
    const { raft, clock, ticksToDue } = this.#options;
    const ticks = Math.min(core.ticksToDue(raft), ticksToDue(), TICKS_SLEPT_MAX);
    if (this.#timer !== undefined) {
      if (this.#plannedTicks <= ticks) return;
      this.#timer.cancel();
    }
    this.#plannedTicks = ticks;
    const delayMs = this.#sinceMs + ticks * TICK_MS - clock.nowMs();
    // Timers have millisecond resolution and may fire one millisecond early.
    this.#timer = clock.after(Math.max(0, Math.floor(delayMs) + 1), this.#onTimer);
  }

  readonly #onTimer = (): void => {
    const { clock, onWoken, onDue } = this.#options;
    const nowMs = clock.nowMs();
    core.setTime(this.#options.raft, nowMs);
    const count = this.#plannedTicks;
    const lateMs = nowMs - this.#sinceMs - count * TICK_MS;
    this.#timer = undefined;
    this.#sinceMs = nowMs;
    this.#plannedTicks = 0;
    this.#checkedMs = nowMs;
    this.#count(count);
    onWoken(Math.max(0, lateMs));
    onDue();
    this.plan();
  };

  #count(ticks: number): void {
    for (let counted = 0; counted < ticks; counted += 1) core.tick(this.#options.raft);
  }
}
