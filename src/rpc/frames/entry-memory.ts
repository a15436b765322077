/**
 * A slab allocator for entry data, which the log retains for a long time and frees in FIFO order.
 *
 * Node allocates small buffers from a shared pool, and one live buffer pins its whole pool block.
 * An entry allocated there would also pin its request's garbage, several times its own size.
 */

/** The size of a slab that entries share. */
const SLAB_BYTES = 64 * 1024;

/** Larger data gets its own allocation, so that no slab is left half empty. */
const PIECE_BYTES_MAX = SLAB_BYTES / 4;

let slab: Buffer = Buffer.alloc(0);
let usedBytes = 0;

/** Allocates uninitialized memory for entry data. */
export function allocateEntryMemory(sizeBytes: number): Buffer {
  if (sizeBytes > PIECE_BYTES_MAX) return Buffer.allocUnsafeSlow(sizeBytes);
  if (usedBytes + sizeBytes > slab.length) {
    slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
    usedBytes = 0;
  }
  usedBytes += sizeBytes;
  return slab.subarray(usedBytes - sizeBytes, usedBytes);
}
