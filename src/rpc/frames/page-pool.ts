/**
 * Reuses the buffers in which a gateway holds the pages of lists. New memory costs a page fault per
 * 4 KiB, which is several times the cost of copying it, and old buffers cost full collections.
 *
 * Invariant: a buffer has one owner, and only that owner releases it, once. It passes from the
 * frame reader to the call that gets the reply, and from there to the transport, until the socket
 * has written it (`Call.afterSent`). After a release, its bytes may be those of another client.
 * Releasing is optional: a buffer whose owner does not release it is garbage like any other.
 */

import { Droppable } from '../../base/droppable-memory.ts';

/** Smaller buffers are not pooled. */
export const PAGE_BYTES_MIN: number = 64 * 1024;

/** Capacities between two powers of two. A buffer wastes at most this fraction of its size. */
const CAPACITY_STEPS = 8;

/** The free buffers, oldest first, and their total size. */
type Free = { readonly buffers: ArrayBufferLike[]; sizeBytes: number };

/** The buffers of one gateway thread. */
export class PagePool {
  readonly #freeBytesMax: number;
  readonly #free: Droppable<Free> = new Droppable<Free>(() => ({ buffers: [], sizeBytes: 0 }));
  readonly #taken: WeakSet<ArrayBufferLike> = new WeakSet();

  /** @param freeBytesMax beyond this, the buffers that have been free for longest are dropped */
  constructor(freeBytesMax: number) {
    this.#freeBytesMax = freeBytesMax;
  }

  /** Returns a buffer of this size, with undefined contents. */
  take(sizeBytes: number): Buffer {
    if (sizeBytes < PAGE_BYTES_MIN) return Buffer.allocUnsafe(sizeBytes);
    const stepBytes = 2 ** Math.floor(Math.log2(sizeBytes)) / CAPACITY_STEPS;
    const capacityBytes = Math.ceil(sizeBytes / stepBytes) * stepBytes;
    const free = this.#free.value;
    const slot = free.buffers.findLastIndex(({ byteLength }) => byteLength === capacityBytes);
    const [reused] = slot < 0 ? [] : free.buffers.splice(slot, 1);
    free.sizeBytes -= reused?.byteLength ?? 0;
    const buffer = reused ?? Buffer.allocUnsafeSlow(capacityBytes).buffer;
    this.#taken.add(buffer);
    return Buffer.from(buffer, 0, sizeBytes);
  }

  /** Frees the whole buffer of which `view` is a part, if it is from this pool. */
  release({ buffer }: Buffer): void {
    if (!this.#taken.delete(buffer)) return;
    const free = this.#free.value;
    free.buffers.push(buffer);
    free.sizeBytes += buffer.byteLength;
    while (free.sizeBytes > this.#freeBytesMax) free.sizeBytes -= free.buffers.shift()!.byteLength;
  }
}
