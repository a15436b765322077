/**
 * Measures how defragmentation affects a client of a single node. The store is filled, a quarter of
 * its keys are overwritten, and a compaction frees their old values. During the Defragment call,
 * the client repeatedly puts and gets its own key through etcd's JSON API.
 */

import { Operation } from '../../support/wire/wire.ts';
import { askAll, type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { post } from './etcd.ts';
import { type Bystander, type Noticed, notice, type PairTimes } from './notice.ts';

/** The longest that any request may take during kvorum's defragmentation. */
export const DEFRAGMENT_TARGET_MS = 100;

/** Such a value fills a page of kvorum's store. Smaller ones make the fill take minutes. */
const VALUE_BYTES = 3_900;

/** Bytes that one key occupies in kvorum's store, roughly. */
const STORED_BYTES_PER_KEY = 4_250;

/** Request timeout. It is long because etcd serves no request while it defragments. */
const ANSWER_MS_MAX = 600_000;

const CLIENT: Bystander = {
  nextKey: () => Buffer.from('other'),
  nextValue: () => Buffer.alloc(256, 'v'),
  pauseMs: 0,
  timeoutMs: ANSWER_MS_MAX,
};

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

  const { times: before } = await notice(port, CLIENT, () => sleep(windowMs));
  const beforeBytes = Number((await call('status')).dbSize);
  const noticed = await notice(port, CLIENT, () => call('defragment'));
  const afterBytes = Number((await call('status')).dbSize);
  return { ...noticed, before, beforeBytes, afterBytes };
}
