/**
 * Returns the C allocator's free pages to the system.
 *
 * On its own, glibc shrinks a heap only from its end, so one live buffer keeps all freed memory
 * below it resident. malloc_trim(3) releases that. Node.js has no binding for it, so it is called
 * through the optional package koffi. Without that package or without glibc, nothing is trimmed.
 */

import { promisify } from 'node:util';
import { type Clock, createSystemClock } from '../../base/clock.ts';
import { anonymousBytes } from '../../base/memory-use.ts';

/** Milliseconds between trims. */
export const TRIM_MS = 5_000;

/** A process is busy while it uses more than this fraction of one core. */
export const BUSY_CORES = 0.25;

/** A larger process is not trimmed while it is busy, because it would need the pages again. */
export const BUSY_BYTES_MAX: number = 160 * 1024 * 1024;

type MallocTrim = (padBytes: number) => Promise<number>;

let loading: Promise<MallocTrim | undefined> | undefined;
let running: Promise<boolean> | undefined;

/**
 * Trims the allocator on Node's thread pool, or joins the trim in progress, so that the WAL always
 * finds a free thread. Resolves with whether memory was released, and never rejects.
 */
export function trimAllocator(): Promise<boolean> {
  loading ??= loadMallocTrim();
  running ??= loading
    .then(async (mallocTrim) => (await mallocTrim?.(0)) === 1)
    .catch(() => false)
    .finally(() => {
      running = undefined;
    });
  return running;
}

async function loadMallocTrim(): Promise<MallocTrim | undefined> {
  // Other systems may search the working directory for the library.
  if (process.platform !== 'linux') return undefined;
  const { default: koffi } = await import('koffi');
  const libc = koffi.load('libc.so.6');
  return promisify<number, number>(libc.func('int malloc_trim(size_t pad)').async);
}

/** The process that keepTrimming measures and trims. */
export type TrimmedProcess = {
  /** Returns the CPU time of all threads so far. */
  readonly cpuMs: () => number;
  readonly sizeBytes: () => number;
  readonly trim: () => unknown;
};

const THIS_PROCESS: TrimmedProcess = {
  cpuMs: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  sizeBytes: anonymousBytes,
  trim: trimAllocator,
};

/** Trims every TRIM_MS, unless the process is both busy and large. The server must own it. */
export function keepTrimming(
  clock: Pick<Clock, 'every'> = createSystemClock(),
  target: TrimmedProcess = THIS_PROCESS,
): void {
  // The first trim loads the addon, which may be impossible later, when descriptors are short.
  target.trim();
  let lastCpuMs = target.cpuMs();
  clock.every(TRIM_MS, () => {
    const cpuMs = target.cpuMs();
    const isBusy = cpuMs - lastCpuMs > BUSY_CORES * TRIM_MS;
    lastCpuMs = cpuMs;
    if (!isBusy || target.sizeBytes() <= BUSY_BYTES_MAX) target.trim();
  });
}
