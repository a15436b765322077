/** Prefixes of binary keys. */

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
