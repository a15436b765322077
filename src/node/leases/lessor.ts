/**
 * Tracks the deadlines of leases and sessions, on the leader only (like etcd's lessor).
 *
 * The store holds the granted TTLs and the lessor holds the deadlines. The leader proposes expiries
 * (Expire), so that a lease ends at the same log index on every member. It periodically proposes
 * the remaining TTL of long leases (LeaseCheckpoint), so that the next leader need not restart
 * them.
 *
 *   follow(term) --load--> counting --tick: expired--> expiring --applied: settle--> gone
 *                             ^  '--renew--'              |
 *                             '------- still there -------'
 *
 * A new leader loads one slice per tick, and loads a requested lease immediately. The TTL starts at
 * loading, so a lease may live about a second longer.
 *
 * Invariants: only the leader of a term tracks deadlines, and it restarts them all when its term
 * begins, so a lease may expire late but never early. A timer is never set later than its lease's
 * deadline. A renewal only moves the deadline; the timer fires early and is reset, so a keep-alive
 * costs one lookup. Session use is not tracked here at all: when the timer fires, the store shows
 * whether the session was used, and if so its full TTL restarts.
 *
 * Leases expire in the order of their deadlines while the leader keeps up. Once it is behind, it
 * takes overdue leases in ID order first (overdue-sweep.ts). Neighbours share their scans and their
 * pages, which makes them several times cheaper to revoke.
 *
 * Limits: one Expire per tick, with at most DELETE_AT_ONCE_KEYS_MAX keys in total. At most
 * EXPIRING_BATCHES_MAX full batches are proposed and unapplied. expiry-pacer.ts sizes the batches
 * and leaves time for clients.
 */

import {
  CHECKPOINT_BATCH_MAX,
  DELETE_AT_ONCE_KEYS_MAX,
  EXPIRING_BATCHES_MAX,
  type ExpireRequest,
  type Lease,
  type LeaseCheckpoint,
  type Session,
} from '../../../include/kvstore.ts';
import { type Term, TICK_MS } from '../../../include/node.ts';
import { FrameType, type InternalCommand } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { TimerHeap } from '../../base/timer-heap.ts';
import type { Store } from '../../kvstore/store.ts';
import type { ExpiryPacer } from './expiry-pacer.ts';
import { LeaseIndex } from './lease-index.ts';
import {
  checkpointAfter,
  type ExpiryTimer,
  type LeaseTimer,
  nextFireMs,
  type SessionTimer,
  startLease,
  startSession,
} from './lease-timer.ts';
import { OverdueSweep } from './overdue-sweep.ts';

/** The lessor's term while its member is not the leader. */
export const NO_TERM: Term = 0;

/** Leases and sessions that a new leader loads per tick, which takes a millisecond or two. */
const LOAD_SLICE = 1_000;

/** A lease that is overdue by this many milliseconds shows that the leader is behind. */
const BEHIND_MS = 500;

/** Milliseconds before a rejected proposal is retried. */
const PROPOSE_RETRY_MS = 100;

/** What a Lessor needs from its member. */
export type LessorOptions = {
  readonly store: Pick<
    Store,
    'lease' | 'session' | 'countLeasesWithin' | 'visitLeases' | 'sessionIds'
  >;
  /** Stands still while the leader is stalled (lease-clock.ts). */
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly pacer: Pick<ExpiryPacer, 'run'>;
  /** Proposes a command and returns whether it was accepted. */
  readonly propose: (command: InternalCommand) => boolean;
};

/** The leases and sessions that a new leader has not loaded yet. */
type Unloaded = {
  /** The id of the next lease, in store order. */
  nextLease: bigint;
  areLeasesLeft: boolean;
  readonly sessions: number[];
};

/** The leases and sessions of a member, with their deadlines. */
export class Lessor {
  readonly #options: LessorOptions;
  readonly #leases: LeaseIndex<LeaseTimer> = new LeaseIndex();
  readonly #sweep: OverdueSweep = new OverdueSweep(this.#leases);
  readonly #sessions: Map<number, SessionTimer> = new Map();
  readonly #timers: TimerHeap<ExpiryTimer> = new TimerHeap();
  #unloaded: Unloaded | undefined;
  #term: Term = NO_TERM;
  #expiringCount = 0;
  #isPaused = false;
  #isPromoted = false;

  constructor(options: LessorOptions) {
    this.#options = options;
  }

  /** The term in which this member is the leader and tracks deadlines, or NO_TERM. */
  get term(): Term {
    return this.#term;
  }

