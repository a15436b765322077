/** Browser shim for the parts of `node:zlib` that simulated nodes use. */

const table = Uint32Array.from({ length: 256 }, (_, byte) => {
  let rest = byte;
  for (let bit = 0; bit < 8; bit += 1) rest = (rest >>> 1) ^ (rest & 1 ? 0xedb88320 : 0);
  return rest;
});

/** Returns the CRC-32 of bytes or UTF-8 text, continuing from `seed`. */
export function crc32(data: Uint8Array | string, seed = 0): number {
  const bytes = typeof data === 'string' ? Buffer.from(data) : data;
  let crc = ~seed;
  for (let at = 0; at < bytes.length; at += 1) {
    crc = (crc >>> 8) ^ table[(crc ^ bytes[at]!) & 0xff]!;
  }
  return ~crc >>> 0;
}
