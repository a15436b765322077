/**
 * Holds native clients' requests until their rate limits admit them.
 *
 * For each set of limits, a connection has one queue of large requests and one of small ones, and
 * the queues take turns. A request therefore waits only for the limits that apply to it, with one
 * exception: a write never passes a waiting write of its connection. It joins that write's queue,
 * so that it holds up no reads of other keys.
 *
 * Limits: RATE_DELAY_MAX_MS, RATE_DELAYED_MAX and RATE_DELAYED_BYTES_MAX.
 */

import {
  RATE_DELAY_MAX_MS,
  RATE_DELAYED_BYTES_MAX,
  RATE_DELAYED_MAX,
} from '../../../include/clients.ts';
import { REQUEST_HELD_BYTES } from '../../../include/memory.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { Ring } from '../../base/ring.ts';
import type { Limiter } from './limiter.ts';

/** Milliseconds between attempts. */
const RETRY_MS = 10;

/** Serves or rejects a request, or returns false to keep it, which it must not if it is overdue. */
export type Attempt = (isOverdue: boolean) => boolean;

/** What decides the place of a request. */
export type Place = {
  readonly connection: object;
  readonly limiters: readonly Limiter[];
  readonly isLarge: boolean;
  readonly isWrite: boolean;
};

type Delayed = {
  readonly attempt: Attempt;
  readonly bytes: number;
  readonly dueMs: number;
  /** A request in another queue that it must not pass. */
  after: Delayed | undefined;
  isDone: boolean;
};

type Queue = {
  readonly connection: object;
  readonly limiters: readonly Limiter[];
  readonly isLarge: boolean;
  readonly requests: Ring<Delayed>;
  newest: Delayed;
  /** While this waits, no other queue of the connection has a write. */
  newestWrite: Delayed | undefined;
};

/** One member's delayed requests. */
export class DelayedRequests {
  readonly #clock: Clock;
  /** The one that was served longest ago first. No queue is empty. */
  readonly #queues: Set<Queue> = new Set();
  readonly #byConnection: Map<object, Queue[]> = new Map();
  readonly #bytesMax: number;
  #heldBytes = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, bytesMax: number) {
    this.#bytesMax = Math.min(bytesMax, RATE_DELAYED_BYTES_MAX);
    this.#clock = clock;
  }

  /** Returns whether a connection has delayed requests. */
  has(connection: object): boolean {
    return this.#heldBytes > 0 && this.#byConnection.has(connection);
  }

  /** Returns whether a new request must wait behind delayed ones. */
  isBehindOthers(place: Place): boolean {
    return this.has(place.connection) && this.#queuesAhead(place).length > 0;
  }

  /** Delays a request. Returns false if too many are waiting. */
  add(place: Place, sizeBytes: number, attempt: Attempt): boolean {
    const { connection, limiters, isLarge } = place;
    const own = this.#byConnection.get(connection) ?? [];
    const count = own.reduce((sum, { requests }) => sum + requests.count, 0);
    if (count >= RATE_DELAYED_MAX || this.#heldBytes >= this.#bytesMax) return false;
    const [first, other = first] = this.#queuesAhead(place);
    const bytes = REQUEST_HELD_BYTES + sizeBytes;
    const dueMs = this.#clock.nowMs() + RATE_DELAY_MAX_MS;
    const after = other === first ? undefined : other?.newest;
    const newest: Delayed = { attempt, bytes, dueMs, after, isDone: false };
    const queue = first ?? {
      connection,
      limiters,
      isLarge,
      requests: new Ring(),
      newest,
      newestWrite: undefined,
    };
    if (first === undefined) this.#byConnection.set(connection, [...own, queue]);
    queue.requests.push(newest);
    queue.newest = newest;
    if (place.isWrite) queue.newestWrite = newest;
    this.#queues.add(queue);
    this.#heldBytes += bytes;
    this.#timer ??= this.#clock.after(RETRY_MS, this.#run);
    return true;
  }

  /** Returns the queue of the writes that a request must follow, and that of its limits, if any. */
  #queuesAhead({ connection, limiters, isLarge, isWrite }: Place): Queue[] {
    const own = this.#byConnection.get(connection) ?? [];
    const writing = isWrite ? own.filter(({ newestWrite }) => newestWrite?.isDone === false) : [];
    const alike = own.filter(
      (queue) =>
        queue.isLarge === isLarge &&
        queue.limiters.length === limiters.length &&
        queue.limiters.every((limiter, at) => limiter === limiters[at]),
    );
    return [...writing, ...alike];
  }

  readonly #run = (): void => {
    const nowMs = this.#clock.nowMs();
    // A queue that is served moves to the end of the set, where this loop meets it again.
    for (const queue of this.#queues) {
      const oldest = queue.requests.peek()!;
      if (oldest.after?.isDone === false) continue;
      oldest.after = undefined;
      if (!oldest.attempt(nowMs >= oldest.dueMs)) continue;
      oldest.isDone = true;
      queue.requests.shift();
      this.#heldBytes -= oldest.bytes;
      this.#queues.delete(queue);
      if (queue.requests.count > 0) this.#queues.add(queue);
      else this.#forget(queue);
    }
    this.#timer = this.#queues.size > 0 ? this.#clock.after(RETRY_MS, this.#run) : undefined;
  };

  #forget(queue: Queue): void {
    const others = this.#byConnection.get(queue.connection)!.filter((each) => each !== queue);
    if (others.length > 0) this.#byConnection.set(queue.connection, others);
    else this.#byConnection.delete(queue.connection);
  }
}
