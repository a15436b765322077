/** CRC-32C, which etcd uses for its WAL and snapshot hash. zlib's CRC-32 is a different one. */

const POLYNOMIAL = 0x82f6_3b78;

const TABLE = new Uint32Array(256);
for (let byte = 0; byte < 256; byte += 1) {
  let bits = byte;
  for (let bit = 0; bit < 8; bit += 1)
    bits = (bits & 1) === 0 ? bits >>> 1 : (bits >>> 1) ^ POLYNOMIAL;
  TABLE[byte] = bits;
}

/** Returns the CRC-32C of `bytes`, continuing from the checksum `before`. */
export function crc32c(bytes: Buffer, before = 0): number {
  let sum = ~before;
  for (let offset = 0; offset < bytes.length; offset += 1) {
    sum = TABLE[(sum ^ bytes[offset]!) & 0xff]! ^ (sum >>> 8);
  }
  return ~sum >>> 0;
}
