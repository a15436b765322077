/**
 * CRC-32C, which etcd uses for its WAL and snapshot hash. zlib's CRC-32 is a different one.
 *
 * Source: Kounavis and Berry's slicing, here by 16 bytes. Its look-ups are independent.
 */

const POLYNOMIAL = 0x82f6_3b78;

const SLICE_BYTES = 16;

/** Entry `256 * n + byte` is the remainder of that byte followed by n zero bytes. */
const TABLE = new Int32Array(256 * SLICE_BYTES);
for (let byte = 0; byte < 256; byte += 1) {
  let bits = byte;
  for (let bit = 0; bit < 8; bit += 1)
    bits = (bits & 1) === 0 ? bits >>> 1 : (bits >>> 1) ^ POLYNOMIAL;
  TABLE[byte] = bits;
}
for (let at = 256; at < TABLE.length; at += 1) {
  const shorter = TABLE[at - 256]!;
  TABLE[at] = TABLE[shorter & 0xff]! ^ (shorter >>> 8);
}

/** Returns the CRC-32C of `bytes`, continuing from the checksum `before`. */
export function crc32c(bytes: Buffer, before = 0): number {
  const { length } = bytes;
  const words = new DataView(bytes.buffer, bytes.byteOffset, length);
  let sum = ~before;
  let offset = 0;
  for (; offset + SLICE_BYTES <= length; offset += SLICE_BYTES) {
    sum =
      remainder(words.getInt32(offset, true) ^ sum, 12) ^
      remainder(words.getInt32(offset + 4, true), 8) ^
      remainder(words.getInt32(offset + 8, true), 4) ^
      remainder(words.getInt32(offset + 12, true), 0);
  }
  for (; offset < length; offset += 1) sum = TABLE[(sum ^ bytes[offset]!) & 0xff]! ^ (sum >>> 8);
  return ~sum >>> 0;
}

/** Returns the remainder of a little-endian word that `zeroCount` zero bytes follow. */
function remainder(word: number, zeroCount: number): number {
  const row = 256 * zeroCount;
  return (
    TABLE[row + 768 + (word & 0xff)]! ^
    TABLE[row + 512 + ((word >>> 8) & 0xff)]! ^
    TABLE[row + 256 + ((word >>> 16) & 0xff)]! ^
    TABLE[row + (word >>> 24)]!
  );
}
