/** The etcd side of a migration. */

import { WatchError } from '../../include/client.ts';
import { GrpcCode } from '../../include/gateway.ts';
import { EventKind, type KeyValue, type WatchEvent } from '../../include/kvstore.ts';
import { FIRST_KEY, keyAfter } from '../base/key-prefix.ts';
import * as kv from '../etcd/schema/kv.ts';
import { LeaseService } from '../etcd/schema/lease.ts';
import { MaintenanceService } from '../etcd/schema/maintenance.ts';
import type * as mvcc from '../etcd/schema/mvccpb.ts';
import { WatchCreateRequest, WatchService } from '../etcd/schema/watch.ts';
import { MigrationError } from './errors.ts';
import { type EtcdChannel, type EtcdMember, ignoreStatus, type OpenCall } from './etcd-channel.ts';
import type { Guard, Side, SideLeases, Write } from './side.ts';

const { Range, Txn } = kv.KVService;

/** The cheapest read. */
const PROBE = { key: FIRST_KEY, count_only: true };

/** Creates the migration side for an etcd cluster. The caller still owns the channel. */
export function createEtcdSide(channel: EtcdChannel): Side {
  /** Returns a member that has applied every acknowledged write. */
  const current = async (): Promise<EtcdMember> => {
    const member = channel.member();
    await member.call(Range, PROBE);
    return member;
  };
  return {
    revision: async () => (await channel.member().call(Range, PROBE)).header?.revision ?? 0,
    isCompacted: async (revision) => {
      const read = channel.member().call(Range, { ...PROBE, revision });
      return (await read.catch(ignoreStatus(GrpcCode.OutOfRange))) === undefined;
    },
    changes: (startRevision, signal, responseBytesMax) =>
      follow(channel.member(), startRevision, { signal, responseBytesMax }),
    snapshot: async (onChunk) => {
      const responses = (await current()).stream(MaintenanceService.Snapshot, {});
      for await (const { blob } of responses) onChunk(blob);
    },
    write: async (writes, guards = []) => {
      const txn = { compare: guards.map(compareOf), success: writes.map(requestOf) };
      const { succeeded, header } = await channel.member().call(Txn, txn);
      return { succeeded, revision: header?.revision ?? 0 };
    },
    writesInFlightMax: 1, // etcd serves concurrent calls in any order
    countKeys: async (key, last) =>
      (await channel.member().call(Range, { ...PROBE, key, range_end: keyAfter(last) })).count,
    get: async (key, revision) =>
      (await channel.member().call(Range, { key, revision })).kvs.map(pairOf)[0],
    list: async (key, revision, limit) => {
      const range = { key, range_end: FIRST_KEY, revision, limit };
      return (await channel.member().call(Range, range)).kvs.map(pairOf);
    },
    leases: async () =>
      (await (await current()).call(LeaseService.LeaseLeases)).leases.map(({ ID }) => ID),
    ...leasesOf(channel),
  };
}

function leasesOf(channel: EtcdChannel): Omit<SideLeases, 'leases'> {
  const { LeaseTimeToLive, LeaseGrant, LeaseKeepAlive, LeaseRevoke } = LeaseService;
  return {
    // The remaining TTL does not show whether a lease exists: a fenced etcd keeps overdue ones.
    leaseTtl: async (ID) => (await channel.member().call(LeaseTimeToLive, { ID })).grantedTTL,
    hasLeaseKeys: async (ID) =>
      (await channel.member().call(LeaseTimeToLive, { ID, keys: true })).keys.length > 0,
    grantLease: (ID, TTL) => channel.member().call(LeaseGrant, { ID, TTL }),
    renewLease: async (ID) => (await channel.member().call(LeaseKeepAlive, { ID })).TTL,
    revokeLease: (ID) => channel.member().call(LeaseRevoke, { ID }),
  };
}

/** Asks for no fragments: etcd needs quadratic time to cut a response of many events into them. */
async function* follow(
  member: EtcdMember,
  start_revision: number,
  call: OpenCall,
): AsyncGenerator<readonly WatchEvent[]> {
  const all = { key: FIRST_KEY, range_end: FIRST_KEY, start_revision };
  const create_request = { ...WatchCreateRequest.create(), ...all };
  for await (const response of member.stream(WatchService.Watch, { create_request }, call)) {
    if (response.compact_revision > 0) throw new WatchError(response.compact_revision);
    if (response.canceled) throw member.errorOf('Watch', GrpcCode.Unknown, response.cancel_reason);
    if (response.events.length > 0) yield response.events.map(eventOf);
  }
}

function eventOf({ type, kv: pair }: mvcc.Event): WatchEvent {
  if (pair === undefined) throw new MigrationError('etcd sent an event without a key');
  return {
    kind: type === 0 ? EventKind.Put : EventKind.Delete,
    kv: pairOf(pair),
    prevKv: undefined,
  };
}

function pairOf({ create_revision, mod_revision, ...rest }: mvcc.KeyValue): KeyValue {
  return { ...rest, createRevision: create_revision, modRevision: mod_revision };
}

const RESULTS = { '<': 'LESS', '=': 'EQUAL', '>': 'GREATER' } as const;

function compareOf({ key, operator, modRevision }: Guard): kv.Compare {
  const target = kv.CompareTarget.values.indexOf('MOD');
  const result = kv.CompareResult.values.indexOf(RESULTS[operator]);
  return { ...kv.Compare.create(), key, target, result, mod_revision: modRevision };
}

/** Encodes a write as a transaction operation. */
function requestOf(write: Write): kv.RequestOp {
  const none = kv.RequestOp.create();
  switch (write.kind) {
    case 'put': {
      const { key, value, lease } = write.pair;
      return { ...none, request_put: { ...kv.PutRequest.create(), key, value, lease } };
    }
    case 'delete': {
      const { key, rangeEnd } = write;
      return { ...none, request_delete_range: { key, range_end: rangeEnd, prev_kv: false } };
    }
    case 'group': {
      const success = write.writes.map(requestOf);
      return { ...none, request_txn: { compare: [], success, failure: [] } };
    }
  }
}
