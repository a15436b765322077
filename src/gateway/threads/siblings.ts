/**
 * Queries between a gateway's threads, so that gateway-wide data such as metrics is the same
 * whichever thread accepted the connection.
 *
 * A thread that does not reply within REPLY_TIMEOUT_MS is omitted, and presumed to be restarting.
 */

import { BroadcastChannel } from 'node:worker_threads';
import type { Clock, Timer } from '../../base/clock.ts';
import type { ThreadSlot } from './shared-counters.ts';

/** Timeout for a thread's reply: 100 times its longest event-loop iteration. */
const REPLY_TIMEOUT_MS = 1_000;

/** A message on the broadcast channel: a query (`ask`) or a reply (`tell`). */
type ChannelMessage =
  | { readonly kind: 'ask'; readonly from: number; readonly id: number; readonly what: string }
  | { readonly kind: 'tell'; readonly to: number; readonly id: number; readonly answer: unknown };

/** A pending query. */
type PendingQuery = {
  readonly values: unknown[];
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
  readonly #providers: Map<string, () => unknown> = new Map();
  readonly #pending: Map<number, PendingQuery> = new Map();
  #id = 0;

  constructor({ number, count, name }: ThreadSlot, clock: Clock) {
    this.#clock = clock;
    this.#number = number;
    this.threadCount = count;
    if (count === 1) return;
    this.#channel = new BroadcastChannel(`kvorum gateway ${name}`);
    this.#channel.unref(); // do not keep the thread alive
    this.#channel.onmessage = ({ data }) => this.#onMessage(data as ChannelMessage);
  }

  /**
   * Registers a value that every thread can collect from all threads.
   *
   * @param what a unique name for the value, the same in all threads
   * @param provide computes this thread's value, which is sent as a structured clone
   * @returns a function that collects all threads' values, this thread's first
   */
  share<Value>(what: string, provide: () => Value): () => Promise<readonly Value[]> {
    this.#providers.set(what, provide);
    return async () => {
      const values: unknown[] = [provide()];
      if (this.threadCount > 1) await this.#query(what, values);
      return values as Value[];
    };
  }

  close(): void {
    this.#channel?.close();
    for (const { timer, done } of this.#pending.values()) {
      timer.cancel();
      done();
    }
  }

  #query(what: string, values: unknown[]): Promise<void> {
    return new Promise((resolve) => {
      this.#id += 1;
      const id = this.#id;
      const done = (): void => {
        this.#pending.delete(id);
        resolve();
      };
      this.#pending.set(id, { values, done, timer: this.#clock.after(REPLY_TIMEOUT_MS, done) });
      this.#post({ kind: 'ask', from: this.#number, id, what });
    });
  }

  #onMessage(message: ChannelMessage): void {
    if (message.kind === 'ask') {
      const answer = this.#providers.get(message.what)?.();
      this.#post({ kind: 'tell', to: message.from, id: message.id, answer });
      return;
    }
    const pending = message.to === this.#number ? this.#pending.get(message.id) : undefined;
    if (pending === undefined) return;
    pending.values.push(message.answer);
    if (pending.values.length < this.threadCount) return;
    pending.timer.cancel();
    pending.done();
  }

  #post(message: ChannelMessage): void {
    this.#channel?.postMessage(message);
  }
}
