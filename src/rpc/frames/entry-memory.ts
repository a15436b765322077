/**
 * Memory for the data of entries, which a log keeps for long, and lets go in the order they came.
 *
 * Node cuts small buffers from one pool, and a piece that lives keeps all that was cut beside it.
 * An entry from there would keep the garbage of its request too, several times its own size.
 */

/** Bytes that entries share. */
const SLAB_BYTES = 64 * 1024;

/** Larger data has memory of its own, so that no slab is left half empty. */
const PIECE_BYTES_MAX = SLAB_BYTES / 4;

let slab: Buffer = Buffer.alloc(0);
let usedBytes = 0;

/** Takes room for entries; what it holds is undefined. */
export function takeEntryMemory(sizeBytes: number): Buffer {
  if (sizeBytes > PIECE_BYTES_MAX) return Buffer.allocUnsafeSlow(sizeBytes);
  if (usedBytes + sizeBytes > slab.length) {
    slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
    usedBytes = 0;
  }
  usedBytes += sizeBytes;
  return slab.subarray(usedBytes - sizeBytes, usedBytes);
}
