/** The kvorum side of a migration, using the native client. */

import type { Client, Operation } from '../../include/client.ts';
import { ErrorCode, KvorumError } from '../../include/errors.ts';
import type { WatchEvent } from '../../include/kvstore.ts';
import { createSystemClock } from '../base/clock.ts';
import { hasCode } from '../base/errors.ts';
import { FIRST_KEY, keyAfter } from '../base/key-prefix.ts';
import { UnavailableError } from '../base/retry.ts';
import { atClientUrls, surveyNodes } from '../client/operations/survey.ts';
import { type Omission, saveDatabase } from '../etcd/store/export.ts';
import { memberIdOf } from '../gateway/calls/member-id.ts';
import type { Side, Write } from './side.ts';

/** Concurrent writes share one WAL fsync. Going beyond this many gains little. */
const WRITES_IN_FLIGHT_MAX = 64;

/** A kvorum cluster as a side of a migration. */
export type KvorumSide = Side & {
  /** The kinds of data that its snapshots so far had to leave out. */
  readonly omissions: ReadonlySet<Omission>;
};

/** Creates the migration side for a kvorum client. The caller still owns the client. */
export function createKvorumSide(client: Client): KvorumSide {
  const omissions = new Set<Omission>();
  return {
    omissions,
    revision: async () => (await client.range(FIRST_KEY, { countOnly: true })).revision,
    changes: (startRevision, signal) => follow(client, startRevision, signal),
    write: async (writes, guards = []) => {
      const reply = await client.txn({ when: guards, then: writes.map(operationOf) });
      return { succeeded: reply.succeeded, revision: reply.revision };
    },
    writesInFlightMax: WRITES_IN_FLIGHT_MAX,
    countKeys: async (first, last) =>
      (await client.range(first, { rangeEnd: keyAfter(last), countOnly: true })).count,
    get: (key, revision) => client.get(key, { revision }),
    list: async (key, revision, limit) =>
      (await client.range(key, { rangeEnd: FIRST_KEY, revision, limit, uncounted: true })).kvs,
    isCompacted: (revision) =>
      client.range(FIRST_KEY, { revision, countOnly: true }).then(
        () => false,
        (error: unknown) => hasCode(error, ErrorCode.Compacted) || Promise.reject(error),
      ),
    snapshot: (onChunk) => download(client, onChunk, omissions),
    leases: async () => {
      const { ids, isPartial } = await client.leases();
      if (isPartial) throw new KvorumError(ErrorCode.PermissionDenied);
      return ids;
    },
    leaseTtl: async (id) => (await client.leaseTimeToLive(id)).grantedTtlSeconds,
    hasLeaseKeys: async (id) => (await client.leaseTimeToLive(id, { keys: true })).keys.length > 0,
    grantLease: (id, ttlSeconds) => client.grantLease(ttlSeconds, { id }),
    renewLease: async (id) => (await client.keepAliveLease(id)).ttlSeconds,
    revokeLease: (id) => client.revokeLease(id),
  };
}

/** Finds the member that has just served a linearizable read, and so lacks no write. */
export async function currentEndpoint(client: Client): Promise<string> {
  const { nodeId } = await client.range(FIRST_KEY, { countOnly: true });
  const nodes = await atClientUrls(client, await surveyNodes(client));
  const node = nodes.find(({ status }) => status?.nodeId === nodeId);
  if (node === undefined) throw new UnavailableError(`node ${nodeId} does not respond`);
  return node.endpoint;
}

async function download(
  client: Client,
  onChunk: (chunk: Buffer) => void,
  omissions: Set<Omission>,
): Promise<void> {
  const endpoint = await currentEndpoint(client);
  await saveDatabase(createSystemClock(), memberIdOf, async (format) => {
    await client.snapshot(async (chunk) => onChunk(chunk), { endpoint, format });
    for (const omission of format.omissions) omissions.add(omission);
  });
}

async function* follow(
  client: Client,
  startRevision: number,
  signal: AbortSignal,
): AsyncGenerator<readonly WatchEvent[]> {
  const watcher = client.watch('', { prefix: true, startRevision });
  if (signal.aborted) return watcher.close();
  signal.addEventListener('abort', () => void watcher.close());
  for await (const { events } of watcher) yield events;
}

/** Encodes a write as a transaction operation. */
export function operationOf(write: Write): Operation {
  switch (write.kind) {
    case 'put': {
      const { key, value, lease } = write.pair;
      return { put: key, value, ...(lease === 0n ? {} : { lease }) };
    }
    case 'delete': {
      const { key, rangeEnd } = write;
      return { delete: key, ...(rangeEnd.length === 0 ? {} : { rangeEnd }) };
    }
    case 'group':
      return { txn: { then: write.writes.map(operationOf) } };
  }
}
