/** Copies the short keys and records that most reads return. */

/** Up to this many bytes, a loop is faster than creating a view and calling native code. */
const LOOP_BYTES_MAX = 64;

/** Fills `target` with the bytes of `source` from `start` on, and returns it. */
export function copyFrom(source: Uint8Array, start: number, target: Buffer): Buffer {
  const { length } = target;
  if (length > LOOP_BYTES_MAX) target.set(source.subarray(start, start + length));
  else for (let at = 0; at < length; at += 1) target[at] = source[start + at]!;
  return target;
}
