/**
 * Sizes LMDB's memory map to the address space that the process has.
 *
 * lmdb-js 3.5 crashes with SIGSEGV when mmap fails, whether it opens a file or enlarges the map
 * during a transaction, so both are checked beforehand.
 */

import { StoreError } from '../../../include/kvstore.ts';
import { mappableBytes, RUNTIME_BYTES } from '../../base/mappable-bytes.ts';

const MIB = 1024 * 1024;

/** The map's size where address space is plentiful: twice the largest quota, so it never moves. */
export const MAP_BYTES_MAX: number = 2 ** 40;

/** The least space beyond the file that a map is opened with. */
const GROWTH_BYTES_MIN = 4 * MIB;

/**
 * The share of the spare address space that a map takes for growth. The rest is left for the heap,
 * for the map of an incoming snapshot, and for a larger map later.
 */
const GROWTH_SHARE = 1 / 4;

/** LMDB rounds the size of an enlarged map up by at most this much, over all enlargements. */
const ROUNDING_BYTES = 4 * MIB;

/**
 * Returns the size of the map to open a file with.
 *
 * @param availableBytes see mappableBytes
 * @throws StoreError if the file does not fit
 */
export function chooseMapBytes(path: string, fileBytes: number, availableBytes: number): number {
  const growthBytes = (availableBytes - fileBytes) * GROWTH_SHARE;
  if (growthBytes < GROWTH_BYTES_MIN) {
    throw addressSpaceError(
      'open',
      path,
      fileBytes + GROWTH_BYTES_MIN / GROWTH_SHARE,
      availableBytes,
    );
  }
  return Math.min(MAP_BYTES_MAX, Math.floor((fileBytes + growthBytes) / MIB) * MIB);
}

/**
 * Checks that LMDB can enlarge its map, if the next transaction needs that. Each time the file
 * outgrows the map, LMDB maps twice the file's size, and keeps the earlier maps.
 *
 * @param endBytes the largest size that the file can reach in the transaction
 * @throws StoreError
 */
export function checkMapGrowth(path: string, mapBytes: number, endBytes: number): void {
  if (endBytes < mapBytes) return;
  // Several enlargements at least double each time, so they add up to less than twice the last.
  const neededBytes = (endBytes < 2 * mapBytes ? 2 : 4) * endBytes + ROUNDING_BYTES;
  const availableBytes = mappableBytes();
  if (neededBytes > availableBytes)
    throw addressSpaceError('enlarge', path, neededBytes, availableBytes);
}

function addressSpaceError(
  action: string,
  path: string,
  neededBytes: number,
  availableBytes: number,
): StoreError {
  const needed = `its memory map needs ${Math.ceil(neededBytes / MIB)} MiB of address space`;
  const available = `${Math.floor(availableBytes / MIB)} MiB are available`;
  const kept = `${RUNTIME_BYTES / MIB} MiB of the limit are kept for the runtime`;
  const remedy = 'raise the limit (ulimit -v, or LimitAS in systemd) and restart';
  const message = `cannot ${action} the store ${path}: ${needed}, but ${available} (${kept})`;
  return new StoreError(`${message}; ${remedy}`, path);
}
