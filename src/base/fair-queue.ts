/**
 * A queue that divides work equally between flows: self-clocked fair queueing (Golestani, 1994).
 *
 * Each flow's oldest item is due at the virtual time at which it would finish if all flows were
 * served at once. The item that is due first is taken, and sets the virtual time.
 *
 * Invariants: the items of a flow leave in the order in which they came. A flow is in the heap
 * exactly while it has items.
 */

import { NO_SLOT, TimerHeap } from './timer-heap.ts';

/**
 * The part of an item's work that counts if its flow has used less than its share. Above 0, so that
 * virtual time advances however many new flows arrive.
 */
const QUIET_SHARE = 1 / 16;

/** The most work by which charges can put a flow behind the others. */
const DEBT_MAX = 16 * 1024 * 1024;

/** Calls of `heaviest` that share one search, because it visits every flow. */
const HEAVIEST_USES = 32;

/** An item. The queue maintains the links. */
export type Queued<T> = { readonly work: number; older: T | undefined; newer: T | undefined };

/** The items and the account of one caller. */
export class Flow<T> {
  /** When the oldest item is due. Without items, when the last one was. */
  firesAt = Number.NEGATIVE_INFINITY;
  slot = NO_SLOT;
  oldest: T | undefined = undefined;
  newest: T | undefined = undefined;
  queuedWork = 0;
}

/** The flows that compete for one resource. */
export class FairQueue<T extends Queued<T>> {
  readonly #flows: TimerHeap<Flow<T>> = new TimerHeap();
  #now = 0;
  #count = 0;
  #work = 0;
  #heaviest: Flow<T> | undefined = undefined;
  #heaviestUses = 0;

  /** The number of items. */
  get count(): number {
    return this.#count;
  }

  /** The work of all items. */
  get work(): number {
    return this.#work;
  }

  /** Returns the flows that have items. */
  flows(): Flow<T>[] {
    return this.#flows.all();
  }

  /** Adds an item at the end of a flow. */
  push(flow: Flow<T>, item: T): void {
    item.older = flow.newest;
    flow.newest = item;
    flow.queuedWork += item.work;
    this.#count += 1;
    this.#work += item.work;
    if (item.older !== undefined) item.older.newer = item;
    else {
      flow.oldest = item;
      this.#schedule(flow, item);
    }
  }

  /** Removes and returns the item that is due first. */
  shift(): T | undefined {
    const flow = this.#flows.peek();
    if (flow === undefined) return undefined;
    const item = flow.oldest!;
    this.#now = Math.max(this.#now, flow.firesAt);
    this.#unlink(flow, item);
    return item;
  }

  /** Removes an item without charging its flow for it. */
  remove(flow: Flow<T>, item: T): void {
    if (item === flow.oldest) {
      this.#flows.remove(flow);
      flow.firesAt -= item.work;
    }
    this.#unlink(flow, item);
  }

  /** Charges a flow for work that no item stood for. Work that nobody waits for is free. */
  charge(flow: Flow<T>, work: number): void {
    if (this.#count === 0 || work === 0) return;
    this.#flows.remove(flow);
    flow.firesAt = Math.min(Math.max(flow.firesAt, this.#now) + work, this.#now + DEBT_MAX);
    if (flow.oldest !== undefined) this.#flows.add(flow);
  }

  /** Returns the flow that has, or very recently had, the most queued work. */
  heaviest(): Flow<T> | undefined {
    this.#heaviestUses += 1;
    const known = this.#heaviest;
    const isAboveMean = known !== undefined && known.queuedWork >= this.#work / this.#flows.count;
    if (isAboveMean && this.#heaviestUses < HEAVIEST_USES) return known;
    this.#heaviestUses = 0;
    this.#heaviest = undefined;
    for (const flow of this.flows()) {
      if (flow.queuedWork > (this.#heaviest?.queuedWork ?? 0)) this.#heaviest = flow;
    }
    return this.#heaviest;
  }

  #schedule(flow: Flow<T>, { work }: T): void {
    flow.firesAt = Math.max(flow.firesAt + work, this.#now + QUIET_SHARE * work);
    this.#flows.add(flow);
  }

  #unlink(flow: Flow<T>, item: T): void {
    const { older, newer } = item;
    item.older = undefined;
    item.newer = undefined;
    flow.queuedWork -= item.work;
    this.#count -= 1;
    this.#work -= item.work;
    if (newer === undefined) flow.newest = older;
    else newer.older = older;
    if (older !== undefined) older.newer = newer;
    else {
      flow.oldest = newer;
      this.#flows.remove(flow);
      if (newer !== undefined) this.#schedule(flow, newer);
    }
  }
}
