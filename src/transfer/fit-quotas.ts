/**
 * Fits a bulk write into the cluster's prefix quotas. If its end state exceeds one, it is rejected
 * before it starts. If only a state on the way does, the writes that free space go first.
 */

import type { Client, OperatorClient } from '../../include/client.ts';
import type { QuotaStatus } from '../../include/kvstore.ts';
import { ErrorCode, KvorumError, Retry } from '../../include/rpc.ts';
import { hasCode } from '../base/errors.ts';
import { hasPrefix } from '../base/key-prefix.ts';
import { printable } from '../base/printable.ts';
import { outwaitRateLimit } from '../client/operations/retry.ts';
import { patientPages } from './patient-pages.ts';
import { keyName } from './write-batch.ts';

/** Bytes of keys under quotas beyond which the end state is not checked in advance. */
const PLANNED_BYTES_MAX = 64 * 1024 * 1024;

/** The memory of a planned key, apart from its bytes. */
const PLANNED_KEY_BYTES = 64;

/** Concurrent reads of stored values. One transaction could exceed the cluster's limits. */
const READ_KEYS_MAX = 16;

/** A write of a key. Without a value, it deletes the key. */
export type PlannedWrite = { readonly key: Buffer; readonly value: Buffer | undefined };

/**
 * Checks the end state of the writes against the quotas that the user may see.
 *
 * @param writes read only if there is a quota
 * @throws KvorumError QuotaExceeded
 */
export async function checkEndState(
  client: OperatorClient,
  writes: AsyncIterable<PlannedWrite>,
  signal: AbortSignal,
): Promise<void> {
  const quotas = await enforcedQuotas(client);
  if (quotas.length === 0) return;
  const sizes = new Map<string, number>();
  const touched = new Set<QuotaStatus>();
  let plannedBytes = 0;
  for await (const { key, value } of writes) {
    const own = quotas.filter(({ prefix }) => hasPrefix(key, prefix));
    if (own.length === 0) continue;
    for (const quota of own) touched.add(quota);
    sizes.set(keyName(key), value === undefined ? 0 : key.length + value.length);
    plannedBytes += PLANNED_KEY_BYTES + key.length;
    if (plannedBytes > PLANNED_BYTES_MAX) return;
  }
  for (const quota of touched) await checkQuota(client, quota, sizes, signal);
}

async function enforcedQuotas(client: OperatorClient): Promise<readonly QuotaStatus[]> {
  try {
    const { quotas } = await client.quotas();
    return quotas.filter((each) => !each.isLogOnly && each.hardKeys + each.hardBytes > 0);
  } catch (error) {
    // If the reason concerns the writes too, they report it.
    if (error instanceof KvorumError && error.retry === Retry.Never) return [];
    throw error;
  }
}

/** @param sizes the bytes of each written key and its value in the end; 0 for a deleted key */
async function checkQuota(
  client: Client,
  { prefix, hardKeys, hardBytes, usedKeys, usedBytes }: QuotaStatus,
  sizes: ReadonlyMap<string, number>,
  signal: AbortSignal,
): Promise<void> {
  const levels = { keys: [usedKeys, hardKeys], bytes: [usedBytes, hardBytes] } as const;
  const end = { keys: usedKeys, bytes: usedBytes };
  const excess = (): 'keys' | 'bytes' | undefined =>
    (['keys', 'bytes'] as const).find(
      (unit) => levels[unit][1] > 0 && end[unit] > Math.max(...levels[unit]),
    );
  const prefixName = keyName(prefix);
  for (const [name, sizeBytes] of sizes) {
    if (sizeBytes === 0 || !name.startsWith(prefixName)) continue;
    end.keys += 1;
    end.bytes += sizeBytes;
  }
  if (excess() === undefined) return;
  for await (const { kvs } of patientPages(client, prefix, { prefix: true, signal })) {
    for (const { key, value } of kvs) {
      if (!sizes.has(keyName(key))) continue;
      end.keys -= 1;
      end.bytes -= key.length + value.length;
    }
  }
  const unit = excess();
  if (unit === undefined) return;
  throw new KvorumError(
    ErrorCode.QuotaExceeded,
    `kvorum: prefix quota exceeded: "${printable(prefix)}" would hold ${end[unit]} ${unit}, and ` +
      `the limit is ${levels[unit][1]}; nothing was written: delete keys or raise the quota`,
  );
}

/**
 * Runs `write`. If a quota rejects it, runs `free`, and then `write` once more.
 *
 * @param free makes only the writes that free space, and returns their number
 */
export async function freeingSpace<T>(
  write: () => Promise<T>,
  free: () => Promise<number>,
): Promise<T> {
  try {
    return await write();
  } catch (error) {
    const cause = error instanceof Error ? (error.cause ?? error) : error;
    if (!hasCode(cause, ErrorCode.QuotaExceeded)) throw error;
    // Whatever prevents the freeing, the quota is the reason why the operation fails.
    if ((await free().catch(() => 0)) === 0) throw error;
    return write();
  }
}

/** Yields the pairs whose value is shorter than the stored one. */
export async function* shrinking<Pair extends { readonly key: Buffer; readonly value: Buffer }>(
  client: Client,
  pairs: AsyncIterable<Pair>,
  signal: AbortSignal,
): AsyncGenerator<Pair> {
  const select = async (group: readonly Pair[]): Promise<Pair[]> => {
    const stored = await Promise.all(
      group.map(({ key }) => outwaitRateLimit(client, signal, () => client.get(key, { signal }))),
    );
    return group.filter(({ value }, at) => value.length < (stored[at]?.value.length ?? 0));
  };
  const group: Pair[] = [];
  for await (const pair of pairs) {
    if (group.push(pair) === READ_KEYS_MAX) yield* await select(group.splice(0));
  }
  yield* await select(group);
}
