/**
 * The token buckets of one rate limit. Each holds one second's worth, which is the allowed burst.
 *
 * A response's size is unknown when its request is admitted, so bytes may go into debt. A further
 * bucket is charged the average response in advance. Without it, all waiting lists would start at
 * the moment when the debt is paid.
 *
 * During a debt, small requests pass through a lane with buckets of its own, so that a list does
 * not hold back health checks. They count towards the whole limit too. The lane has half of the
 * rate, so the other half pays the debt, and large requests get their turn.
 */

import { SMALL_REQUEST_BYTES_MAX } from '../../../include/clients.ts';
import type { RateLimit } from '../../../include/kvstore.ts';

/** Seconds for which earlier responses can hold back a limit's requests. */
const DEBT_SECONDS_MAX = 60;

/** Responses after which older ones lose half of their weight in the average. */
const AVERAGED_RESPONSES = 64;

/** Tells the id of a lane from that of its limit. */
const LANE_ID_BIT = 0x8000_0000;

/** A level of a rate limit that a request can exceed. */
export type Level = 'requestsPerSecond' | 'bytesPerSecond' | 'watchesMax';

/** The state of one rate limit on this member, or of its lane for small requests. */
export class Limiter {
  /** Tells it from this member's other limits. */
  readonly id: number;
  /** Undefined for a limit on a prefix. */
  readonly user: string | undefined;
  /** The limit that a lane belongs to. A limit's is itself. */
  readonly whole: Limiter;
  watchCount = 0;
  /** Requests that were delayed or rejected, or in log-only mode would have been. */
  exceededCount = 0;
  loggedMs: number = Number.NEGATIVE_INFINITY;
  #limit: RateLimit;
  #lane: Limiter | undefined;
  #filledMs = Number.NEGATIVE_INFINITY;
  #requests = 0;
  #bytes = 0;
  #expectedBytes = 0;
  #responseCount = 0;
  #responseBytes = 0;

  constructor(limit: RateLimit, id: number, whole?: Limiter) {
    this.id = id;
    this.whole = whole ?? this;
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
    this.#lane?.update(limit);
  }

  /** The most bytes of a request and its response that may use the lane. */
  get smallBytesMax(): number {
    return Math.min(SMALL_REQUEST_BYTES_MAX, this.#limit.bytesPerSecond / 2);
  }

  get lane(): Limiter {
    this.#lane ??= new Limiter(this.#limit, (this.id ^ LANE_ID_BIT) >>> 0, this);
    return this.#lane;
  }

  /** Returns whether earlier requests and responses have used up the bytes. */
  isInDebt(nowMs: number): boolean {
    this.#fill(nowMs);
    return this.#bytes <= 0 || this.#expectedBytes <= 0;
  }

  /** Returns the level that a further request would exceed now. */
  exceeded(nowMs: number): Level | undefined {
    this.whole.#fill(nowMs);
    if (this.whole.#requests < 1) return 'requestsPerSecond';
    return this.isInDebt(nowMs) ? 'bytesPerSecond' : undefined;
  }

  chargeRequest(sizeBytes: number): void {
    this.whole.#requests -= 1;
    if (this.whole !== this) this.whole.#bytes -= sizeBytes;
    this.#bytes -= sizeBytes;
    this.#expectedBytes -= this.#responseBytes / (this.#responseCount || 1);
  }

  chargeResponse(sizeBytes: number): void {
    if (this.whole !== this) this.whole.chargeResponse(sizeBytes);
    this.#bytes -= sizeBytes;
    this.#responseBytes += sizeBytes;
    this.#responseCount += 1;
    if (this.#responseCount < 2 * AVERAGED_RESPONSES) return;
    this.#responseBytes /= 2;
    this.#responseCount /= 2;
  }

  #fill(nowMs: number): void {
    const { requestsPerSecond, bytesPerSecond } = this.#limit;
    const byteRate = this.whole === this ? bytesPerSecond : bytesPerSecond / 2;
    const seconds = (nowMs - this.#filledMs) / 1_000;
    this.#filledMs = nowMs;
    this.#requests = this.#filled(this.#requests, requestsPerSecond, seconds);
    this.#bytes = this.#filled(this.#bytes, byteRate, seconds);
    this.#expectedBytes = this.#filled(this.#expectedBytes, byteRate, seconds);
  }

  #filled(balance: number, rate: number, seconds: number): number {
    if (rate === 0) return Number.POSITIVE_INFINITY;
    // A log-only limit slows nothing, so its debt would outlast the excess that it reports.
    const debtMax = rate * (this.#limit.isLogOnly ? 1 : DEBT_SECONDS_MAX);
    return Math.min(rate, Math.max(balance, -debtMax) + rate * seconds);
  }
}
