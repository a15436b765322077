/**
 * Finds overdue leases in ID order, for a leader that is behind (lessor.ts).
 *
 * The sweep passes over all leases repeatedly, a slice at a time. A pass ends at the ID that was
 * the highest when it began, so that a stream of ascending IDs cannot keep it from the lower ones.
 */

import { NO_SLOT } from '../../base/timer-heap.ts';
import { LEASE_ID_MIN, type LeaseIndex } from './lease-index.ts';
import type { LeaseTimer } from './lease-timer.ts';

/** Leases that one step examines, whether or not they are overdue. */
const SWEEP_SLICE = 1_000;

/** The position of the sweep over one member's leases. */
export class OverdueSweep {
  readonly #leases: LeaseIndex<LeaseTimer>;
  /** The ID at which the pass continues; undefined once it has examined all its leases. */
  #nextId: bigint | undefined;
  #lastId = LEASE_ID_MIN;
  /** The result of the last step. */
  #found: LeaseTimer[] = [];

  constructor(leases: LeaseIndex<LeaseTimer>) {
    this.#leases = leases;
  }

  /**
   * Returns up to `countMax` further overdue leases. Those that the caller leaves in the heap,
   * or puts back, are returned again, so a lease with many keys is not passed over.
   */
  step(countMax: number, nowMs: number): readonly LeaseTimer[] {
    const isOverdue = ({ slot, firesAt, deadlineMs }: LeaseTimer): boolean =>
      slot !== NO_SLOT && firesAt <= nowMs && deadlineMs <= nowMs;
    const from = this.#found.find(isOverdue)?.id ?? this.#nextId;
    if (from === undefined) this.#lastId = this.#leases.lastId ?? LEASE_ID_MIN;
    this.#nextId = undefined;
    this.#found = [];
    let left = SWEEP_SLICE;
    this.#leases.visit(from ?? LEASE_ID_MIN, (timer) => {
      if (timer.id > this.#lastId) return false;
      if (left === 0 || this.#found.length === countMax) {
        this.#nextId = timer.id;
        return false;
      }
      left -= 1;
      if (isOverdue(timer)) this.#found.push(timer);
      return true;
    });
    return this.#found;
  }
}
