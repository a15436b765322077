/** The kvorum side of a migration, using the native client. */

import { type Client, type Operation, PAGE_BYTES } from '../../../../include/client.ts';
import { ErrorCode, KvorumError } from '../../../../include/errors.ts';
import type { WatchEvent } from '../../../../include/kvstore.ts';
import { FIRST_KEY, keyAfter } from '../../../base/key-prefix.ts';
import { whenAborted } from '../../line/interrupts.ts';
import type { Side, Write } from './side.ts';

/** Concurrent writes share one WAL fsync. Going beyond this many gains little. */
const WRITES_IN_FLIGHT_MAX = 64;

/** Creates the migration side for a kvorum client. The caller still owns the client. */
export function createKvorumSide(client: Client): Side {
  return {
    revision: async () => (await client.range(FIRST_KEY, { countOnly: true })).revision,
    changes: (startRevision, signal) => follow(client, startRevision, signal),
    write: async (writes, guards = []) => {
      const reply = await client.txn({ when: guards, then: writes.map(operationOf) });
      return { succeeded: reply.succeeded, revision: reply.revision };
    },
    writesInFlightMax: WRITES_IN_FLIGHT_MAX,
    countKeys: async (first, last) =>
      (await client.range(first, { rangeEnd: keyAfter(last), countOnly: true })).count,
    readPage: (start, revision) =>
      client.range(start, { fromKey: true, revision, pageBytes: PAGE_BYTES, uncounted: true }),
    leases: async () => {
      const { ids, isPartial } = await client.leases();
      if (isPartial) throw new KvorumError(ErrorCode.PermissionDenied);
      return ids;
    },
    findLease: async (id) => {
      const lease = await client.leaseTimeToLive(id, { keys: true });
      if (lease.ttlSeconds < 0) return undefined;
      return { ttlSeconds: lease.grantedTtlSeconds, hasKeys: lease.keys.length > 0 };
    },
    grantLease: (id, ttlSeconds) => client.grantLease(ttlSeconds, { id }),
    renewLease: async (id) => (await client.keepAliveLease(id)).ttlSeconds,
    revokeLease: (id) => client.revokeLease(id),
  };
}

async function* follow(
  client: Client,
  startRevision: number,
  signal: AbortSignal,
): AsyncGenerator<readonly WatchEvent[]> {
  const watcher = client.watch('', { prefix: true, startRevision });
  void whenAborted(signal).then(() => watcher.close());
  for await (const { events } of watcher) yield events;
}

function operationOf(write: Write): Operation {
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
