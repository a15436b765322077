/**
 * The callers of the watches and v2 waits on one native connection. There may be a million, so a
 * watch has only a map entry here, and its range is looked up when it is needed.
 */

import type { KeySpan } from '../../../include/kvstore.ts';
import { NO_KEYS } from '../../rpc/codecs/request-keys.ts';
import type { Caller } from './caller.ts';
import type { Limiter } from './limiter.ts';
import type { RateLimits } from './rate-limits.ts';

/** Looks up a connection's open watches. */
export type WatchSource = {
  readonly keysOf: (watchId: number) => KeySpan | undefined;
  readonly lagOf: (watchId: number) => number;
};

/** Tracks watches for reports and for limits on open watches. */
export class TrackedWatches {
  readonly callers: Map<number, Caller> = new Map();
  readonly #source: WatchSource;
  readonly #limits: RateLimits;
  /** The limits that count each watch, if any do. */
  readonly #counted: Map<number, readonly Limiter[]> = new Map();
  /** Watches that a gateway has cancelled until its client reads again. */
  readonly #paused: Map<number, KeySpan & { readonly next: number }> = new Map();

  constructor(source: WatchSource, limits: RateLimits) {
    this.#source = source;
    this.#limits = limits;
  }

  /** Records a watch that has been created. */
  add(watchId: number, caller: Caller): void {
    this.release(watchId);
    this.callers.set(watchId, caller);
    caller.connection.watchCount += 1;
    this.recount(watchId, caller);
  }

  /** Forgets a watch that has ended, unless it is only paused. */
  ended(watchId: number): void {
    if (!this.#paused.has(watchId)) this.release(watchId);
  }

  /** Keeps a watch beyond its cancellation. @param next the first revision that it lacks */
  pause(watchId: number, next: number): void {
    if (this.callers.has(watchId)) this.#paused.set(watchId, { ...this.keysOf(watchId), next });
  }

  /** Forgets a watch. */
  release(watchId: number): void {
    const caller = this.callers.get(watchId);
    if (caller === undefined) return;
    caller.connection.watchCount -= 1;
    this.callers.delete(watchId);
    this.#paused.delete(watchId);
    this.#uncount(watchId);
  }

  /** Counts a watch towards the limits that apply to it now. */
  recount(watchId: number, caller: Caller): void {
    this.#uncount(watchId);
    if (!this.#limits.limitsWatches) return;
    const limiters = this.#limits.forWatch(caller, this.keysOf(watchId));
    for (const limiter of limiters) limiter.watchCount += 1;
    if (limiters.length > 0) this.#counted.set(watchId, limiters);
  }

  keysOf(watchId: number): KeySpan {
    return this.#paused.get(watchId) ?? this.#source.keysOf(watchId) ?? NO_KEYS;
  }

  lagOf(watchId: number, revision: number): number {
    const next = this.#paused.get(watchId)?.next;
    return next === undefined ? this.#source.lagOf(watchId) : Math.max(0, revision + 1 - next);
  }

  /** Frees the watches' places under limits after the connection has closed. */
  close(): void {
    for (const watchId of this.#counted.keys()) this.#uncount(watchId);
    this.callers.clear();
  }

  #uncount(watchId: number): void {
    for (const limiter of this.#counted.get(watchId) ?? []) limiter.watchCount -= 1;
    this.#counted.delete(watchId);
  }
}
