/** The bytes of a simulated file. They grow in place while the buffer has spare capacity. */

/** A file's bytes. The buffer's spare capacity is zero-filled. */
export type Content = { buffer: Buffer; sizeBytes: number };

/** Creates file content from a copy of `bytes`. */
export function contentFrom(bytes: Buffer): Content {
  return { buffer: Buffer.from(bytes), sizeBytes: bytes.length };
}

/** Returns the bytes without copying them. They are valid until the next `put`. */
export function bytesOf({ buffer, sizeBytes }: Content): Buffer {
  return buffer.subarray(0, sizeBytes);
}

/** Writes bytes at an offset, growing the buffer if necessary. */
export function put(content: Content, offset: number, bytes: Buffer): void {
  const end = offset + bytes.length;
  if (content.buffer.length < end) {
    const used = bytesOf(content);
    content.buffer = Buffer.alloc(2 * end);
    used.copy(content.buffer);
  }
  bytes.copy(content.buffer, offset);
  content.sizeBytes = Math.max(content.sizeBytes, end);
}
