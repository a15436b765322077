/**
 * The CRC-32 of a server's stored and sent bytes. It is zlib's number, but an addon computes it
 * with the processor's carry-less multiplication, several times as fast as Node's zlib.
 *
 * The client library has no addons, so it must not import this file.
 */

import { crc32 as longCrc32 } from '@node-rs/crc32';
import { SHORT_CRC_BYTES_MAX, shortCrc32 } from './short-crc.ts';

/** Returns the CRC-32 of bytes, continuing from `seed`, which may be signed. */
export function crc32(bytes: Uint8Array, seed: number = 0): number {
  return bytes.length <= SHORT_CRC_BYTES_MAX
    ? shortCrc32(bytes, seed)
    : longCrc32(bytes, seed >>> 0);
}
