/**
 * A pool of reusable, fixed-size blocks of shared memory (slabs).
 *
 * The garbage collector does not account for shared memory, so hundreds of MiB of dropped slabs can
 * linger for minutes. A slab is therefore dropped only after it has been unused for a while, and
 * large records are split to fit into slabs (slabs.ts).
 */

import { Droppable } from '../../base/droppable-memory.ts';

/** Size of a slab: about 600 writes of 256 bytes. */
export const SLAB_BYTES = 256 * 1024;

/** A slab is dropped if it stayed unused while this many overlays were released. */
const TRIM_INTERVAL_OVERLAYS = 64;

/** One slab, viewed as 32-bit words and as bytes. */
export type Slab = {
  readonly memory: SharedArrayBuffer;
  readonly words: Int32Array;
  readonly bytes: Buffer;
};

/** The slabs of a map that are not in use. */
export class SlabPool {
  /** Rises whenever slabs may have been dropped. */
  dropCount = 0;
  readonly #free: Droppable<Slab[]> = new Droppable(() => {
    this.dropCount += 1;
    return [];
  });
  /** The low-water mark of the free list, and the overlays released, since the last trim. */
  #leastFree = 0;
  #overlayCount = 0;

  /** Takes a slab from the pool, or allocates one. Its old contents are not cleared. */
  take(): Slab {
    const free = this.#free.value;
    const slab = free.pop();
    this.#leastFree = Math.min(this.#leastFree, free.length);
    return slab ?? slabOver(new SharedArrayBuffer(SLAB_BYTES));
  }

  /** Returns an overlay's slabs to the pool. */
  release(slabs: readonly Slab[]): void {
    const free = this.#free.value;
    for (const slab of slabs) free.push(slab);
    this.#overlayCount += 1;
    if (this.#overlayCount < TRIM_INTERVAL_OVERLAYS) return;
    this.#overlayCount = 0;
    if (free.splice(0, this.#leastFree).length > 0) this.dropCount += 1;
    this.#leastFree = free.length;
  }
}

/** Returns the views of a slab's memory. */
export function slabOver(memory: SharedArrayBuffer): Slab {
  return { memory, words: new Int32Array(memory), bytes: Buffer.from(memory) };
}
