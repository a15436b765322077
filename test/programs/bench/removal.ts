/**
 * Measures how a large removal affects a client: one request deletes all keys under a prefix, and a
 * compaction then removes their history. Meanwhile the client repeatedly puts and gets its own key
 * through etcd's JSON API, which both systems serve.
 */

import { KEY_PREFIX } from '../../support/wire/wire.ts';
import { type Bench, fill, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { post } from './etcd.ts';

/** Polling interval for the end of the deletion, whose request can time out in etcd. */
const LOOK_MS = 20;

/** Request timeout. It is long because etcd serves no request until the deletion has finished. */
export const ANSWER_MS_MAX = 600_000;

const KEY = base64('other');
const VALUE = base64('v'.repeat(256));
const PREFIX = { key: base64(KEY_PREFIX), range_end: base64(behind(KEY_PREFIX)) };

/** Latencies of a put followed by a get. */
export type PairTimes = {
  readonly count: number;
  /** Pairs in which a request failed or timed out. */
  readonly failedCount: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly worstMs: number;
  /** The longest single request. */
  readonly longestRequestMs: number;
};

/** The duration of an event, and the client's latencies during it. */
export type Noticed = { readonly eventMs: number; readonly times: PairTimes };

/** The client's latencies before and during a removal. */
export type Removal = {
  readonly before: PairTimes;
  readonly deletion: Noticed;
  readonly compaction: Noticed;
};

/** Fills a fresh cluster, then deletes and compacts all keys. */
export async function measureRemoval(bench: Bench, cluster: Cluster): Promise<Removal> {
  await fill(bench, cluster, bench.options.restartKeyCount);
  const leaderSlot = await cluster.settled();
  const port = cluster.etcdPorts[leaderSlot]!;
  const tell = ({ eventMs, times }: Noticed, what: string): void => {
    const took = `${(eventMs / 1_000).toFixed(1)} s`;
    const worst = `put and get ${times.p50Ms.toFixed(1)} ms, worst ${times.worstMs.toFixed(1)} ms`;
    progress(`${cluster.system.name}: ${what} takes ${took}; ${worst}`);
  };
  const { times: before } = await notice(port, () => sleep(2 * bench.options.windowMs));
  const deletion = await notice(port, () => deleteAll(port));
  tell(deletion, 'a deletion');
  await sleep(bench.options.warmupMs);
  const { header } = await ask(port, 'range', { key: KEY });
  const { revision } = header as { readonly revision: string };
  const compact = (): Promise<void> => cluster.compact(leaderSlot, Number(revision));
  const compaction = await notice(port, compact);
  tell(compaction, 'a compaction');
  return { before, deletion, compaction };
}

/** Measures puts and gets while an event runs. */
export async function notice(port: number, event: () => Promise<unknown>): Promise<Noticed> {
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
  const at = (part: number): number => pairMs[Math.floor(part * (pairMs.length - 1))]!;
  const percentiles = { p50Ms: at(0.5), p99Ms: at(0.99), worstMs: at(1) };
  const times = { count: pairMs.length, failedCount, longestRequestMs, ...percentiles };
  return { eventMs: endedMs - startedMs, times };
}

async function deleteAll(port: number): Promise<void> {
  // The deletion continues even if the request times out.
  await ask(port, 'deleterange', PREFIX).catch(() => undefined);
  for (;;) {
    const found = await ask(port, 'range', { ...PREFIX, count_only: true });
    if (Number(found.count ?? 0) === 0) return;
    await sleep(LOOK_MS);
  }
}

function ask(port: number, path: string, body: object): Promise<Record<string, unknown>> {
  return post(port, `/v3/kv/${path}`, body, ANSWER_MS_MAX);
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

/** Returns the first string after all strings with this prefix. */
function behind(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}
