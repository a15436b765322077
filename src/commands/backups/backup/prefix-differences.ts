/** Compares a prefix or a key in a backup with a running cluster, in bounded memory. */

import { setImmediate } from 'node:timers/promises';
import type { Client, Page } from '../../../../include/client.ts';
import type { KeyValue } from '../../../../include/kvstore.ts';
import { hasPrefix } from '../../../base/key-prefix.ts';
import { outwaitRateLimit } from '../../../client/operations/retry.ts';
import { patientPages } from '../../../transfer/patient-pages.ts';

/** Leases whose existence is remembered. */
const LEASES_CACHED_MAX = 100_000;

/** What a restore can do to a key. It skips a key whose lease has ended, as it would be gone. */
export const DIFFERENCE_KINDS = ['create', 'update', 'delete', 'skip'] as const;

/** What a restore does to one key. */
export type Difference = {
  readonly kind: (typeof DIFFERENCE_KINDS)[number];
  readonly key: Buffer;
  /** The pair in the backup, if it has one. */
  readonly saved: KeyValue | undefined;
  /** The key's mod revision in the cluster; 0 if it does not exist there. */
  readonly modRevision: number;
  /** It deletes the key or shortens its value. */
  readonly freesSpace: boolean;
};

/** What to compare. */
export type Scope = {
  readonly key: Buffer;
  /** Compares all keys that start with `key`. */
  readonly prefix: boolean;
  /** Ignores keys that start with one of these. */
  readonly excluded: readonly Buffer[];
  /** Ignores keys that the cluster has. */
  readonly onlyMissing: boolean;
  readonly signal: AbortSignal;
};

/** Yields the differences in key order. */
export async function* findDifferences(
  backup: Pick<Client, 'pages'>,
  client: Client,
  { key, prefix, excluded, onlyMissing, signal }: Scope,
): AsyncIterable<Difference> {
  const leases = new Map<bigint, boolean>([[0n, true]]);
  const hasLease = async (id: bigint): Promise<boolean> => {
    const exists = leases.get(id) ?? (await leaseExists(client, id, signal));
    if (leases.size < LEASES_CACHED_MAX) leases.set(id, exists);
    return exists;
  };
  for await (const [saved, live] of pairUp(
    pairsOf(backup.pages(key, { prefix }), signal),
    patientPages(client, key, { prefix, keysOnly: onlyMissing, signal }),
  )) {
    if (excluded.some((each) => hasPrefix((saved ?? live)!.key, each))) continue;
    if (live !== undefined && onlyMissing) continue;
    if (live && saved?.value.equals(live.value) && saved.lease === live.lease) continue;
    const write = live === undefined ? 'create' : 'update';
    const kind = saved === undefined ? 'delete' : (await hasLease(saved.lease)) ? write : 'skip';
    const freesSpace = kind !== 'skip' && (saved?.value.length ?? -1) < (live?.value.length ?? 0);
    yield {
      kind,
      key: (saved ?? live)!.key,
      saved,
      modRevision: live?.modRevision ?? 0,
      freesSpace,
    };
  }
}

/** Returns whether the cluster has a lease. */
export async function leaseExists(
  client: Pick<Client, 'leaseTimeToLive'>,
  id: bigint,
  signal: AbortSignal,
): Promise<boolean> {
  return (await outwaitRateLimit(client, signal, () => client.leaseTimeToLive(id))).ttlSeconds >= 0;
}

/** Yields each key's pair in the backup and in the cluster. The cluster is read at one revision. */
async function* pairUp(
  all: AsyncIterator<KeyValue, undefined>,
  pages: AsyncIterable<Page>,
): AsyncIterable<readonly [saved: KeyValue | undefined, live: KeyValue | undefined]> {
  const next = async (): Promise<KeyValue | undefined> => (await all.next()).value;
  let saved = await next();
  for await (const page of pages) {
    for (const live of page.kvs) {
      for (; saved && saved.key.compare(live.key) < 0; saved = await next()) {
        yield [saved, undefined];
      }
      const isInBoth = saved?.key.equals(live.key) === true;
      yield [isInBoth ? saved : undefined, live];
      if (isInBoth) saved = await next();
    }
  }
  for (; saved !== undefined; saved = await next()) yield [saved, undefined];
}

async function* pairsOf(
  pages: AsyncIterable<Page>,
  signal: AbortSignal,
): AsyncGenerator<KeyValue, undefined> {
  for await (const { kvs } of pages) {
    yield* kvs;
    // A backup is read without I/O, so nothing else would let an interrupt arrive.
    await setImmediate();
    signal.throwIfAborted();
  }
}