  /** The number of tracked leases and sessions. On a new leader it grows as they are loaded. */
  get count(): number {
    return this.#leases.count + this.#sessions.size;
  }

  /** The number of tracked leases. */
  get leaseCount(): number {
    return this.#leases.count;
  }

  /** Sets the term in which this member leads, or NO_TERM. A new term restarts all deadlines. */
  setTerm(term: Term): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#reload();
  }

  /**
   * Pauses the expiry of leases, not of sessions, while their holders renew them at a copy's
   * source. After the promotion, the first write or renewal shows that they have arrived.
   * A fence pauses it too. When that lifts, each lease gets the time that a new leader would give.
   */
  followCopy(copy: Pick<Store['copy'], 'isReadOnly' | 'isDemotable'>): void {
    const isPromoted = copy.isDemotable();
    if (isPromoted && this.#isPromoted) return;
    this.#isPromoted = isPromoted;
    this.#setPaused(isPromoted || copy.isReadOnly());
  }

  /** A change restarts all deadlines. */
  #setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    this.#reload();
  }

  #reload(): void {
    this.#leases.clear();
    this.#sessions.clear();
    this.#timers.clear();
    this.#expiringCount = 0;
    this.#unloaded = undefined;
    if (this.#term === NO_TERM) return;
    const sessions = [...this.#options.store.sessionIds()];
    this.#unloaded = { nextLease: 0n, areLeasesLeft: true, sessions };
    this.#load(this.#unloaded);
  }

  /** Returns the ticks until a timer fires or more must be loaded. */
  ticksToDue(): number {
    if (this.#unloaded !== undefined) return 1;
    const earliest = this.#timers.peek();
    if (earliest === undefined) return Number.POSITIVE_INFINITY;
    const leftMs = earliest.firesAt - this.#options.clock.nowMs();
    return Math.max(1, Math.ceil(leftMs / TICK_MS));
  }

  /** Continues loading, and proposes the expiries and checkpoints that are due. */
  tick(): void {
    if (this.#unloaded !== undefined) this.#load(this.#unloaded);
    const { clock, pacer } = this.#options;
    const nowMs = clock.nowMs();
    const earliest = this.#timers.peek();
    if (earliest !== undefined && earliest.firesAt <= nowMs)
      pacer.run((countMax) => this.#proposeDue(countMax, nowMs));
  }

  /** Handles an applied grant or revocation of a lease. Idempotent. */
  leaseChanged(id: bigint): void {
    if (this.#term === NO_TERM) return;
    const lease = this.#options.store.lease(id);
    const known = this.#leases.get(id);
    if (known !== undefined) {
      if (lease?.grantIndex === known.grantIndex) return;
      this.#forget(known);
    }
    if (lease !== undefined) this.#trackLease(lease);
  }

  /** Handles an applied SessionOpen or SessionEnd. Idempotent. */
  sessionChanged(id: number): void {
    if (this.#term === NO_TERM) return;
    const session = this.#options.store.session(id);
    const known = this.#sessions.get(id);
    if (known === undefined && session !== undefined) this.#trackSession(session);
    else if (known !== undefined && session === undefined) this.#forget(known);
  }

  /** Handles an applied Expire. The leases and sessions that survived it remain tracked. */
  expiryApplied(request: ExpireRequest): void {
    // The store has ignored an expiry of leases that a fence overtook.
    if (this.#term === NO_TERM || (this.#isPaused && request.leases.length > 0)) return;
    const { store, clock } = this.#options;
    for (const { id, grantIndex } of request.leases) {
      const known = this.#leases.get(id);
      if (known?.grantIndex === grantIndex) this.#forget(known);
    }
    for (const { session: id } of request.sessions) {
      const known = this.#sessions.get(id);
      if (known === undefined) continue;
      const session = store.session(id);
      if (session === undefined) this.#forget(known);
      else if (known.isExpiring) this.#restart(known, session, clock.nowMs());
    }
  }

  /**
   * Restores a lease's full TTL. The caller must know that this member is still the leader and that
   * no committed or announced entry that it has yet to apply changes the lease. It must clear any
   * checkpoint first (see `isCheckpointed`).
   *
   * @returns the TTL in seconds, or 0 if the lease is gone or its expiry has been proposed
   */
  renew(id: bigint): number {
    if (this.#isPromoted) this.#setPaused(false);
    const lease = this.#find(id);
    if (lease === undefined || lease.isExpiring) return 0;
    const nowMs = this.#options.clock.nowMs();
    lease.deadlineMs = nowMs + lease.ttlSeconds * 1_000;
    lease.checkpointMs = checkpointAfter(nowMs, lease.ttlSeconds);
    // The timer needs no reset: it fires at the old deadline or checkpoint, and neither is later.
    return lease.ttlSeconds;
  }

  /**
   * Returns whether a renewal must first clear a checkpoint through the log. Otherwise a new leader
   * would give the lease less time than the client was promised.
   */
  isCheckpointed(id: bigint): boolean {
    const lease = this.#find(id);
    return lease?.isCheckpointed === true && !lease.isExpiring;
  }

  /** Postpones the next checkpoint, which must not follow a proposed but unapplied clearing. */
  clearing(id: bigint): void {
    const lease = this.#leases.get(id);
    assert(lease !== undefined, 'a lease whose checkpoint is cleared exists', id);
    lease.checkpointMs = checkpointAfter(this.#options.clock.nowMs(), lease.ttlSeconds);
  }

  /** Records that the entry clearing a lease's checkpoint was applied. */
  cleared(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.isCheckpointed = false;
  }

  /** Returns a lease's remaining TTL in whole seconds, or -1 if it does not exist. */
  secondsLeft(id: bigint): number {
    const lease = this.#find(id);
    if (lease === undefined) return -1;
    if (this.#isPaused) return lease.ttlSeconds;
    return Math.max(0, Math.floor((lease.deadlineMs - this.#options.clock.nowMs()) / 1_000));
  }

  /** Returns a lease's timer state, loading the lease now if necessary. */
  #find(id: bigint): LeaseTimer | undefined {
    const known = this.#leases.get(id);
    if (known !== undefined || this.#unloaded === undefined) return known;
    const lease = this.#options.store.lease(id);
    return lease === undefined ? undefined : this.#trackLease(lease);
  }

  /** Loads the next slice of sessions and leases on a new leader. */
  #load(unloaded: Unloaded): void {
    const { store } = this.#options;
    let left = LOAD_SLICE;
    while (left > 0) {
      const id = unloaded.sessions.pop();
      if (id === undefined) break;
      this.sessionChanged(id);
      left -= 1;
    }
    if (unloaded.areLeasesLeft && left > 0) {
      unloaded.areLeasesLeft = false;
      store.visitLeases((lease) => {
        if (left === 0) {
          unloaded.nextLease = lease.id;
          unloaded.areLeasesLeft = true;
          return false;
        }
        left -= 1;
        if (this.#leases.get(lease.id) === undefined) this.#trackLease(lease);
        return true;
      }, unloaded.nextLease);
    }
    if (left > 0) this.#unloaded = undefined;
  }

  #trackLease(lease: Lease): LeaseTimer {
    const timer = startLease(lease, this.#options.clock.nowMs());
    this.#leases.add(timer);
    if (!this.#isPaused) this.#timers.add(timer);
    return timer;
  }

  #trackSession(session: Session): void {
    const timer = startSession(session, this.#options.clock.nowMs());
    this.#sessions.set(timer.id, timer);
    this.#timers.add(timer);
  }

  #forget(timer: ExpiryTimer): void {
    if (timer.isExpiring) this.#expiringCount -= 1;
    this.#timers.remove(timer);
    if (timer.kind === 'lease') this.#leases.delete(timer);
    else this.#sessions.delete(timer.id);
  }

  /** Restarts the TTL of a session that was used. */
  #restart(timer: SessionTimer, session: Session, nowMs: number): void {
    if (timer.isExpiring) this.#expiringCount -= 1;
    timer.isExpiring = false;
    timer.lastIndex = session.lastIndex;
    timer.deadlineMs = nowMs + timer.ttlSeconds * 1_000;
    this.#setTimer(timer, timer.deadlineMs);
  }

  #setTimer(timer: ExpiryTimer, firesAt: number): void {
    this.#timers.remove(timer);
    timer.firesAt = firesAt;
    this.#timers.add(timer);
  }

  /** Proposes one batch of expiries and one of checkpoints. */
  #proposeDue(countMax: number, nowMs: number): void {
    const expiriesMax = Math.min(countMax, EXPIRING_BATCHES_MAX * countMax - this.#expiringCount);
    const due = this.#takeDue(expiriesMax, nowMs);
    const leases = due.filter((timer) => timer.kind === 'lease');
    const sessions = due.filter((timer) => timer.kind === 'session');
    const expired = leases.filter(({ deadlineMs }) => deadlineMs <= nowMs);
    const living = leases.filter(({ deadlineMs }) => deadlineMs > nowMs);
    this.#limitKeys(expired);
    if (expired.length + sessions.length > 0) this.#proposeExpiry(expired, sessions, nowMs);
    if (living.length > 0) this.#proposeCheckpoint(living, nowMs);
  }

  /** Removes the due timers from the heap, until `expiriesMax` of them have expired. */
  #takeDue(expiriesMax: number, nowMs: number): ExpiryTimer[] {
    const dueTimers = this.#dueTimers(nowMs);
    const earliest = dueTimers.next().value;
    const isBehind = earliest?.kind === 'lease' && nowMs - earliest.deadlineMs >= BEHIND_MS;
    const taken = isBehind ? this.#takeInIdOrder(expiriesMax, nowMs) : [];
    let expiriesLeft = expiriesMax - taken.length;
    for (const timer of dueTimers) {
      if (timer.deadlineMs <= nowMs) {
        if (expiriesLeft <= 0) break;
        expiriesLeft -= 1;
      }
      this.#timers.remove(timer);
      taken.push(timer);
    }
    return taken;
  }

  /** Removes the next overdue leases in ID order from the heap. */
  #takeInIdOrder(countMax: number, nowMs: number): ExpiryTimer[] {
    const leases = countMax > 0 ? [...this.#sweep.step(countMax, nowMs)] : [];
    for (const lease of leases) this.#timers.remove(lease);
    return leases;
  }

  /**
   * Yields the earliest timer that needs an expiry or a checkpoint, again until the caller removes
   * it from the heap. Timers that fired early, after a renewal or a use, are reset on the way.
   */
  *#dueTimers(nowMs: number): Generator<ExpiryTimer, undefined> {
    for (let visited = 0; visited <= CHECKPOINT_BATCH_MAX; visited += 1) {
      const timer = this.#timers.peek();
      if (timer === undefined || timer.firesAt > nowMs) return;
      if (timer.kind === 'session' && this.#isSettled(timer, nowMs)) continue;
      if (nextFireMs(timer) > nowMs) this.#setTimer(timer, nextFireMs(timer));
      else yield timer;
    }
  }

  /**
   * Returns the leases that exceed the key limit of one entry to the heap. A lease with many keys
   * expires without other leases, and is deleted in steps.
   */
  #limitKeys(leases: LeaseTimer[]): void {
    if (leases.length <= 1) return;
    const ids = leases.map(({ id }) => id);
    const count = this.#options.store.countLeasesWithin(ids, DELETE_AT_ONCE_KEYS_MAX);
    for (const timer of leases.splice(Math.max(1, count))) this.#timers.add(timer);
  }

  /** Handles a session that was used or has ended. Returns true if it needs no expiry. */
  #isSettled(timer: SessionTimer, nowMs: number): boolean {
    const session = this.#options.store.session(timer.id);
    if (session === undefined) {
      this.#forget(timer);
      return true;
    }
    if (session.lastIndex === timer.lastIndex) return false;
    this.#restart(timer, session, nowMs);
    return true;
  }

  #proposeExpiry(leases: LeaseTimer[], sessions: SessionTimer[], nowMs: number): void {
    const body = {
      leases: leases.map(({ id, grantIndex }) => ({ id, grantIndex })),
      sessions: sessions.map(({ id, lastIndex }) => ({ session: id, lastIndex })),
    };
    const expired = [...leases, ...sessions];
    if (this.#options.propose({ type: FrameType.Expire, body })) {
      for (const timer of expired) timer.isExpiring = true;
      this.#expiringCount += expired.length;
    } else {
      for (const timer of expired) this.#setTimer(timer, nowMs + PROPOSE_RETRY_MS);
    }
  }

  #proposeCheckpoint(due: readonly LeaseTimer[], nowMs: number): void {
    const checkpoints: LeaseCheckpoint[] = due.map(({ id, deadlineMs }) => ({
      id,
      remainingSeconds: Math.ceil((deadlineMs - nowMs) / 1_000),
    }));
    const isAccepted = this.#options.propose({
      type: FrameType.LeaseCheckpoint,
      body: { checkpoints },
    });
    for (const timer of due) {
      if (!isAccepted) {
        this.#setTimer(timer, Math.min(timer.deadlineMs, nowMs + PROPOSE_RETRY_MS));
        continue;
      }
      timer.isCheckpointed = true;
      timer.checkpointMs = checkpointAfter(nowMs, (timer.deadlineMs - nowMs) / 1_000);
      this.#setTimer(timer, nextFireMs(timer));
    }
  }
}
