/**
 * Verifies passwords. A successful login is cached, so that the next one costs an HMAC instead of
 * bcrypt. The cache is in memory only, uses a random per-process key, and is valid until the user's
 * password changes.
 *
 * Invariant: while a lane (one user at one origin) has a check pending or is backing off, its other
 * logins bypass the cache. Otherwise guesses would be free, and an attacker could distinguish the
 * correct one from the rejected ones.
 *
 * Limit: at most USERS_MAX logins are cached, one per user. The oldest is evicted first.
 */

import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { type Auth, USERS_MAX } from '../../../include/kvstore.ts';
import { ErrorCode, PASSWORD_BYTES_MAX } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { LoginQueue, laneOf } from './login-queue.ts';

/** The dependencies of Logins. */
export type LoginsOptions = {
  readonly auth: Pick<Auth, 'passwordHash' | 'user'>;
  readonly clock: Pick<Clock, 'nowMs' | 'after'>;
  /** Resolves to whether a password matches a hash. */
  readonly isRight: (password: string, hash: string) => Promise<boolean>;
  /** The cost of new hashes (--bcrypt-cost). */
  readonly bcryptCost: number;
};

/** A login attempt and its origin. */
export type Login = { readonly user: string; readonly password: string; readonly origin: string };

/** Receives the error that rejects a login, or 0 on success. */
export type LoginCallback = (rejection: ErrorCode | 0) => void;

/** A node's password verifier. */
export class Logins {
  readonly #options: LoginsOptions;
  readonly #lanes: LoginQueue;
  readonly #key = randomBytes(32);
  readonly #cache: Map<string, { readonly hash: string; readonly mac: Buffer }> = new Map();
  /** The number of pending logins per lane. */
  readonly #pendingCounts: Map<string, number> = new Map();
  /** A dummy hash for unknown users, so that timing does not reveal whether a user exists. */
  readonly #dummyHash: string;

  constructor(options: LoginsOptions) {
    this.#options = options;
    this.#lanes = new LoginQueue(options.clock);
    const cost = String(options.bcryptCost).padStart(2, '0');
    this.#dummyHash = `$2a$${cost}$${'.'.repeat(53)}`;
  }

  /**
   * Checks a login: immediately if it is cached, otherwise through the queue.
   *
   * @param catchUp called before reading auth state that may be stale; passes on an error, or 0
   * @param settle receives 0 on success, or AuthFailed, NoPasswordUser, PasswordTooLong,
   *   TooManyRequests or the error from `catchUp`
   */
  check(login: Login, catchUp: (then: LoginCallback) => void, settle: LoginCallback): void {
    const { user, password, origin } = login;
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) return settle(ErrorCode.PasswordTooLong);
    const lane = laneOf(user, origin);
    const pendingCount = this.#pendingCounts.get(lane) ?? 0;
    const isFree = pendingCount === 0 && !this.#lanes.isBackingOff(lane);
    if (isFree && this.#isCached(user, password)) return settle(0);
    this.#pendingCounts.set(lane, pendingCount + 1);
    const end: LoginCallback = (rejection) => {
      const left = (this.#pendingCounts.get(lane) ?? 1) - 1;
      if (left === 0) this.#pendingCounts.delete(lane);
      else this.#pendingCounts.set(lane, left);
      settle(rejection);
    };
    catchUp((rejection) => (rejection === 0 ? this.#queue(login, end) : end(rejection)));
  }

  #queue({ user, password, origin }: Login, settle: LoginCallback): void {
    const { auth, isRight } = this.#options;
    if (auth.user(user)?.hasPassword === false) return settle(ErrorCode.NoPasswordUser);
    const isQueued = this.#lanes.add(user, origin, (done) => {
      const hash = auth.passwordHash(user);
      const end = (isVerified: boolean): void => {
        if (isVerified && hash !== undefined) this.#addToCache(user, password, hash);
        done(isVerified);
        settle(isVerified ? 0 : ErrorCode.AuthFailed);
      };
      // Concurrent logins with the correct password share the first one's bcrypt check.
      if (this.#isCached(user, password)) return end(true);
      isRight(password, hash ?? this.#dummyHash).then(
        (isSame) => end(isSame && hash !== undefined),
        () => end(false),
      );
    });
    if (!isQueued) settle(ErrorCode.TooManyRequests);
  }

  /** Returns whether this password is cached for the user and has not been changed since. */
  #isCached(user: string, password: string): boolean {
    const cached = this.#cache.get(user);
    if (cached === undefined) return false;
    if (cached.hash === this.#options.auth.passwordHash(user)) {
      return timingSafeEqual(cached.mac, this.#macOf(password, cached.hash));
    }
    this.#cache.delete(user);
    return false;
  }

  #addToCache(user: string, password: string, hash: string): void {
    this.#cache.delete(user);
    this.#cache.set(user, { hash, mac: this.#macOf(password, hash) });
    if (this.#cache.size <= USERS_MAX) return;
    const [oldest] = this.#cache.keys();
    this.#cache.delete(oldest!);
  }

  #macOf(password: string, hash: string): Buffer {
    return createHmac('sha256', this.#key).update(hash).update(password).digest();
  }
}
