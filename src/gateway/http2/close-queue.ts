/**
 * Spreads the closing of connections over event-loop iterations. When a fleet disconnects, closing
 * all of its sockets at once would delay the requests of the remaining clients.
 */

import type { Clock } from '../../base/clock.ts';

/** Connections closed per iteration. Each takes about 0.15 ms. An iteration accepts only one. */
export const CLOSES_MAX = 16;

/** The connections whose clients have left, the oldest first. */
export class CloseQueue {
  readonly #clock: Pick<Clock, 'soon'>;
  readonly #waiting: (() => void)[] = [];

  constructor(clock: Pick<Clock, 'soon'>) {
    this.#clock = clock;
  }

  /** Calls `close` at the end of this iteration or a later one. */
  add(close: () => void): void {
    if (this.#waiting.push(close) === 1) this.#clock.soon(this.#closeSome);
  }

  readonly #closeSome = (): void => {
    const due = this.#waiting.splice(0, CLOSES_MAX);
    if (this.#waiting.length > 0) this.#clock.soon(this.#closeSome);
    for (const close of due) close();
  };
}
