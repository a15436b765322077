/**
 * Records when a member's log reached each index. It is written once per batch, and read only to
 * explain a slow request.
 *
 * Invariant: indexes ascend. Those that a new leader overwrites are dropped first.
 * Limit: keeps the last MILESTONES_MAX batches.
 */

import { type LogIndex, MILESTONES_MAX } from '../../../include/node.ts';

/** Times by index, in a ring of two preallocated arrays. */
export class IndexTimestamps {
  readonly #indexes = new Float64Array(MILESTONES_MAX);
  readonly #times = new Float64Array(MILESTONES_MAX);
  /** Batches recorded and not dropped. The newest is at position `#noted - 1` in the ring. */
  #count = 0;

  /** Records that the log has reached `index`. */
  record(index: LogIndex, nowMs: number): void {
    while (this.#count > 0 && this.#indexes[(this.#count - 1) % MILESTONES_MAX]! >= index) {
      this.#count -= 1;
    }
    const slot = this.#count % MILESTONES_MAX;
    this.#indexes[slot] = index;
    this.#times[slot] = nowMs;
    this.#count += 1;
  }

  /** Returns when the log reached or passed `index`; undefined if it has not, or if not known. */
  timeOf(index: LogIndex): number | undefined {
    let low = Math.max(0, this.#count - MILESTONES_MAX);
    let high = this.#count;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.#indexes[middle % MILESTONES_MAX]! >= index) high = middle;
      else low = middle + 1;
    }
    return low === this.#count ? undefined : this.#times[low % MILESTONES_MAX];
  }
}
