/** Measures what a client notices of an event: it puts and gets keys through etcd's JSON API. */

import { sleep } from './bench.ts';
import { post } from './etcd.ts';

/** The client that runs during an event. */
export type Bystander = {
  /** Returns the key of the next request. */
  readonly nextKey: () => Buffer;
  readonly nextValue: () => Buffer;
  /** The pause after each pair of requests. */
  readonly pauseMs: number;
  readonly timeoutMs: number;
};

/** Latencies of a put followed by a get. */
export type PairTimes = {
  /** Pairs in which a request failed or timed out. */
  readonly failedCount: number;
  readonly p99Ms: number;
  /** The longest single request. */
  readonly longestRequestMs: number;
};

/** The duration of an event, and the client's latencies during it. */
export type Noticed = { readonly eventMs: number; readonly times: PairTimes };

/** Measures puts and gets while an event runs. */
export async function notice(
  port: number,
  { nextKey, nextValue, pauseMs, timeoutMs }: Bystander,
  event: () => Promise<unknown>,
): Promise<Noticed> {
  const startedMs = performance.now();
  let endedMs = 0;
  const happening = event().finally(() => {
    endedMs = performance.now();
  });
  // Avoid an unhandled rejection: the promise is awaited below, possibly long after it fails.
  happening.catch(() => undefined);
  const pairMs: number[] = [];
  let failedCount = 0;
  let longestRequestMs = 0;
  const timed = (path: string, body: object): Promise<unknown> => {
    const beganMs = performance.now();
    return post(port, `/v3/kv/${path}`, body, timeoutMs).finally(() => {
      longestRequestMs = Math.max(longestRequestMs, performance.now() - beganMs);
    });
  };
  const putAndGet = async (): Promise<void> => {
    await timed('put', {
      key: nextKey().toString('base64'),
      value: nextValue().toString('base64'),
    });
    await timed('range', { key: nextKey().toString('base64') });
  };
  while (endedMs === 0) {
    const beganMs = performance.now();
    await putAndGet().catch(() => {
      failedCount += 1;
    });
    pairMs.push(performance.now() - beganMs);
    if (pauseMs > 0) await sleep(pauseMs);
  }
  await happening;
  pairMs.sort((a, b) => a - b);
  const p99Ms = pairMs[Math.ceil(0.99 * pairMs.length) - 1]!;
  return { eventMs: endedMs - startedMs, times: { failedCount, longestRequestMs, p99Ms } };
}
