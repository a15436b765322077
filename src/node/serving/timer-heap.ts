/**
 * A priority queue of timers: O(1) to find the earliest, O(log n) to add or remove one.
 *
 * It is a binary heap (Knuth, TAOCP 5.2.3) in which every timer stores its slot. Invariants: no
 * timer fires before its parent, and `slot` is NO_SLOT outside the heap.
 */

import { assert } from '../../assert.ts';

/** The slot of a timer that is not in a heap. */
export const NO_SLOT = -1;

/** A heap element. Callers extend it with their own fields. */
export type HeapTimer = {
  /** When it fires, in monotonic milliseconds. Must not change while it is in a heap. */
  ringMs: number;
  /** The timer's position, maintained by the heap. */
  slot: number;
};

/** A min-heap of timers, ordered by `ringMs`. */
export class TimerHeap<T extends HeapTimer> {
  readonly #timers: T[] = [];

  /** The number of timers. */
  get count(): number {
    return this.#timers.length;
  }

  /** Returns the earliest timer, or undefined if the heap is empty. */
  peek(): T | undefined {
    return this.#timers[0];
  }

  /** Adds a timer that is in no heap. */
  add(timer: T): void {
    assert(timer.slot === NO_SLOT, 'a timer is set once', timer.slot);
    this.#timers.push(timer);
    this.#rise(timer, this.#timers.length - 1);
  }

  /** Removes a timer. Does nothing if it is not in a heap. */
  remove(timer: T): void {
    const { slot } = timer;
    if (slot === NO_SLOT) return;
    assert(this.#timers[slot] === timer, 'a timer is where it says', slot);
    timer.slot = NO_SLOT;
    const last = this.#timers.pop()!;
    if (last === timer) return;
    if (last.ringMs < timer.ringMs) this.#rise(last, slot);
    else this.#sink(last, slot);
  }

  /** Removes all timers. */
  clear(): void {
    for (const timer of this.#timers) timer.slot = NO_SLOT;
    this.#timers.length = 0;
  }

  /** Sifts a timer up from the free slot `from`. */
  #rise(timer: T, from: number): void {
    let slot = from;
    while (slot > 0) {
      const above = (slot - 1) >> 1;
      const other = this.#timers[above]!;
      if (other.ringMs <= timer.ringMs) break;
      this.#place(other, slot);
      slot = above;
    }
    this.#place(timer, slot);
  }

  /** Sifts a timer down from the free slot `from`. */
  #sink(timer: T, from: number): void {
    const count = this.#timers.length;
    let slot = from;
    for (;;) {
      let below = slot * 2 + 1;
      if (below >= count) break;
      const right = below + 1;
      if (right < count && this.#timers[right]!.ringMs < this.#timers[below]!.ringMs) below = right;
      const other = this.#timers[below]!;
      if (other.ringMs >= timer.ringMs) break;
      this.#place(other, slot);
      slot = below;
    }
    this.#place(timer, slot);
  }

  #place(timer: T, slot: number): void {
    this.#timers[slot] = timer;
    timer.slot = slot;
  }
}
