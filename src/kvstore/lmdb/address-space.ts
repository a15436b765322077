/**
 * Sizes LMDB's memory map to the address space that the process has.
 *
 * lmdb-js 3.5.6 crashes with SIGSEGV when mmap fails, whether it opens a file or enlarges the map
 * during a transaction, so both are checked beforehand. Two things limit a mapping:
 * RLIMIT_AS (`ulimit -v`), and the kernel's address width, which is 39 bits (512 GiB) on many arm64
 * boards. Both are read from /proc. Without /proc, the address space is taken to be unlimited.
 */

import { readFileSync } from 'node:fs';
import { StoreError } from '../../../include/kvstore.ts';

const MIB = 1024 * 1024;

/** The map's size where address space is plentiful: twice the largest quota, so it never moves. */
export const MAP_BYTES_MAX: number = 2 ** 40;

/** Address space under RLIMIT_AS that no map may take: heaps and threads need it. */
export const RUNTIME_BYTES: number = 1024 * MIB;

/** The least space beyond the file that a map is opened with. */
const GROWTH_BYTES_MIN = 4 * MIB;

/**
 * The share of the spare address space that a map takes for growth. The rest is left for the heap,
 * for the map of an incoming snapshot, and for a larger map later.
 */
const GROWTH_SHARE = 1 / 4;

/** LMDB rounds the size of an enlarged map up by at most this much, over all enlargements. */
const ROUNDING_BYTES = 4 * MIB;

/** The contents of the files of /proc/self with these names; empty if they cannot be read. */
export type ProcFiles = { readonly limits: string; readonly status: string; readonly maps: string };

/** Returns the size of the largest map that this process can make now. */
export function mappableBytes({ limits, status, maps }: ProcFiles = readProcFiles()): number {
  const limitBytes = Number(/^Max address space +(\d+)/m.exec(limits)?.[1] ?? Infinity);
  const usedBytes = 1024 * Number(/^VmSize:\s+(\d+) kB/m.exec(status)?.[1] ?? 0);
  return Math.max(0, Math.min(limitBytes - usedBytes - RUNTIME_BYTES, largestGapBytes(maps)));
}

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

/** Returns the largest unmapped range below the main stack, which ends the user address space. */
function largestGapBytes(maps: string): number {
  let largest = 0;
  let lastEnd = 0;
  for (const [line, start, end] of maps.matchAll(/^([0-9a-f]+)-([0-9a-f]+) .*$/gm)) {
    largest = Math.max(largest, Number.parseInt(start!, 16) - lastEnd);
    if (line.endsWith(' [stack]')) return largest;
    lastEnd = Number.parseInt(end!, 16);
  }
  return Infinity;
}

function readProcFiles(): ProcFiles {
  return { limits: readProc('limits'), status: readProc('status'), maps: readProc('maps') };
}

function readProc(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, 'latin1');
  } catch {
    return '';
  }
}
