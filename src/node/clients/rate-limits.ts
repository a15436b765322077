/**
 * Enforces the store's rate limits on this member's clients. A request must pass every limit on its
 * user, and on a prefix of a key that it names. A range is named by its first key.
 *
 * Single keys under a protected prefix are exempt, except from a limit within that prefix.
 */

import type { KeySpan, RateLimit, Store } from '../../../include/kvstore.ts';
import type { Limits } from '../../../include/limits.ts';
import type { Log } from '../../../include/log.ts';
import type { OwnRequest } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { indexPrefixes, itemsCovering, type PrefixIndex } from '../../base/prefix-index.ts';
import { printable } from '../../base/printable.ts';
import { compareSubjects } from '../../model/quotas.ts';
import { ProtectedKeys } from '../../rpc/codecs/protected-keys.ts';
import { someRange } from '../../rpc/codecs/request-keys.ts';
import type { Caller } from './caller.ts';
import { type Level, Limiter, type SizedRequest } from './limiter.ts';

/** Minimum milliseconds between two log lines about one limit. */
const LOG_INTERVAL_MS = 10_000;

const UNITS: Readonly<Record<Level, string>> = {
  requestsPerSecond: 'requests per second',
  bytesPerSecond: 'bytes per second',
  watchesMax: 'open watches',
};

/** The limits of a request to which none applies. */
export const NO_LIMITERS: readonly Limiter[] = [];

/**
 * The limit that holds a request back, and the message of its error. A limit has a second id for
 * large requests, so that a gateway does not queue small ones behind them.
 */
export type Excess = { readonly limitId: number; readonly reason: string };

/** What RateLimits needs from its member. */
export type RateLimitsOptions = {
  readonly clock: Clock;
  readonly log: Log;
  readonly store: Pick<Store, 'quotas'>;
  readonly limits: Pick<Limits, 'protectedPrefixes'>;
  readonly isStoreOpen: () => boolean;
};

/** One member's rate limits. */
export class RateLimits {
  readonly #options: RateLimitsOptions;
  readonly #recountWatches: () => void;
  readonly #protected: ProtectedKeys;
  #stored: readonly RateLimit[] = [];
  #all = NO_LIMITERS;
  #byPrefix: PrefixIndex<Limiter> = [];
  readonly #byUser: Map<string, Limiter> = new Map();
  #limitsWatches = false;
  #createdCount = 0;

  /** @param recountWatches called when the limits on open watches may have changed */
  constructor(options: RateLimitsOptions, recountWatches: () => void) {
    this.#options = options;
    this.#recountWatches = recountWatches;
    this.#protected = new ProtectedKeys(options.limits.protectedPrefixes);
  }

