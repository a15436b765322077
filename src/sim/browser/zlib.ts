/** Browser shim for the parts of `node:zlib` and `@node-rs/crc32` that simulated nodes use. */

import { shortCrc32 } from '../../base/short-crc.ts';

/** Returns the CRC-32 of bytes or UTF-8 text of any length, continuing from `seed`. */
export function crc32(data: Uint8Array | string, seed = 0): number {
  return shortCrc32(typeof data === 'string' ? Buffer.from(data) : data, seed);
}
