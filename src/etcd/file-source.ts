/** Exposes a file as a ByteSource. Reads are synchronous, so the caller must be able to block. */

import { fstatSync, readSync } from 'node:fs';
import type { ByteSource } from '../../include/etcd-files.ts';
import { openFileNow } from '../base/open-file.ts';
import { reportStartProgress } from '../base/start-progress.ts';
import { corruptFileError } from './corruption.ts';

/** Bounds of the read-ahead size, which doubles while reads are sequential. */
const AHEAD_BYTES_MIN = 4_096;
const AHEAD_BYTES_MAX = 512 * 1024;

/** Opens a file, passes it to `use`, and closes it afterwards. @throws file system errors */
export async function withFile<T>(
  path: string,
  use: (file: ByteSource) => T | Promise<T>,
): Promise<T> {
  using descriptor = openFileNow(path, 'r');
  return await use(createSource(descriptor.fd, fstatSync(descriptor.fd).size));
}

/**
 * Adds read-ahead: most pages are adjacent, and a system call per page costs more than the read.
 */
export function createSource(descriptor: number, sizeBytes: number): ByteSource {
  let ahead = Buffer.alloc(0);
  let aheadOffset = 0;
  let aheadBytes = AHEAD_BYTES_MIN;
  const read = (offset: number, requestedBytes: number): Buffer => {
    const start = offset - aheadOffset;
    if (start >= 0 && start + requestedBytes <= ahead.length) {
      return ahead.subarray(start, start + requestedBytes);
    }
    const isSequential = start >= 0 && start <= ahead.length;
    aheadBytes = isSequential ? Math.min(2 * aheadBytes, AHEAD_BYTES_MAX) : AHEAD_BYTES_MIN;
    const restBytes = Math.max(requestedBytes, sizeBytes - offset);
    ahead = readExactly(
      descriptor,
      offset,
      Math.min(restBytes, Math.max(requestedBytes, aheadBytes)),
    );
    aheadOffset = offset;
    return ahead.subarray(0, requestedBytes);
  };
  return { sizeBytes, read };
}

function readExactly(descriptor: number, offset: number, sizeBytes: number): Buffer<ArrayBuffer> {
  const bytes = Buffer.allocUnsafeSlow(sizeBytes);
  for (let end = 0; end < sizeBytes;) {
    const readBytes = readSync(descriptor, bytes, end, sizeBytes - end, offset + end);
    reportStartProgress();
    if (readBytes === 0) throw corruptFileError('the file was truncated while it was being read');
    end += readBytes;
  }
  return bytes;
}
