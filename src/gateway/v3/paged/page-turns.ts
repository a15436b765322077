/**
 * Shares a fixed number of page buffers among the responses that are read in pages. While others
 * wait, a response has its buffer for a short turn, so slow clients cannot keep them all.
 */

import type { Clock } from '../../../base/clock.ts';

/** A turn is over after a whole tick of waiting for the client. */
const TICK_MS = 50;

/** The length of other turns. A page that is given up must be read again, so it is not short. */
const TURN_TICKS = 10;

/** The right to keep one page in memory. */
export type Turn = {
  /** Whether its time is up and another response is waiting. */
  readonly isOver: () => boolean;
  /** Ticks that the response has waited for its client; undefined while it does not. */
  blockedTicks: number | undefined;
  /** Called when `isOver` may have become true. */
  onOver: () => void;
  /** Passes the turn on. Call it once. */
  readonly end: () => void;
};

/** The turns of one gateway thread. */
export class PageTurns {
  readonly #clock: Pick<Clock, 'every'>;
  readonly #countMax: number;
  readonly #running = new Set<Turn>();
  readonly #waiting: ((turn: Turn) => void)[] = [];

  constructor(clock: Pick<Clock, 'every'>, countMax: number) {
    this.#clock = clock;
    this.#countMax = countMax;
  }

  /** Waits for a turn, first come, first served. */
  take(): Promise<Turn> {
    return new Promise((resolve) => {
      if (this.#running.size < this.#countMax) return resolve(this.#begin());
      this.#waiting.push(resolve);
      for (const turn of this.#running) turn.onOver();
    });
  }

  #begin(): Turn {
    let ticks = 0;
    const timer = this.#clock.every(TICK_MS, () => {
      ticks += 1;
      if (turn.blockedTicks !== undefined) turn.blockedTicks += 1;
      if (ticks === TURN_TICKS) timer.cancel();
      turn.onOver();
    });
    const turn: Turn = {
      blockedTicks: undefined,
      isOver: () =>
        (ticks === TURN_TICKS || (turn.blockedTicks ?? 0) > 1) && this.#waiting.length > 0,
      onOver: () => {},
      end: () => {
        timer.cancel();
        this.#running.delete(turn);
        this.#waiting.shift()?.(this.#begin());
      },
    };
    this.#running.add(turn);
    return turn;
  }
}
