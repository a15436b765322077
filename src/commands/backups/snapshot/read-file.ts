/** Reads parts of a snapshot file. */

import { createReadStream } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';

/** Bytes read at once. */
const READ_BYTES = 1024 * 1024;

/** Returns up to `sizeBytes` bytes at an offset. */
export async function readAt(file: FileHandle, offset: number, sizeBytes: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(
    Buffer.alloc(sizeBytes),
    0,
    sizeBytes,
    Math.max(0, offset),
  );
  return buffer.subarray(0, bytesRead);
}

/** Streams the file's bytes from `start` up to but excluding `end`. */
export function readPart(path: string, start: number, end: number): AsyncIterable<Buffer> {
  return createReadStream(path, { start, end: end - 1, highWaterMark: READ_BYTES });
}
