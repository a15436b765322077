/**
 * The token buckets of one rate limit. Each holds one second's worth, which is the allowed burst.
 *
 * A response's size is unknown when its request is admitted, so bytes may go into debt. A further
 * bucket is charged the average response in advance. Without it, all waiting lists would start at
 * the moment when the debt is paid.
 */

import type { RateLimit } from '../../../include/kvstore.ts';

/** Seconds for which earlier responses can hold back a limit's requests. */
const DEBT_SECONDS_MAX = 60;

/** Responses after which older ones lose half of their weight in the average. */
const AVERAGED_RESPONSES = 64;

/** A level of a rate limit that a request can exceed. */
export type Level = 'requestsPerSecond' | 'bytesPerSecond' | 'watchesMax';

/** The state of one rate limit on this member. */
export class Limiter {
  /** Tells it from this member's other limits. */
  readonly id: number;
  /** Undefined for a limit on a prefix. */
  readonly user: string | undefined;
  watchCount = 0;
  /** Requests that were delayed or rejected, or in log-only mode would have been. */
  exceededCount = 0;
  loggedMs: number = Number.NEGATIVE_INFINITY;
  #limit: RateLimit;
  #filledMs = Number.NEGATIVE_INFINITY;
  #requests = 0;
  #bytes = 0;
  #expectedBytes = 0;
  #responseCount = 0;
  #responseBytes = 0;

  constructor(limit: RateLimit, id: number) {
    this.id = id;
    this.#limit = limit;
    this.user = limit.scope === 'user' ? limit.target.toString() : undefined;
  }

  get limit(): RateLimit {
    return this.#limit;
  }

  /** Takes over new levels for the same user or prefix, and fills the buckets. */
  update(limit: RateLimit): void {
    this.#limit = limit;
    this.#filledMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns the level that a further request would exceed now. */
  exceeded(nowMs: number): Level | undefined {
    const { requestsPerSecond, bytesPerSecond } = this.#limit;
    const seconds = (nowMs - this.#filledMs) / 1_000;
    this.#filledMs = nowMs;
    this.#requests = this.#filled(this.#requests, requestsPerSecond, seconds);
    this.#bytes = this.#filled(this.#bytes, bytesPerSecond, seconds);
    this.#expectedBytes = this.#filled(this.#expectedBytes, bytesPerSecond, seconds);
    if (this.#requests < 1) return 'requestsPerSecond';
    return this.#bytes > 0 && this.#expectedBytes > 0 ? undefined : 'bytesPerSecond';
  }

  chargeRequest(sizeBytes: number): void {
    this.#requests -= 1;
    this.#bytes -= sizeBytes;
    this.#expectedBytes -= this.#responseBytes / (this.#responseCount || 1);
  }

  chargeResponse(sizeBytes: number): void {
    this.#bytes -= sizeBytes;
    this.#responseBytes += sizeBytes;
    this.#responseCount += 1;
    if (this.#responseCount < 2 * AVERAGED_RESPONSES) return;
    this.#responseBytes /= 2;
    this.#responseCount /= 2;
  }

  #filled(balance: number, rate: number, seconds: number): number {
    if (rate === 0) return Number.POSITIVE_INFINITY;
    // A log-only limit slows nothing, so its debt would outlast the excess that it reports.
    const debtMax = rate * (this.#limit.isLogOnly ? 1 : DEBT_SECONDS_MAX);
    return Math.min(rate, Math.max(balance, -debtMax) + rate * seconds);
  }
}
