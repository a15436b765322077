/**
 * The clock of the v2 keyspace (V2Time in include/v2.ts).
 *
 * Each v2 entry carries its leader's time. A member that applies one knows that it is at least that
 * late, and counts on from there with its monotonic clock. So does a new leader.
 *
 *   leader A     10 ------ 11 ------ 12 x
 *   member B        10 ------ 11 ------ 12 ---- 13 leads: 13 ------ 14
 *
 * Invariant: a leader's clock is never ahead of its predecessor's. A TTL granted by the predecessor
 * may thus expire late, by the apply latency of an entry, but never early. To ensure this, a leader
 * stamps no entry until it has applied all entries of earlier terms, and a member adopts every
 * applied timestamp, even one that is behind its own estimate.
 *
 * No client can refresh a TTL behind a fence. So the clock stands at the last applied timestamp
 * until the fence lifts, as it does while the whole cluster is down.
 */

import type { V2Time } from '../../../include/kvstore.ts';
import { Role, type Term } from '../../../include/node.ts';
import type { Clock } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import type { Raft } from '../raft/raft.ts';

/** Milliseconds by which the time shown to clients may differ from the wall clock. */
const WALL_GAP_MAX_MS = 1_000;

/** What a V2Clock needs from its member. */
export type V2ClockOptions = {
  readonly store: Pick<Store, 'v2' | 'applied' | 'copy'>;
  readonly raft: Pick<Raft, 'role' | 'term'>;
  readonly clock: Pick<Clock, 'nowMs' | 'wallMs'>;
};

/** The v2 clock of one member. */
export class V2Clock {
  readonly #options: V2ClockOptions;
  /** The v2 time when the monotonic clock showed `#sinceMs`, or 0 before the first reading. */
  #baseMs = 0;
  #sinceMs = 0;
  /** The wall clock's offset from the v2 time. */
  #wallGapMs = 0;
  /** The last applied timestamp. */
  #lastApplied: V2Time | undefined = undefined;
  /** The last term in which this member issued a timestamp. */
  #ledTerm: Term = 0;
  #wasFenced = false;

  constructor(options: V2ClockOptions) {
    this.#options = options;
  }

  /** Whether this member is the leader and has applied all timestamps of earlier terms. */
  get isLeading(): boolean {
    const { raft, store } = this.#options;
    return raft.role === Role.Leader && store.applied().term === raft.term;
  }

  /** Adopts the last applied timestamp. */
  follow(): void {
    const { store, clock, raft } = this.#options;
    const time = store.v2.time();
    const wasFenced = this.#wasFenced;
    this.#wasFenced = store.copy.isFenced();
    const isStanding = wasFenced || this.#wasFenced;
    if ((time === this.#lastApplied && !isStanding) || time.clockMs === 0) return;
    this.#lastApplied = time;
    // This member's own timestamps add no information.
    if (this.#ledTerm === raft.term && !isStanding) return;
    this.#baseMs = time.clockMs;
    this.#sinceMs = clock.nowMs();
    this.#wallGapMs = time.wallMs - time.clockMs;
  }

  /** Returns the current time. It may be written into an entry only if `isLeading`. */
  now(): V2Time {
    const { clock, raft } = this.#options;
    this.follow();
    const nowMs = clock.nowMs();
    const wallMs = Math.floor(clock.wallMs());
    if (this.isLeading) this.#ledTerm = raft.term;
    if (this.#baseMs === 0) {
      this.#baseMs = wallMs;
      this.#sinceMs = nowMs;
    }
    const clockMs = Math.floor(this.#at(nowMs));
    const isOff = Math.abs(wallMs - clockMs - this.#wallGapMs) > WALL_GAP_MAX_MS;
    if (isOff && this.isLeading) this.#wallGapMs = wallMs - clockMs;
    return { clockMs, wallMs: clockMs + this.#wallGapMs };
  }

  #at(nowMs: number): number {
    return this.#baseMs + nowMs - this.#sinceMs;
  }
}
