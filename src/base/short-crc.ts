/**
 * zlib's CRC-32 for short inputs, where JavaScript is faster than the native call. Leases,
 * deletions and most key records are that short.
 *
 * It consumes four bytes per step ("slicing by four"): table n holds the remainder of each byte
 * followed by n zero bytes.
 */

/** The longest input for which `shortCrc32` is faster than a native call. */
export const SHORT_CRC_BYTES_MAX = 96;

/** The CRC-32 polynomial, least significant bit first. */
const POLYNOMIAL = 0xedb8_8320;

/** Four tables of 256 entries. */
const TABLES = Int32Array.from({ length: 4 * 256 }, (_, slot) => {
  let remainder = slot & 0xff;
  for (let bits = 8 * (1 + (slot >> 8)); bits > 0; bits -= 1) {
    remainder = (remainder >>> 1) ^ (remainder & 1 ? POLYNOMIAL : 0);
  }
  return remainder;
});

/** Returns the same number as `zlib.crc32(bytes, seed)`. */
export function shortCrc32(bytes: Uint8Array, seed: number): number {
  const { length } = bytes;
  let crc = ~seed;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    crc =
      TABLES[0x300 + ((crc & 0xff) ^ bytes[at]!)]! ^
      TABLES[0x200 + (((crc >>> 8) & 0xff) ^ bytes[at + 1]!)]! ^
      TABLES[0x100 + (((crc >>> 16) & 0xff) ^ bytes[at + 2]!)]! ^
      TABLES[(crc >>> 24) ^ bytes[at + 3]!]!;
  }
  for (; at < length; at += 1) crc = TABLES[(crc & 0xff) ^ bytes[at]!]! ^ (crc >>> 8);
  return ~crc >>> 0;
}
