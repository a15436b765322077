/** An interval timer that measures how late its ticks are, to detect stalls of the machine. */

/** Ticks until it is stopped. */
export class Ticker {
  /** The longest delay of a tick. */
  stillMs = 0;
  readonly #timer: NodeJS.Timeout;

  constructor(periodMs: number, tick: () => void = () => undefined) {
    let lastMs = performance.now();
    this.#timer = setInterval(() => {
      const nowMs = performance.now();
      this.stillMs = Math.max(this.stillMs, nowMs - lastMs - periodMs);
      lastMs = nowMs;
      tick();
    }, periodMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
