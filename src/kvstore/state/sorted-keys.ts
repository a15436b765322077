/**
 * Keeps the order of the sorted ranges that are being read in pages, so that each is sorted once.
 * An order has only the keys, and depends only on its request and revision, so lists can share it.
 * If one is missing, its range is sorted again.
 */

/** Keys in one buffer. Key `n` is between the offsets `n` and `n + 1`. */
type Order = { readonly revision: number; readonly bytes: Buffer; readonly offsets: Uint32Array };

/** The memory of an order, apart from its name and its keys. */
const ORDER_BYTES = 512;

/** The orders of one store, by a name that identifies the request and its revision. */
export class SortedKeys {
  readonly #orders = new Map<string, Order>();
  #sizeBytes = 0;

  /** Returns the keys of an order after the first `skipCount`, if it is known. */
  find(name: string, skipCount: number): Iterable<Buffer> | undefined {
    const order = this.#orders.get(name);
    return order && keysOf(order, skipCount);
  }

  /** Adds an order, and drops the oldest ones beyond `bytesMax`. */
  add(name: string, revision: number, keys: readonly Buffer[], bytesMax: number): void {
    if (this.#orders.has(name)) return;
    const offsets = new Uint32Array(keys.length + 1);
    for (const [slot, { length }] of keys.entries()) offsets[slot + 1] = offsets[slot]! + length;
    const order = { revision, bytes: Buffer.concat(keys), offsets };
    this.#sizeBytes += sizeOf(name, order);
    this.dropWhile(() => this.#sizeBytes > bytesMax);
    this.#orders.set(name, order);
  }

  /** Drops the oldest order for as long as a condition holds. */
  dropWhile(isUnwanted: (revision: number) => boolean): void {
    for (const [name, order] of this.#orders) {
      if (!isUnwanted(order.revision)) return;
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
