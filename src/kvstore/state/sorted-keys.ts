/**
 * Keeps the order of the sorted ranges that are being read in pages, so that each is sorted once.
 * An order has only the keys, and depends only on its request and revision, so lists can share it.
 * A range whose order does not fit is sorted again for its next page.
 */

/** Keys in one buffer. Key `n` is between the offsets `n` and `n + 1`. */
export type Order = {
  readonly revision: number;
  readonly bytes: Buffer;
  readonly offsets: Uint32Array;
};

/** The memory of an order, apart from its name and its keys. */
const ORDER_BYTES = 512;

/** The orders of one store, by a name that identifies the request and its revision. */
export class SortedKeys {
  readonly #orders = new Map<string, Order>();
  readonly #holds: ReadonlyMap<number, { readonly revision: number }>;
  #sizeBytes = 0;

  constructor(holds: ReadonlyMap<number, { readonly revision: number }>) {
    this.#holds = holds;
  }

  /** Returns the keys of an order after the first `skipCount`, if it is known. */
  find(name: string, skipCount: number): Iterable<Buffer> | undefined {
    const order = this.#orders.get(name);
    return order && keysOf(order, skipCount);
  }

  /** Adds an order, unless those in use take `bytesMax` already. */
  add(name: string, order: Order, bytesMax: number): void {
    if (this.#sizeBytes >= bytesMax) this.dropUnheld();
    if (this.#sizeBytes >= bytesMax || this.#orders.has(name)) return;
    this.#sizeBytes += sizeOf(name, order);
    this.#orders.set(name, order);
  }

  /** Drops the orders of the revisions that no response holds. */
  dropUnheld(): void {
    if (this.#orders.size === 0) return;
    const held = new Set([...this.#holds.values()].map(({ revision }) => revision));
    for (const [name, order] of this.#orders) {
      if (held.has(order.revision)) continue;
      this.#orders.delete(name);
      this.#sizeBytes -= sizeOf(name, order);
    }
  }
}

function sizeOf(name: string, { bytes, offsets }: Order): number {
  return ORDER_BYTES + name.length + bytes.length + offsets.byteLength;
}

function* keysOf({ bytes, offsets }: Order, skipCount: number): Generator<Buffer> {
  for (let slot = skipCount; slot + 1 < offsets.length; slot += 1) {
    yield bytes.subarray(offsets[slot], offsets[slot + 1]);
  }
}
