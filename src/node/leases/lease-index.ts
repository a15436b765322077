/**
 * Finds the leader's lease timers by ID, and lists them in ID order.
 *
 * The timers are kept in sorted chunks, like the leaves of a B+tree. A mass expiry visits
 * neighbours, which share the CPU's cache lines. A Map would scatter them, and would block the
 * event loop whenever it resizes a table of a million leases.
 *
 * Invariants: a chunk covers the IDs from its start up to the next chunk's start, and the first
 * chunk starts at LEASE_ID_MIN. Every chunk has a free slot, and at least CHUNK_ITEMS_MIN items
 * unless it is the only one.
 */

import { assert } from '../../base/assert.ts';

/** The lowest lease ID. IDs are ordered as signed numbers here. */
export const LEASE_ID_MIN: bigint = -(2n ** 63n);

/** Slots per chunk. Adding an item moves up to this many. */
const CHUNK_SLOTS = 256;

/** A chunk with fewer items is merged with a neighbour, which bounds the memory per item. */
const CHUNK_ITEMS_MIN = 16;

/** Items in ID order. A deleted item leaves its ID and an empty slot until the chunk is rebuilt. */
type Chunk<T> = { readonly ids: BigInt64Array; readonly items: (T | undefined)[]; count: number };

/** An ordered set of items with distinct 64-bit IDs. */
export class LeaseIndex<T extends { readonly id: bigint }> {
  #starts: bigint[] = [];
  #chunks: Chunk<T>[] = [];
  #count = 0;

  constructor() {
    this.clear();
  }

  /** The number of items. */
  get count(): number {
    return this.#count;
  }

  /** The highest ID, or undefined if there is no item. */
  get lastId(): bigint | undefined {
    return this.#chunks.at(-1)!.items.findLast((item) => item !== undefined)?.id;
  }

  /** Returns the item with this ID, or undefined. */
  get(id: bigint): T | undefined {
    const chunk = this.#chunks[this.#placeOf(id)]!;
    const slot = slotOf(chunk, id);
    return chunk.ids[slot] === id ? chunk.items[slot] : undefined;
  }

  /** Adds an item whose ID is not present. */
  add(item: T): void {
    const place = this.#placeOf(item.id);
    const chunk = this.#chunks[place]!;
    const { ids, items } = chunk;
    const slot = slotOf(chunk, item.id);
    assert(ids[slot] !== item.id || items[slot] === undefined, 'a lease is tracked once', item.id);
    ids.copyWithin(slot + 1, slot, items.length);
    ids[slot] = item.id;
    items.splice(slot, 0, item);
    chunk.count += 1;
    this.#count += 1;
    if (items.length === CHUNK_SLOTS) this.#rebuild(place, 1);
  }

  /** Deletes an item that is present. */
  delete(item: T): void {
    const place = this.#placeOf(item.id);
    const chunk = this.#chunks[place]!;
    const slot = chunk.items.indexOf(item);
    assert(slot >= 0, 'a lease that is forgotten was tracked', item.id);
    chunk.items[slot] = undefined;
    chunk.count -= 1;
    this.#count -= 1;
    if (chunk.count >= CHUNK_ITEMS_MIN || this.#chunks.length === 1) return;
    this.#rebuild(Math.min(place, this.#chunks.length - 2), 2);
  }

  /** Visits the items from an ID on, until `visit` returns false. It must not add or delete. */
  visit(from: bigint, visit: (item: T) => boolean): void {
    for (let place = this.#placeOf(from); place < this.#chunks.length; place += 1) {
      const chunk = this.#chunks[place]!;
      for (let slot = slotOf(chunk, from); slot < chunk.items.length; slot += 1) {
        const item = chunk.items[slot];
        if (item !== undefined && !visit(item)) return;
      }
    }
  }

  /** Removes all items. */
  clear(): void {
    this.#starts = [LEASE_ID_MIN];
    this.#chunks = [createChunk([])];
    this.#count = 0;
  }

  /** Replaces consecutive chunks with one or two that have no empty slots and room to grow. */
  #rebuild(place: number, chunkCount: number): void {
    const items: T[] = [];
    for (const chunk of this.#chunks.slice(place, place + chunkCount)) {
      for (const item of chunk.items) if (item !== undefined) items.push(item);
    }
    const isCrowded = items.length > (3 * CHUNK_SLOTS) / 4;
    const upper = isCrowded ? [createChunk(items.splice(items.length >> 1))] : [];
    this.#starts.splice(place + 1, chunkCount - 1, ...upper.map(({ ids }) => ids[0]!));
    this.#chunks.splice(place, chunkCount, createChunk(items), ...upper);
  }

  /** Returns the position of the chunk that covers an ID. */
  #placeOf(id: bigint): number {
    let low = 1;
    let high = this.#starts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#starts[middle]! <= id) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

function createChunk<T extends { readonly id: bigint }>(items: T[]): Chunk<T> {
  const ids = new BigInt64Array(CHUNK_SLOTS);
  for (let slot = 0; slot < items.length; slot += 1) ids[slot] = items[slot]!.id;
  return { ids, items, count: items.length };
}

/** Returns the first slot whose ID is not less than `id`. */
function slotOf({ ids, items }: Chunk<unknown>, id: bigint): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ids[middle]! < id) low = middle + 1;
    else high = middle;
  }
  return low;
}
