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
import type { Clock } from '../../clock.ts';
import { LoginLanes, laneOf } from './login-lanes.ts';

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
export type Settle = (refusal: ErrorCode | 0) => void;

/** A node's password verifier. */
export class Logins {
  readonly #options: LoginsOptions;
  readonly #lanes: LoginLanes;
  readonly #key = randomBytes(32);
  readonly #remembered: Map<string, { readonly hash: string; readonly mac: Buffer }> = new Map();
  /** The number of pending logins per lane. */
  readonly #openCounts: Map<string, number> = new Map();
  /** A dummy hash for unknown users, so that timing does not reveal whether a user exists. */
  readonly #hashOfNobody: string;

  constructor(options: LoginsOptions) {
    this.#options = options;
    this.#lanes = new LoginLanes(options.clock);
    const cost = String(options.bcryptCost).padStart(2, '0');
    this.#hashOfNobody = `$2a$${cost}$${'.'.repeat(53)}`;
  }

  /**
   * Checks a login: immediately if it is cached, otherwise through the queue.
   *
   * @param catchUp called before reading auth state that may be stale; passes on an error, or 0
   * @param settle receives 0 on success, or AuthFailed, NoPasswordUser, PasswordTooLong,
   *   TooManyRequests or the error from `catchUp`
   */
  check(login: Login, catchUp: (then: Settle) => void, settle: Settle): void {
    const { user, password, origin } = login;
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) return settle(ErrorCode.PasswordTooLong);
    const lane = laneOf(user, origin);
    const openCount = this.#openCounts.get(lane) ?? 0;
    const isFree = openCount === 0 && !this.#lanes.isResting(lane);
    if (isFree && this.#isRemembered(user, password)) return settle(0);
    this.#openCounts.set(lane, openCount + 1);
    const end: Settle = (refusal) => {
      const left = (this.#openCounts.get(lane) ?? 1) - 1;
      if (left === 0) this.#openCounts.delete(lane);
      else this.#openCounts.set(lane, left);
      settle(refusal);
    };
    catchUp((refusal) => (refusal === 0 ? this.#queue(login, end) : end(refusal)));
  }

  #queue({ user, password, origin }: Login, settle: Settle): void {
    const { auth, isRight } = this.#options;
    if (auth.user(user)?.hasPassword === false) return settle(ErrorCode.NoPasswordUser);
    const isTaken = this.#lanes.add(user, origin, (done) => {
      const hash = auth.passwordHash(user);
      const end = (isProven: boolean): void => {
        if (isProven && hash !== undefined) this.#remember(user, password, hash);
        done(isProven);
        settle(isProven ? 0 : ErrorCode.AuthFailed);
      };
      // Concurrent logins with the correct password share the first one's bcrypt check.
      if (this.#isRemembered(user, password)) return end(true);
      isRight(password, hash ?? this.#hashOfNobody).then(
        (isSame) => end(isSame && hash !== undefined),
        () => end(false),
      );
    });
    if (!isTaken) settle(ErrorCode.TooManyRequests);
  }

  /** Returns whether this password is cached for the user and has not been changed since. */
  #isRemembered(user: string, password: string): boolean {
    const remembered = this.#remembered.get(user);
    if (remembered === undefined) return false;
    if (remembered.hash === this.#options.auth.passwordHash(user)) {
      return timingSafeEqual(remembered.mac, this.#macOf(password, remembered.hash));
    }
    this.#remembered.delete(user);
    return false;
  }

  #remember(user: string, password: string, hash: string): void {
    this.#remembered.delete(user);
    this.#remembered.set(user, { hash, mac: this.#macOf(password, hash) });
    if (this.#remembered.size <= USERS_MAX) return;
    const [oldest] = this.#remembered.keys();
    this.#remembered.delete(oldest!);
  }

  #macOf(password: string, hash: string): Buffer {
    return createHmac('sha256', this.#key).update(hash).update(password).digest();
  }
}
