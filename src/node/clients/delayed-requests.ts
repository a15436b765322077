/**
 * Holds native clients' requests until their rate limits admit them. A connection's requests keep
 * their order, and connections take turns.
 *
 * Limits: RATE_DELAY_MAX_MS, RATE_DELAYED_MAX and RATE_DELAYED_BYTES_MAX.
 */

import {
  RATE_DELAY_MAX_MS,
  RATE_DELAYED_BYTES_MAX,
  RATE_DELAYED_MAX,
} from '../../../include/clients.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { Ring } from '../../base/ring.ts';

/** Milliseconds between attempts. */
const RETRY_MS = 10;

/** The memory of a delayed request, apart from its encoding. */
const DELAYED_BYTES = 1_024;

/** Serves or rejects a request, or returns false to keep it, which it must not if it is overdue. */
export type Attempt = (isOverdue: boolean) => boolean;

type Delayed = { readonly attempt: Attempt; readonly bytes: number; readonly dueMs: number };

/** One member's delayed requests. */
export class DelayedRequests {
  readonly #clock: Clock;
  /** By connection, the one that was served longest ago first. No queue is empty. */
  readonly #queues: Map<object, Ring<Delayed>> = new Map();
  #heldBytes = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns whether a connection has delayed requests, which a new one must not overtake. */
  has(connection: object): boolean {
    return this.#heldBytes > 0 && this.#queues.has(connection);
  }

  /** Delays a request. Returns false if too many are waiting. */
  add(connection: object, sizeBytes: number, attempt: Attempt): boolean {
    const queue = this.#queues.get(connection) ?? new Ring();
    if (queue.count >= RATE_DELAYED_MAX || this.#heldBytes >= RATE_DELAYED_BYTES_MAX) return false;
    const bytes = DELAYED_BYTES + sizeBytes;
    queue.push({ attempt, bytes, dueMs: this.#clock.nowMs() + RATE_DELAY_MAX_MS });
    this.#queues.set(connection, queue);
    this.#heldBytes += bytes;
    this.#timer ??= this.#clock.after(RETRY_MS, this.#run);
    return true;
  }

  readonly #run = (): void => {
    const nowMs = this.#clock.nowMs();
    // A connection that is served moves to the end of the map, where this loop meets it again.
    for (const [connection, queue] of this.#queues) {
      const { attempt, bytes, dueMs } = queue.peek()!;
      if (!attempt(nowMs >= dueMs)) continue;
      queue.shift();
      this.#heldBytes -= bytes;
      this.#queues.delete(connection);
      if (queue.count > 0) this.#queues.set(connection, queue);
    }
    this.#timer = this.#queues.size > 0 ? this.#clock.after(RETRY_MS, this.#run) : undefined;
  };
}
