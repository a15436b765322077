/**
 * The one queue of all reads that bring the store's pages into memory on I/O threads. They start in
 * the order of FetchFor, and then of arrival.
 *
 * A read that has begun cannot be interrupted, and one of large values can take seconds. So a write
 * that finds THREADS_MAX threads busy with other reads takes the remaining one. The WAL then waits
 * for that lookup at most, which reads no values.
 */

import { FetchFor } from '../../../include/kvstore.ts';

/** Node.js has four I/O threads, and the WAL needs one. */
const THREADS_MAX = 3;

/** Keys that one I/O thread looks up at a time. */
const KEYS_MAX = 64;

const waiting: (() => void)[][] = Object.values(FetchFor).map(() => []);
/** The purpose of each read that occupies a thread. */
const running: FetchFor[] = [];

/** Queues a read that occupies one I/O thread. */
export function queueRead(purpose: FetchFor, read: () => Promise<unknown>): Promise<unknown> {
  return new Promise((resolve) => {
    const run = async (): Promise<void> => {
      running.push(purpose);
      try {
        await read();
      } finally {
        running.splice(running.indexOf(purpose), 1);
        startReads();
      }
    };
    waiting[purpose]!.push(() => resolve(run()));
    startReads();
  });
}

/** Queues the lookups of keys in batches, between which more urgent reads can start. */
export function queueKeys(
  purpose: FetchFor,
  keys: readonly Buffer[],
  lookUp: (batch: Buffer[]) => Promise<unknown>,
): Promise<unknown> {
  const reads: Promise<unknown>[] = [];
  for (let start = 0; start < keys.length; start += KEYS_MAX)
    reads.push(queueRead(purpose, () => lookUp(keys.slice(start, start + KEYS_MAX))));
  return Promise.all(reads);
}

function startReads(): void {
  if (!running.includes(FetchFor.Write)) waiting[FetchFor.Write]!.shift()?.();
  for (const reads of waiting)
    while (reads.length > 0 && running.length < THREADS_MAX) reads.shift()!();
}
