/**
 * Queries between a gateway's threads, so that gateway-wide data such as metrics is the same
 * whichever thread accepted the connection.
 *
 * A thread that does not reply within ANSWER_MS is omitted. It is presumed dead and restarting.
 */

import { BroadcastChannel } from 'node:worker_threads';
import type { Clock, Timer } from '../../clock.ts';
import type { ThreadPlace } from './common-counts.ts';

/** Timeout for a thread's reply: 100 times its longest event-loop iteration. */
const ANSWER_MS = 1_000;

/** A message on the broadcast channel: a query (`ask`) or a reply (`tell`). */
type Said =
  | { readonly kind: 'ask'; readonly from: number; readonly id: number; readonly what: string }
  | { readonly kind: 'tell'; readonly to: number; readonly id: number; readonly answer: unknown };

/** A pending query. */
type Asked = {
  readonly answers: unknown[];
  readonly done: () => void;
  readonly timer: Timer;
};

/** One thread's channel to the other threads. */
export class Siblings {
  /** Number of threads, including this one. */
  readonly threadCount: number;
  readonly #clock: Clock;
  readonly #number: number;
  /** Undefined if there is only one thread. */
  readonly #channel: BroadcastChannel | undefined;
  readonly #tells: Map<string, () => unknown> = new Map();
  readonly #asked: Map<number, Asked> = new Map();
  #id = 0;

  constructor({ number, count, name }: ThreadPlace, clock: Clock) {
    this.#clock = clock;
    this.#number = number;
    this.threadCount = count;
    if (count === 1) return;
    this.#channel = new BroadcastChannel(`kvorum gateway ${name}`);
    this.#channel.unref(); // do not keep the thread alive
    this.#channel.onmessage = ({ data }) => this.#hear(data as Said);
  }

  /**
   * Registers a value that every thread can collect from all threads.
   *
   * @param what a unique name for the value, the same in all threads
   * @param tell computes this thread's value, which is sent as a structured clone
   * @returns a function that collects all threads' values, this thread's first
   */
  share<Answer>(what: string, tell: () => Answer): () => Promise<readonly Answer[]> {
    this.#tells.set(what, tell);
    return async () => {
      const answers: unknown[] = [tell()];
      if (this.threadCount > 1) await this.#ask(what, answers);
      return answers as Answer[];
    };
  }

  close(): void {
    this.#channel?.close();
    for (const { timer, done } of this.#asked.values()) {
      timer.cancel();
      done();
    }
  }

  #ask(what: string, answers: unknown[]): Promise<void> {
    return new Promise((resolve) => {
      this.#id += 1;
      const id = this.#id;
      const done = (): void => {
        this.#asked.delete(id);
        resolve();
      };
      this.#asked.set(id, { answers, done, timer: this.#clock.after(ANSWER_MS, done) });
      this.#say({ kind: 'ask', from: this.#number, id, what });
    });
  }

  #hear(said: Said): void {
    if (said.kind === 'ask') {
      const answer = this.#tells.get(said.what)?.();
      this.#say({ kind: 'tell', to: said.from, id: said.id, answer });
      return;
    }
    const asked = said.to === this.#number ? this.#asked.get(said.id) : undefined;
    if (asked === undefined) return;
    asked.answers.push(said.answer);
    if (asked.answers.length < this.threadCount) return;
    asked.timer.cancel();
    asked.done();
  }

  #say(said: Said): void {
    this.#channel?.postMessage(said);
  }
}