  /** The current limits. */
  get all(): readonly Limiter[] {
    const { store, isStoreOpen } = this.#options;
    const stored = isStoreOpen() ? store.quotas.rateLimits() : this.#stored;
    if (stored !== this.#stored) this.#follow(stored);
    return this.#all;
  }

  /** Whether there is a limit on open watches. */
  get limitsWatches(): boolean {
    return this.all.length > 0 && this.#limitsWatches;
  }

  /** Returns the limits that apply to a request. */
  forRequest(caller: Caller, request: OwnRequest): readonly Limiter[] {
    if (this.all.length === 0) return NO_LIMITERS;
    let limiters: Limiter[] | undefined;
    someRange(request, (key, rangeEnd) => {
      limiters ??= [];
      for (const limiter of this.#covering(caller.user, key, rangeEnd)) {
        if (!limiters.includes(limiter)) limiters.push(limiter);
      }
      return false;
    });
    return limiters ?? this.forUser(caller);
  }

  /** Returns the limit on a caller's user, if it has one. */
  forUser({ user }: Caller): readonly Limiter[] {
    const own = this.#byUser.get(user);
    return own === undefined ? NO_LIMITERS : [own];
  }

  /** Returns the limits that count a watch. */
  forWatch({ user }: Caller, { key, rangeEnd }: KeySpan): readonly Limiter[] {
    return this.#covering(user, key, rangeEnd).filter(({ limit }) => limit.watchesMax > 0);
  }

  /**
   * Charges a request to all of its limits, or to none.
   *
   * @param isCounted false if the request has been counted as exceeding a limit before
   * @returns why it may not be served now, if so
   */
  take(
    limiters: readonly Limiter[],
    caller: Caller,
    sized: SizedRequest,
    isCounted: boolean,
  ): Excess | undefined {
    if (limiters.length === 0) return undefined;
    const nowMs = this.#options.clock.nowMs();
    for (const limiter of limiters) {
      const level = limiter.limit.isLogOnly ? undefined : limiter.exceeded(sized, nowMs);
      if (level === undefined) continue;
      if (isCounted) this.#report(limiter, level, caller, nowMs);
      const limitId = 2 * limiter.id + Number(limiter.isLarge(sized));
      return { limitId, reason: describeExcess(limiter.limit, level) };
    }
    for (const limiter of limiters) {
      const level = limiter.limit.isLogOnly ? limiter.exceeded(sized, nowMs) : undefined;
      if (level === undefined) limiter.chargeRequest(sized);
      else this.#report(limiter, level, caller, nowMs);
    }
    return undefined;
  }

  /** Returns the error message if a further watch may not be opened. */
  checkWatch(caller: Caller, range: KeySpan): string | undefined {
    for (const limiter of this.forWatch(caller, range)) {
      if (limiter.watchCount < limiter.limit.watchesMax) continue;
      this.#report(limiter, 'watchesMax', caller, this.#options.clock.nowMs());
      if (!limiter.limit.isLogOnly) return describeExcess(limiter.limit, 'watchesMax');
    }
    return undefined;
  }

  #covering(user: string, key: Buffer, rangeEnd: Buffer): readonly Limiter[] {
    const onPrefixes = itemsCovering(this.#byPrefix, key);
    if (this.#protected.has(key, rangeEnd)) {
      return onPrefixes.filter(({ limit }) => this.#protected.has(limit.target));
    }
    const own = this.#byUser.get(user);
    return own === undefined ? onPrefixes : [own, ...onPrefixes];
  }

  /** A change leaves the buckets of all other limits as they are. */
  #follow(stored: readonly RateLimit[]): void {
    const limitedWatches = this.#limitsWatches;
    const before = this.#all;
    let slot = 0;
    this.#stored = stored;
    // Both lists are sorted.
    this.#all = stored.map((limit) => {
      while (slot < before.length && compareSubjects(before[slot]!.limit, limit) < 0) slot += 1;
      const known = before[slot];
      if (known === undefined || compareSubjects(known.limit, limit) > 0) {
        return new Limiter(limit, this.#createdCount++ % 2 ** 31);
      }
      if (known.limit !== limit) known.update(limit);
      slot += 1;
      return known;
    });
    const onPrefixes = this.#all.filter(({ user }) => user === undefined);
    this.#byPrefix = indexPrefixes(onPrefixes, ({ limit }) => limit.target);
    this.#byUser.clear();
    for (const each of this.#all) if (each.user !== undefined) this.#byUser.set(each.user, each);
    this.#limitsWatches = stored.some(({ watchesMax }) => watchesMax > 0);
    if (limitedWatches || this.#limitsWatches) this.#recountWatches();
  }

  #report(limiter: Limiter, level: Level, { user, connection }: Caller, nowMs: number): void {
    const { limit } = limiter;
    limiter.exceededCount += 1;
    if (nowMs - limiter.loggedMs < LOG_INTERVAL_MS) return;
    limiter.loggedMs = nowMs;
    this.#options.log.warn('rate limit exceeded', {
      scope: limit.scope,
      target: printable(limit.target),
      [level]: limit[level],
      logOnly: limit.isLogOnly,
      user,
      address: connection.address,
    });
  }
}

function describeExcess(limit: RateLimit, level: Level): string {
  const remedy = level === 'watchesMax' ? 'close a watch' : 'slow down';
  return (
    `kvorum: rate limit exceeded: ${limit.scope} "${printable(limit.target)}" is limited to ` +
    `${limit[level]} ${UNITS[level]} on each member; ${remedy}, or have the limit raised`
  );
}
