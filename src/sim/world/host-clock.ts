/**
 * A host's clock, which runs slightly fast or slow and may jump forward. Each process reads it
 * through its own Clock, whose timers die with the process.
 */

import type { Clock, Timer } from '../../base/clock.ts';
import { EventKind, type Process } from './host.ts';
import type { World } from './world.ts';

/** Simulated milliseconds per event-loop iteration. */
const ITERATION_MS = 0.02;

/** The base of all simulated wall clocks. It only serves to make timestamps readable. */
const WALL_START_MS = Date.UTC(2024, 0, 1);

/** The clock of one host. */
export class HostClock {
  readonly #world: World;
  /** Host milliseconds per simulated millisecond. */
  #rate: number;
  /** The host's clock reading at simulated time `#sinceMs`. */
  #baseMs: number;
  #sinceMs = 0;
  readonly #isSteady: boolean;

  /** @param isSteady the clock never jumps, and its rate stays within 1.25 times that of others */
  constructor(world: World, startMs: number, rate: number, isSteady = false) {
    this.#world = world;
    this.#baseMs = startMs;
    this.#rate = rate;
    this.#isSteady = isSteady;
  }

  get nowMs(): number {
    return this.#baseMs + (this.#world.nowMs - this.#sinceMs) * this.#rate;
  }

  /** Changes the clock's rate from now on. A steady clock gets a third of the drift. */
  setRate(rate: number): void {
    this.#baseMs = this.nowMs;
    this.#sinceMs = this.#world.nowMs;
    this.#rate = this.#isSteady ? 1 + (rate - 1) / 3 : rate;
  }

  /** Makes the clock jump forward, unless it is steady. */
  jump(byMs: number): void {
    if (!this.#isSteady) this.#baseMs += byMs;
  }

  /** Returns the Clock for a process on this host. */
  clockOf(process: Process): Clock {
    const world = this.#world;
    // As in Node, no timer fires at once. Otherwise, polling with a zero delay would stop time.
    const after = (delayMs: number, run: () => void): Timer =>
      world.after(process, Math.max(ITERATION_MS, delayMs / this.#rate), EventKind.Timer, run);
    return {
      nowMs: () => this.nowMs,
      wallMs: () => WALL_START_MS + this.nowMs,
      soon: (run) => world.after(process, ITERATION_MS, EventKind.Iteration, run),
      after,
      every: (periodMs, run) => {
        let timer = after(periodMs, fire);
        return { cancel: () => timer.cancel() };

        function fire(): void {
          timer = after(periodMs, fire);
          run();
        }
      },
    };
  }
}
