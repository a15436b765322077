/**
 * The token buckets of one rate limit. Each holds one second's worth, which is the allowed burst.
 *
 * A response's size is unknown when its request is admitted, so bytes may go into debt. A further
 * bucket is charged the expected response in advance. Without it, all waiting lists would start at
 * the moment when the debt is paid.
 *
 * A range whose response was large is remembered until every byte has been paid for. Meanwhile,
 * that range and large requests wait for the debt, and all other requests share half of the rate.
 * They count towards the whole rate too, so the other half pays the debt. Any range may turn out
 * to be large, so all requests wait once LARGE_RANGES_MAX are remembered.
 */

import { LARGE_RANGES_MAX } from '../../../include/clients.ts';
import type { RateLimit } from '../../../include/kvstore.ts';
import { FrameType, type OwnRequest } from '../../../include/rpc.ts';
import { crc32 } from '../../base/crc32.ts';
import { firstRange } from '../../rpc/codecs/request-keys.ts';

/** Seconds for which earlier responses can hold back a limit's requests. */
const DEBT_SECONDS_MAX = 60;

/** A request or response is large if the limit needs more seconds than this to pay for it. */
const SMALL_SECONDS_MAX = 0.25;

/** At any rate it is large above this size, so that each page of a long list is. */
const SMALL_BYTES_MAX = 64 * 1024;

/** Responses after which older ones lose half of their weight in the average. */
const AVERAGED_RESPONSES = 64;

/** A level of a rate limit that a request can exceed. */
export type Level = 'requestsPerSecond' | 'bytesPerSecond' | 'watchesMax';

/** A request with its encoded size. */
export type SizedRequest = { readonly request: OwnRequest; readonly sizeBytes: number };

/** The bytes that are left, by the real responses and by the expected ones. */
type Balance = { real: number; expected: number };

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
  readonly #whole: Balance = { real: 0, expected: 0 };
  readonly #half: Balance = { real: 0, expected: 0 };
  /** Like `#whole.real`, but with the debt beyond DEBT_SECONDS_MAX. */
  #unforgivenBytes = 0;
  /** The size of the response to expect, by `rangeIdOf`. */
  readonly #largeRanges: Map<number, number> = new Map();
  /** The average of the responses for all other ranges. */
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

  /** Returns whether a request is large, or names a range whose response was. */
  isLarge({ request, sizeBytes }: SizedRequest): boolean {
    return this.#isLargeSize(sizeBytes) || this.#expectedBytesOf(request) !== undefined;
  }

  /** Returns the level that a request would exceed now. */
  exceeded(sized: SizedRequest, nowMs: number): Level | undefined {
    this.#fill(nowMs);
    if (this.#requests < 1) return 'requestsPerSecond';
    const { real, expected } = this.#passesDebt(sized) ? this.#half : this.#whole;
    return real > 0 && expected > 0 ? undefined : 'bytesPerSecond';
  }

  chargeRequest(sized: SizedRequest): void {
    const { request, sizeBytes } = sized;
    const expectedBytes =
      this.#expectedBytesOf(request) ?? this.#responseBytes / (this.#responseCount || 1);
    this.#requests -= 1;
    if (this.#isLargeSize(sizeBytes) && this.#largeRanges.size < LARGE_RANGES_MAX)
      this.#remember(request, 0);
    this.#charge(sizeBytes, expectedBytes, this.#passesDebt(sized));
  }

  chargeResponse(request: OwnRequest, sizeBytes: number): void {
    const isRemembered =
      this.#expectedBytesOf(request) !== undefined ||
      (this.#isLargeSize(sizeBytes) && this.#largeRanges.size < LARGE_RANGES_MAX);
    this.#charge(sizeBytes, 0, !isRemembered && this.#largeRanges.size > 0);
    if (isRemembered) {
      this.#remember(request, sizeBytes);
      return;
    }
    this.#responseBytes += sizeBytes;
    this.#responseCount += 1;
    if (this.#responseCount < 2 * AVERAGED_RESPONSES) return;
    this.#responseBytes /= 2;
    this.#responseCount /= 2;
  }

  /**
   * A short last page must not let all waiting lists start at once, and one large response must not
   * be expected of a range's small reads for ever. So each response halves the expectation at most.
   */
  #remember(request: OwnRequest, responseBytes: number): void {
    const formerBytes = this.#expectedBytesOf(request) ?? 0;
    this.#largeRanges.set(rangeIdOf(request), Math.max(responseBytes, formerBytes / 2));
  }

  #isLargeSize(sizeBytes: number): boolean {
    const { bytesPerSecond } = this.#limit;
    return (
      bytesPerSecond > 0 &&
      sizeBytes > Math.min(SMALL_BYTES_MAX, bytesPerSecond * SMALL_SECONDS_MAX)
    );
  }

  #expectedBytesOf(request: OwnRequest): number | undefined {
    return this.#largeRanges.size > 0 ? this.#largeRanges.get(rangeIdOf(request)) : undefined;
  }

  #passesDebt(sized: SizedRequest): boolean {
    const { size } = this.#largeRanges;
    return size > 0 && size < LARGE_RANGES_MAX && !this.isLarge(sized);
  }

  #charge(realBytes: number, expectedBytes: number, usesHalf: boolean): void {
    this.#unforgivenBytes -= realBytes;
    this.#whole.real -= realBytes;
    this.#whole.expected -= expectedBytes;
    if (!usesHalf) return;
    this.#half.real -= realBytes;
    this.#half.expected -= expectedBytes;
  }

  #fill(nowMs: number): void {
    const { requestsPerSecond, bytesPerSecond, isLogOnly } = this.#limit;
    const seconds = (nowMs - this.#filledMs) / 1_000;
    this.#filledMs = nowMs;
    // A log-only limit slows nothing, so its debt would outlast the excess that it reports.
    const debtSeconds = isLogOnly ? 1 : DEBT_SECONDS_MAX;
    this.#requests = filled(this.#requests, requestsPerSecond, seconds, debtSeconds);
    fillBalance(this.#whole, bytesPerSecond, seconds, debtSeconds);
    fillBalance(this.#half, bytesPerSecond / 2, seconds, debtSeconds);
    const owedSeconds = isLogOnly ? debtSeconds : Number.POSITIVE_INFINITY;
    this.#unforgivenBytes = filled(this.#unforgivenBytes, bytesPerSecond, seconds, owedSeconds);
    // A full bucket also shows that no large request waits or is in flight.
    const isPaid = Math.min(this.#unforgivenBytes, this.#whole.expected) >= bytesPerSecond;
    if (isPaid && this.#largeRanges.size > 0) this.#largeRanges.clear();
  }
}

/** Identifies a request's first range by its end, which the pages of a list have in common. */
function rangeIdOf(request: OwnRequest): number {
  const { key, rangeEnd } = firstRange(request);
  const isCount = request.type === FrameType.Range && request.body.countOnly;
  return crc32(rangeEnd.length > 0 ? rangeEnd : key, isCount ? 0 : request.type);
}

function fillBalance(balance: Balance, rate: number, seconds: number, debtSeconds: number): void {
  balance.real = filled(balance.real, rate, seconds, debtSeconds);
  balance.expected = filled(balance.expected, rate, seconds, debtSeconds);
}

function filled(balance: number, rate: number, seconds: number, debtSeconds: number): number {
  if (rate === 0) return Number.POSITIVE_INFINITY;
  return Math.min(rate, Math.max(balance, -rate * debtSeconds) + rate * seconds);
}
