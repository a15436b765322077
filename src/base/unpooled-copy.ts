/**
 * Copies bytes that will be kept for long. `Buffer.from` and `Buffer.allocUnsafe` cut small buffers
 * from a shared block of up to 64 KiB, and one live buffer keeps its whole block in memory.
 */

/** Returns a copy that shares its memory with no other buffer. */
export function unpooledCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.alloc(bytes.length);
  copy.set(bytes);
  return copy;
}
