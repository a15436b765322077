/**
 * Prefetches revisions for the compaction sweep. The sweep visits revisions that may not have been
 * read for a long time. In a store larger than memory, each of their pages comes from disk and
 * would block the event loop.
 */

import { Table } from '../../../include/kvstore.ts';
import type { StoreState } from '../state/store-state.ts';
import { type Swept, sweepBounds } from './compaction.ts';

/** Approximate bytes per prefetch. The data must stay in memory until the sweep reaches it. */
const READ_BYTES = 4 * 1024 * 1024;

/** Bounds on the revisions per prefetch, whatever their size. 1,000 key lookups take 1 ms. */
const READ_REVISIONS_MIN = 16;
const READ_REVISIONS_MAX = 1_000;

/** Most that a prefetch may grow over the last, as a factor. Code is slow until it warms up. */
const GROWTH_MAX = 4;

/** Tracks how far the revisions have been prefetched. */
export class ReadAhead {
  /** The state that `#to` refers to. Installing a snapshot replaces the state. */
  #state: StoreState | undefined;
  /** The key up to which revisions have been prefetched. */
  #to: Buffer | undefined;
  /** Revisions in the next prefetch, estimated from the size of recent ones. */
  #revisions = READ_REVISIONS_MIN;

  /** Prefetches the revisions for the next step. Returns undefined if that is already done. */
  run(state: StoreState): Promise<void> | undefined {
    if (this.#readTo(state) !== undefined) return undefined;
    const bounds = sweepBounds(state);
    const reading = state.map.readAhead(Table.Revisions, bounds, this.#revisions);
    return reading.then((nextKey) => {
      this.#state = state;
      this.#to = nextKey ?? bounds.to;
    });
  }

  /** Returns the end of the prefetched range, or the end of the sweep if nothing is prefetched. */
  endOf(state: StoreState): Buffer {
    return this.#readTo(state) ?? sweepBounds(state).to;
  }

  /** Adjusts the prefetch size to the revisions that a step visited. */
  adjustSize({ revisions, sizeBytes }: Swept): void {
    if (sizeBytes === 0) return;
    const count = Math.floor((READ_BYTES * revisions) / sizeBytes);
    const most = Math.min(READ_REVISIONS_MAX, GROWTH_MAX * this.#revisions);
    this.#revisions = Math.max(READ_REVISIONS_MIN, Math.min(count, most));
  }

  /** Returns the end of the prefetched range, or undefined if none of it is ahead of the sweep. */
  #readTo(state: StoreState): Buffer | undefined {
    if (this.#state !== state || this.#to === undefined) return undefined;
    return sweepBounds(state).from.compare(this.#to) < 0 ? this.#to : undefined;
  }
}
