/**
 * A priority queue of timers: O(1) to find the earliest, O(log n) to add or remove one.
 *
 * It is a binary heap (Knuth, TAOCP 5.2.3) in which every timer stores its slot. Invariants: no
 * timer fires before its parent, and `slot` is NO_SLOT outside the heap.
 */

import { assert } from './assert.ts';

/** The slot of a timer that is not in a heap. */
export const NO_SLOT = -1;

/** A heap element. Callers extend it with their own fields. */
export type HeapTimer = {
  /** When it fires, on its owner's clock. Must not change while it is in a heap. */
  firesAt: number;
  /** The timer's position, maintained by the heap. */
  slot: number;
};

/** A min-heap of timers, ordered by `firesAt`. */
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

  /** Returns all timers, in no particular order. */
  all(): T[] {
    return [...this.#timers];
  }

  /** Adds a timer that is in no heap. */
  add(timer: T): void {
    assert(timer.slot === NO_SLOT, 'a timer is not scheduled twice', timer.slot);
    this.#timers.push(timer);
    this.#siftUp(timer, this.#timers.length - 1);
  }

  /** Removes a timer. Does nothing if it is not in a heap. */
  remove(timer: T): void {
    const { slot } = timer;
    if (slot === NO_SLOT) return;
    assert(this.#timers[slot] === timer, "a timer's slot matches its position in the heap", slot);
    timer.slot = NO_SLOT;
    const last = this.#timers.pop()!;
    if (last === timer) return;
    if (last.firesAt < timer.firesAt) this.#siftUp(last, slot);
    else this.#siftDown(last, slot);
  }

  /** Removes all timers. */
  clear(): void {
    for (const timer of this.#timers) timer.slot = NO_SLOT;
    this.#timers.length = 0;
  }

  /** Sifts a timer up from the free slot `from`. */
  #siftUp(timer: T, from: number): void {
    let slot = from;
    while (slot > 0) {
      const parent = (slot - 1) >> 1;
      const other = this.#timers[parent]!;
      if (other.firesAt <= timer.firesAt) break;
      this.#place(other, slot);
      slot = parent;
    }
    this.#place(timer, slot);
  }

  /** Sifts a timer down from the free slot `from`. */
  #siftDown(timer: T, from: number): void {
    const count = this.#timers.length;
    let slot = from;
    for (;;) {
      let child = slot * 2 + 1;
      if (child >= count) break;
      const right = child + 1;
      if (right < count && this.#timers[right]!.firesAt < this.#timers[child]!.firesAt)
        child = right;
      const other = this.#timers[child]!;
      if (other.firesAt >= timer.firesAt) break;
      this.#place(other, slot);
      slot = child;
    }
    this.#place(timer, slot);
  }

  #place(timer: T, slot: number): void {
    this.#timers[slot] = timer;
    timer.slot = slot;
  }
}
