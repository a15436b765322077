/**
 * Measures the free address space. Two things limit a mapping: RLIMIT_AS (`ulimit -v`), and the
 * kernel's address width, which is 39 bits (512 GiB) on many arm64 boards. Both are read from
 * /proc. Without /proc, the address space is taken to be unlimited.
 */

import { readProcSelf, statusBytes } from './proc-self.ts';

/** Address space under RLIMIT_AS that no map may take: heaps and threads need it. */
export const RUNTIME_BYTES: number = 1024 * 1024 * 1024;

/** The contents of the files of /proc/self with these names; empty if they cannot be read. */
export type ProcFiles = { readonly limits: string; readonly status: string; readonly maps: string };

/** Returns the size of the largest map that this process can make now. */
export function mappableBytes({ limits, status, maps }: ProcFiles = readProcFiles()): number {
  const limitBytes = Number(/^Max address space +(\d+)/m.exec(limits)?.[1] ?? Infinity);
  const usedBytes = statusBytes('VmSize', status) ?? 0;
  return Math.max(0, Math.min(limitBytes - usedBytes - RUNTIME_BYTES, largestGapBytes(maps)));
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
  return {
    limits: readProcSelf('limits'),
    status: readProcSelf('status'),
    maps: readProcSelf('maps'),
  };
}
