/**
 * Verifies passwords. A successful login is cached, so that the next one costs an HMAC instead of
 * bcrypt. The cache is in memory only, uses a random per-process key, and is valid until the user's
 * password changes. A storm of equal logins waits for the first one, outside the queue's limits.
 *
 * Invariant: while a lane (one user at one origin) has a check pending or is backing off, its other
 * logins bypass the cache. Otherwise guesses would be free, and an attacker could distinguish the
 * correct one from the rejected ones. For the same reason, logins wait for the first only until the
 * lane has seen another password. A guess that misses the cache counts as a failure, even if it is
 * never checked because the queue is full or the member cannot catch up.
 *
 * Limits: at most USERS_MAX logins are cached, one per user. The oldest is evicted first. At most
 * LOGINS_SHARING_MAX wait for an equal one.
 */

import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { type Auth, USERS_MAX } from '../../../include/kvstore.ts';
import { ErrorCode, PASSWORD_BYTES_MAX } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { LoginQueue, laneOf } from './login-queue.ts';

/**
 * Maximum number of logins that wait for the check of an equal one. Further ones are queued. With
 * those, they leave room for other requests on a gateway's connection.
 */
export const LOGINS_SHARING_MAX = 2_000;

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

/** A lane with logins that are being checked. */
type Pending = {
  count: number;
  /** The keyed digest of the password that all of them have; undefined once that is not so. */
  guess: string | undefined;
  /** The equal logins that wait for the result of the first. */
  readonly waiting: LoginCallback[];
};

/** A node's password verifier. */
export class Logins {
  readonly #options: LoginsOptions;
  readonly #lanes: LoginQueue;
  readonly #key = randomBytes(32);
  readonly #cache: Map<string, { readonly hash: string; readonly mac: Buffer }> = new Map();
  readonly #pending: Map<string, Pending> = new Map();
  #sharingCount = 0;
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
    const pending = this.#pending.get(lane);
    const isBackingOff = this.#lanes.isBackingOff(lane);
    const isFree = pending === undefined && !isBackingOff;
    if (isFree && this.#isCached(user, password)) return settle(0);
    const hasMissed = isFree && this.#cache.has(user);
    const guess = this.#macOf(password, '').toString('base64');
    const mayShare = !isBackingOff && this.#sharingCount < LOGINS_SHARING_MAX;
    if (mayShare && pending?.guess === guess) {
      this.#sharingCount += 1;
      // A right password is cached by then, and a wrong one gets a check of its own.
      pending.waiting.push((rejection) => {
        this.#sharingCount -= 1;
        if (wasChecked(rejection)) this.check(login, catchUp, settle);
        else settle(rejection);
      });
      return;
    }
    const own = pending ?? { count: 0, guess, waiting: [] };
    if (pending !== undefined) pending.guess = undefined;
    own.count += 1;
    this.#pending.set(lane, own);
    const end: LoginCallback = (rejection) => {
      own.count -= 1;
      if (own.count === 0) this.#pending.delete(lane);
      if (hasMissed && !wasChecked(rejection)) this.#lanes.recordResult(lane, guess, false);
      settle(rejection);
      if (pending === undefined) for (const resume of own.waiting.splice(0)) resume(rejection);
    };
    catchUp((rejection) => (rejection === 0 ? this.#queue(login, guess, end) : end(rejection)));
  }

  #queue({ user, password, origin }: Login, guess: string, settle: LoginCallback): void {
    const { auth, isRight } = this.#options;
    if (auth.user(user)?.hasPassword === false) return settle(ErrorCode.NoPasswordUser);
    const isQueued = this.#lanes.add(user, origin, guess, (done) => {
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

function wasChecked(rejection: ErrorCode | 0): boolean {
  return rejection === 0 || rejection === ErrorCode.AuthFailed;
}
