/** Load generator for `kvorum check`: sends paced, concurrent puts and measures their latency. */

import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../../include/client.ts';
import { messageOf } from '../../base/errors.ts';

/** The size, concurrency and pace of the puts. */
export type PutLoad = {
  /** Prefix of the random keys. */
  readonly prefix: string;
  /** Number of random bytes after the prefix. */
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** Maximum number of puts in flight. */
  readonly concurrency: number;
  /** Given the puts started so far, returns how many should have started, or undefined to stop. */
  readonly due: (startedCount: number) => number | undefined;
  readonly signal: AbortSignal;
};

/** Throughput, latency and failures of a finished load. */
export type PutStats = {
  readonly perSecond: number;
  readonly slowestSeconds: number;
  readonly deviationSeconds: number;
  /** Number of failed puts by error message. */
  readonly failures: ReadonlyMap<string, number>;
};

/** Interval between calls to `due`, in milliseconds. */
const POLL_MS = 5;

/** Sends puts as they become due until the load ends, and returns the measurements. */
export async function putAll(client: Client, load: PutLoad): Promise<PutStats> {
  const { prefix, keyBytes, valueBytes, concurrency, due, signal } = load;
  const value = Buffer.alloc(valueBytes);
  const times: number[] = [];
  const failures = new Map<string, number>();
  let startedCount = 0;
  let inFlight = 0;
  let onEnded = (): void => {};
  const putOne = async (): Promise<void> => {
    const key = Buffer.concat([Buffer.from(prefix), randomBytes(keyBytes)]);
    const startMs = performance.now();
    try {
      await client.put(key, value);
      times.push((performance.now() - startMs) / 1_000);
    } catch (cause) {
      const reason = messageOf(cause);
      failures.set(reason, (failures.get(reason) ?? 0) + 1);
    }
    inFlight -= 1;
    onEnded();
  };
  const ended = (): Promise<void> => {
    return new Promise((resolve) => {
      onEnded = resolve;
    });
  };

  const startMs = performance.now();
  for (let wanted = due(0); wanted !== undefined; wanted = due(startedCount)) {
    signal.throwIfAborted();
    for (; startedCount < wanted && inFlight < concurrency; startedCount += 1) {
      inFlight += 1;
      void putOne();
    }
    await (inFlight === concurrency ? ended() : pause(POLL_MS));
  }
  while (inFlight > 0) await ended();
  return { ...summary(times, (performance.now() - startMs) / 1_000), failures };
}

function summary(times: readonly number[], elapsedSeconds: number): Omit<PutStats, 'failures'> {
  const mean = times.reduce((sum, time) => sum + time, 0) / Math.max(1, times.length);
  const squares = times.reduce((sum, time) => sum + (time - mean) ** 2, 0);
  return {
    perSecond: times.length / elapsedSeconds,
    slowestSeconds: times.reduce((most, time) => Math.max(most, time), 0),
    deviationSeconds: Math.sqrt(squares / Math.max(1, times.length)),
  };
}
