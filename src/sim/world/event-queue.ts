/** The simulator's event queue: a binary heap ordered by time, then by insertion order. */

import type { EventKind, HostEvent, Process } from './host.ts';

/** The pending events. */
export class EventQueue {
  readonly #heap: HostEvent[] = [];
  #order = 0;

  add(atMs: number, process: Process | undefined, kind: EventKind, run: () => void): HostEvent {
    const event = { atMs, order: 0, process, kind, run, isCancelled: false };
    this.reschedule(event, atMs);
    return event;
  }

  /** Inserts an event, which may have been taken before, after all others due at `atMs`. */
  reschedule(event: HostEvent, atMs: number): void {
    this.#order += 1;
    event.atMs = atMs;
    event.order = this.#order;
    const heap = this.#heap;
    let slot = heap.length;
    heap.push(event);
    while (slot > 0) {
      const parent = (slot - 1) >>> 1;
      if (!isBefore(event, heap[parent]!)) break;
      heap[slot] = heap[parent]!;
      slot = parent;
    }
    heap[slot] = event;
  }

  /** Removes and returns the earliest event. */
  take(): HostEvent | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (last === undefined || first === last) return first;
    let slot = 0;
    for (;;) {
      let child = 2 * slot + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child += 1;
      if (!isBefore(heap[child]!, last)) break;
      heap[slot] = heap[child]!;
      slot = child;
    }
    heap[slot] = last;
    return first;
  }
}

function isBefore(one: HostEvent, other: HostEvent): boolean {
  return one.atMs === other.atMs ? one.order < other.order : one.atMs < other.atMs;
}
