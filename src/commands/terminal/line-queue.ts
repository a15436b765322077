/** A queue of input lines with asynchronous consumers. An aborted wait does not consume a line. */

import { Ring } from '../../base/ring.ts';

/** Flow control for the source of lines. A source that cannot pause passes no-ops. */
export type LineFlow = { readonly pause: () => void; readonly resume: () => void };

type Waiter = (line: string | undefined) => void;

/** Delivers lines in order, each to one consumer. */
export class LineQueue {
  readonly #lines: Ring<string> = new Ring();
  #waiters: Waiter[] = [];
  #hasEnded = false;
  #failure: Error | undefined;
  readonly #flow: LineFlow;

  /** @param flow paused while no consumer is waiting */
  constructor(flow: LineFlow) {
    this.#flow = flow;
  }

  /** Adds a line. */
  push(line: string): void {
    const waiter = this.#waiters.shift();
    if (waiter === undefined) this.#lines.push(line);
    else waiter(line);
    if (this.#waiters.length === 0) this.#flow.pause();
  }

  /** Marks the end of the input. A failure is thrown after the lines before it are taken. */
  end(failure?: Error): void {
    this.#failure ??= failure;
    this.#hasEnded = true;
    for (const waiter of this.#waiters.splice(0)) waiter(undefined);
  }

  /**
   * Takes the next line, or returns undefined at the end of the input.
   *
   * @throws the reason of `signal` if it aborts first
   */
  async next(signal?: AbortSignal): Promise<string | undefined> {
    const line = await this.#take(signal);
    if (line === undefined && this.#failure !== undefined) throw this.#failure;
    return line;
  }

  #take(signal: AbortSignal | undefined): Promise<string | undefined> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) return reject(signal.reason);
      const line = this.#lines.shift();
      if (line !== undefined || this.#hasEnded) return resolve(line);

      const giveUp = (): void => {
        this.#waiters = this.#waiters.filter((each) => each !== waiter);
        reject(signal?.reason);
      };
      const waiter: Waiter = (found) => {
        signal?.removeEventListener('abort', giveUp);
        resolve(found);
      };
      signal?.addEventListener('abort', giveUp);
      this.#waiters.push(waiter);
      this.#flow.resume();
    });
  }
}
