/**
 * Measures how defragmentation affects a client of a single node. The store is filled, a quarter of
 * its keys are overwritten, and a compaction frees their old values. During the Defragment call,
 * the client repeatedly puts and gets its own key through etcd's JSON API.
 */

import { Operation } from '../../support/wire/wire.ts';
import { askAll, type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { post } from './etcd.ts';

/** The longest that any request may take during kvorum's defragmentation. */
export const DEFRAGMENT_TARGET_MS = 100;

/** Such a value fills a page of kvorum's store. Smaller ones make the fill take minutes. */
const VALUE_BYTES = 3_900;

/** Bytes that one key occupies in kvorum's store, roughly. */
const STORED_BYTES_PER_KEY = 4_250;

/** Request timeout. It is long because etcd serves no request while it defragments. */
const ANSWER_MS_MAX = 600_000;

const KEY = base64('other');
const VALUE = base64('v'.repeat(256));

/** Latencies of a put followed by a get. */
type PairTimes = {
  /** Pairs in which a request failed or timed out. */
  readonly failedCount: number;
  readonly p99Ms: number;
  /** The longest single request. */
  readonly longestRequestMs: number;
};

/** The duration of an event, and the client's latencies during it. */
type Noticed = { readonly eventMs: number; readonly times: PairTimes };

/** A defragmentation, and the client's latencies before it. */
export type Defragmentation = Noticed & {
  readonly before: PairTimes;
  readonly beforeBytes: number;
  readonly afterBytes: number;
};

/** Fills a fresh single-node cluster, frees part of its store, and defragments it. */
export async function measureDefragment(bench: Bench, cluster: Cluster): Promise<Defragmentation> {
  const { defragmentBytes, windowMs } = bench.options;
  const keyCount = Math.round(defragmentBytes / STORED_BYTES_PER_KEY);
  const port = cluster.etcdPorts[0]!;
  const call = (path: string) => post(port, `/v3/maintenance/${path}`, {}, ANSWER_MS_MAX);
  const write = (count: number): Promise<void> =>
    askAll(bench, cluster, { operation: Operation.Put, keyCount: count, firstKey: 0 }, VALUE_BYTES);

  await write(keyCount);
  await write(keyCount >> 2);
  const { header } = await call('status');
  await cluster.compact(0, Number((header as { readonly revision: string }).revision));
  progress(`${cluster.system.name}: ${keyCount} keys written`);

  const { times: before } = await notice(port, () => sleep(windowMs));
  const beforeBytes = Number((await call('status')).dbSize);
  const noticed = await notice(port, () => call('defragment'));
  const afterBytes = Number((await call('status')).dbSize);
  return { ...noticed, before, beforeBytes, afterBytes };
}

/** Measures puts and gets while an event runs. */
async function notice(port: number, event: () => Promise<unknown>): Promise<Noticed> {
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
    return ask(port, path, body).finally(() => {
      longestRequestMs = Math.max(longestRequestMs, performance.now() - beganMs);
    });
  };
  const putAndGet = async (): Promise<void> => {
    await timed('put', { key: KEY, value: VALUE });
    await timed('range', { key: KEY });
  };
  while (endedMs === 0) {
    const beganMs = performance.now();
    await putAndGet().catch(() => {
      failedCount += 1;
    });
    pairMs.push(performance.now() - beganMs);
  }
  await happening;
  pairMs.sort((a, b) => a - b);
  const p99Ms = pairMs[Math.floor(0.99 * (pairMs.length - 1))]!;
  return { eventMs: endedMs - startedMs, times: { failedCount, longestRequestMs, p99Ms } };
}

function ask(port: number, path: string, body: object): Promise<Record<string, unknown>> {
  return post(port, `/v3/kv/${path}`, body, ANSWER_MS_MAX);
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
