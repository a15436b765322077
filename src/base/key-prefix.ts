/** Prefixes and neighbours of binary keys. */

/** The smallest key. As a range end, it means all keys from the start on. */
export const FIRST_KEY: Buffer = Buffer.from([0]);

/** Returns the key that immediately follows `key` in sort order. */
export function keyAfter(key: Buffer): Buffer {
  return Buffer.concat([key, FIRST_KEY]);
}

/** Returns whether a key starts with a prefix. For short keys, a loop beats Buffer.compare. */
export function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  if (key.length < prefix.length) return false;
  for (let offset = prefix.length - 1; offset >= 0; offset -= 1) {
    if (key[offset] !== prefix[offset]) return false;
  }
  return true;
}

/** Returns the first key after all keys with a prefix, or undefined if there is none. */
export function keyAfterPrefix(prefix: Buffer): Buffer | undefined {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  if (last < 0) return undefined;
  const end = Buffer.from(prefix.subarray(0, last + 1));
  end[last]! += 1;
  return end;
}
