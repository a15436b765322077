/** Copies the arguments of a write that is sent later, because the caller may reuse its buffers. */

/** Copies bytes, and the arrays and plain objects around them. A signal stays as it is. */
export function withCopiedBuffers<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value;
  if (ArrayBuffer.isView(value)) {
    return Buffer.from(new Uint8Array(value.buffer, value.byteOffset, value.byteLength)) as T;
  }
  if (Array.isArray(value)) return value.map(withCopiedBuffers) as T;
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  const copy: T = { ...value };
  for (const name in copy) if (name !== 'signal') copy[name] = withCopiedBuffers(copy[name]);
  return copy;
}
