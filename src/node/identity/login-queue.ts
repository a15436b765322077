/**
 * Queues and rate-limits password checks, each of which takes about 60 ms of CPU time.
 *
 * A lane is one user at one origin. After wrong passwords a lane backs off exponentially, which
 * slows down guessing. The same password again is no further guess, so a client that retries an
 * old one does not lock out those with the new one. Origins are served round-robin, so an origin
 * that guesses the passwords of many users delays the others by at most one check.
 *
 * Limits: logins beyond LOGINS_WAITING_MAX in total or LOGINS_PER_ORIGIN_MAX per origin are
 * rejected. Failures are tracked for FAILURES_KEPT_MAX lanes; the least recent is evicted first.
 */

import { type Backoff, backoffMs } from '../../base/backoff.ts';
import type { Clock, Timer } from '../../base/clock.ts';

/**
 * Maximum number of queued logins: about a minute of work. Further ones fail with TooManyRequests.
 */
export const LOGINS_WAITING_MAX = 1_000;

/** Maximum number of queued logins from one origin. Further ones fail with TooManyRequests. */
export const LOGINS_PER_ORIGIN_MAX = 100;

/** Maximum number of lanes whose failures are tracked, about 300 bytes each. */
export const FAILURES_KEPT_MAX = 10_000;

/** Consecutive wrong passwords allowed before backoff starts, because people mistype. */
const FREE_FAILURES = 3;

/** The delay of a lane after further wrong passwords. */
const BACKOFF: Backoff = { minMs: 100, maxMs: 10_000 };

/** Checks a password and calls `done` with whether it was correct. */
export type PasswordCheck = (done: (isCorrect: boolean) => void) => void;

type Waiting = { readonly lane: string; readonly guess: string; readonly check: PasswordCheck };
type Failures = { readonly count: number; readonly untilMs: number; readonly lastGuess: string };

/** Returns the lane key for a user at an origin. */
export function laneOf(user: string, origin: string): string {
  return `${origin}\n${user}`;
}

/** A node's queue of password checks. */
export class LoginQueue {
  readonly #clock: Pick<Clock, 'nowMs' | 'after'>;
  /** Queued checks by origin, in round-robin order. */
  readonly #waiting: Map<string, Waiting[]> = new Map();
  #count = 0;
  readonly #failures: Map<string, Failures> = new Map();
  #isBusy = false;
  #timer: Timer | undefined;

  constructor(clock: Pick<Clock, 'nowMs' | 'after'>) {
    this.#clock = clock;
  }

  /** The number of queued checks. */
  get count(): number {
    return this.#count;
  }

  /** Returns whether a lane is backing off after wrong passwords. */
  isBackingOff(lane: string): boolean {
    const failures = this.#failures.get(lane);
    return failures !== undefined && failures.untilMs > this.#clock.nowMs();
  }

  /** Queues the check of a password whose digest is `guess`. Returns false if the queue is full. */
  add(user: string, origin: string, guess: string, check: PasswordCheck): boolean {
    const ofOrigin = this.#waiting.get(origin) ?? [];
    if (this.#count >= LOGINS_WAITING_MAX || ofOrigin.length >= LOGINS_PER_ORIGIN_MAX) return false;
    ofOrigin.push({ lane: laneOf(user, origin), guess, check });
    this.#waiting.set(origin, ofOrigin);
    this.#count += 1;
    this.#next();
    return true;
  }

  /** Starts the next check, unless one is running or all lanes are backing off. */
  #next(): void {
    if (this.#isBusy || this.#count === 0) return;
    this.#timer?.cancel();
    const next = this.#take();
    if (typeof next === 'number') {
      this.#timer = this.#clock.after(next, () => this.#next());
      return;
    }
    this.#isBusy = true;
    next.check((isCorrect) => {
      this.#isBusy = false;
      this.recordResult(next.lane, next.guess, isCorrect);
      this.#next();
    });
  }

  /** Dequeues the next eligible check, or returns the milliseconds until a backoff ends. */
  #take(): Waiting | number {
    const nowMs = this.#clock.nowMs();
    let waitMs = BACKOFF.maxMs;
    for (const [origin, waiting] of this.#waiting) {
      const slot = waiting.findIndex(({ lane }) => {
        const leftMs = (this.#failures.get(lane)?.untilMs ?? 0) - nowMs;
        if (leftMs > 0) waitMs = Math.min(waitMs, leftMs);
        return leftMs <= 0;
      });
      if (slot < 0) continue;
      const [taken] = waiting.splice(slot, 1);
      this.#count -= 1;
      // Move this origin to the back of the round-robin order.
      this.#waiting.delete(origin);
      if (waiting.length > 0) this.#waiting.set(origin, waiting);
      return taken!;
    }
    return waitMs;
  }

  /** Counts a wrong password towards a lane's backoff, or ends that after a correct one. */
  recordResult(lane: string, guess: string, isCorrect: boolean): void {
    const earlier = this.#failures.get(lane);
    if (!isCorrect && earlier?.lastGuess === guess) return;
    const count = (earlier?.count ?? 0) + 1;
    this.#failures.delete(lane);
    if (isCorrect) return;
    const doublings = count - FREE_FAILURES - 1;
    const waitMs = doublings < 0 ? 0 : backoffMs(BACKOFF, doublings);
    this.#failures.set(lane, { count, untilMs: this.#clock.nowMs() + waitMs, lastGuess: guess });
    if (this.#failures.size <= FAILURES_KEPT_MAX) return;
    for (const oldest of this.#failures.keys()) {
      this.#failures.delete(oldest);
      return;
    }
  }
}
