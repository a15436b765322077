/**
 * The fair queue and the window of one kind of request.
 *
 * A request starts at once while the window has room. A small request of a connection with nothing
 * else pending may exceed the window, so a quiet client does not wait here at all.
 */

import { REQUEST_WORK, WINDOW_WORK_MIN } from '../../../include/fairness.ts';
import type { Clock } from '../../base/clock.ts';
import { FairQueue, Flow, type Queued } from '../../base/fair-queue.ts';
import { Window } from './window.ts';

/** The most work of a request that counts as small. */
const SMALL_WORK = 4 * REQUEST_WORK;

/** The most that one request occupies of a window. With four in flight, their stages overlap. */
const OCCUPIED_MAX = WINDOW_WORK_MIN / 4;

/** The factor by which each small reply lowers what the next is expected to cost. */
const FORGET_FACTOR = 4;

/** One connection's requests in a lane. */
export class Account<T> extends Flow<T> {
  inFlightCount = 0;
  /** The work that its next reply is expected to show. */
  expectedWork: number;

  constructor(expectedWork: number) {
    super();
    this.expectedWork = expectedWork;
  }
}

/** A request as its lane sees it. */
export type LaneRequest<T> = Queued<T> & {
  readonly account: Account<T>;
  /** How much of the window it occupies, and the period in which it began to. */
  occupied: number;
  period: number;
  /** Sends it. `finish` must follow. */
  start(): void;
};

/** One kind of request. */
export class Lane<T extends LaneRequest<T>> {
  readonly queue: FairQueue<T> = new FairQueue();
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #window: Window = new Window();
  #period = 0;
  /** The work in flight that began in this period, and in the one before. */
  #youngWork = 0;
  #oldWork = 0;
  /** The one request whose duration is being measured. */
  #timed: T | undefined = undefined;
  #timedSinceMs = 0;
  #isRunning = false;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** Starts a request if it need not wait. Returns whether it did. */
  tryStart(request: T): boolean {
    const { account, work } = request;
    if (this.queue.count > 0 || !this.#hasRoom(1)) {
      const isQuiet = account.inFlightCount === 0 && account.oldest === undefined;
      if (!isQuiet || work + account.expectedWork > SMALL_WORK || !this.#hasRoom(2)) return false;
      this.queue.charge(account, work);
    }
    this.#start(request);
    return true;
  }

  /** Frees a request's part of the window. @param replyWork undefined if it had no reply */
  finish(request: T, replyWork: number | undefined): void {
    const { account, period, occupied } = request;
    account.inFlightCount -= 1;
    if (period === this.#period) this.#youngWork -= occupied;
    else if (period === this.#period - 1) this.#oldWork -= occupied;
    const isTimed = request === this.#timed;
    if (isTimed) this.#timed = undefined;
    if (replyWork === undefined) return;
    account.expectedWork = Math.max(replyWork, Math.floor(account.expectedWork / FORGET_FACTOR));
    this.queue.charge(account, replyWork);
    if (!isTimed) return;
    const nowMs = this.#clock.nowMs();
    this.#window.measured(nowMs - this.#timedSinceMs, nowMs, this.queue.count > 0);
  }

  /** Starts queued requests while the window has room. */
  run(): void {
    if (this.#isRunning) return; // a request can fail as it starts
    this.#isRunning = true;
    while (this.queue.count > 0 && this.#hasRoom(1)) this.#start(this.queue.shift()!);
    this.#isRunning = false;
  }

  /**
   * Begins a period. Requests that took all of the last one leave the window, so that a few long
   * scans, or requests that wait for a leader, cannot block the rest.
   */
  age(): void {
    this.#period += 1;
    this.#oldWork = this.#youngWork;
    this.#youngWork = 0;
    this.run();
  }

  #hasRoom(windowCount: number): boolean {
    return this.#youngWork + this.#oldWork < windowCount * this.#window.size;
  }

  #start(request: T): void {
    const { account } = request;
    account.inFlightCount += 1;
    request.occupied = Math.min(request.work + account.expectedWork, OCCUPIED_MAX);
    request.period = this.#period;
    this.#youngWork += request.occupied;
    if (this.#timed === undefined) {
      this.#timed = request;
      this.#timedSinceMs = this.#clock.nowMs();
    }
    request.start();
  }
}
