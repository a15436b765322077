/**
 * What the storage layer of a kube-apiserver asks of etcd, in the very shapes: every write is a
 * transaction that holds only if its key is still at the revision that was seen, and reads the key
 * otherwise; lists go page by page at the revision of the first page.
 */

import {
  Compare,
  KVService,
  PutRequest,
  RangeRequest,
  RequestOp,
  type TxnRequest,
} from '../../../src/etcd/schema/kv.ts';
import { LeaseService } from '../../../src/etcd/schema/lease.ts';
import type { KeyValue } from '../../../src/etcd/schema/mvccpb.ts';
import type { GrpcConnection } from './grpc-connection.ts';

/** Targets of a comparison. */
const VERSION = 0;
const MOD = 2;

const ZERO_BYTE = Buffer.alloc(1);
const NO_BYTES = Buffer.alloc(0);

/** Where the control plane keeps what it compacted to. */
export const COMPACT_KEY: Buffer = Buffer.from('compact_rev_key');

/** What a guarded write came to. */
export type Written = {
  /** Of the store; of the key too if it was written. */
  readonly revision: number;
  /** Whether the key was as expected. */
  readonly isDone: boolean;
  /** The key as it is, where it was not; undefined too where it is not there. */
  readonly found: KeyValue | undefined;
};

/** Told what a call came to: undefined, and why, when it failed. */
export type Told<T> = (result: T | undefined, failure: string) => void;

/** A page of a list. */
export type Page = {
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  /** Where the next page begins; undefined behind the last. */
  readonly next: Buffer | undefined;
  /** Keys from this page on. */
  readonly count: number;
};

/**
 * Writes a key if it is as it was seen.
 * @param seen its mod revision, 0 where it is not there
 * @param value undefined to delete it
 */
export function write(
  connection: GrpcConnection,
  key: Buffer,
  seen: number,
  value: Buffer | undefined,
  told: Told<Written>,
  lease = 0n,
): void {
  const change: RequestOp =
    value === undefined
      ? {
          ...RequestOp.create(),
          request_delete_range: { key, range_end: NO_BYTES, prev_kv: false },
        }
      : { ...RequestOp.create(), request_put: { ...PutRequest.create(), key, value, lease } };
  const asSeen = { ...Compare.create(), target: MOD, key, mod_revision: seen };
  guarded(connection, asSeen, change, told);
}

/** Does a change if a comparison holds, and reads its key otherwise. */
function guarded(
  connection: GrpcConnection,
  compare: Compare,
  change: RequestOp,
  told: Told<Written>,
): void {
  const { key } = compare;
  const read = { ...RequestOp.create(), request_range: { ...RangeRequest.create(), key } };
  const request: TxnRequest = { compare: [compare], success: [change], failure: [read] };
  connection.call(KVService.Txn, request, (answer, failure) => {
    if (answer === undefined) return told(undefined, failure);
    const { succeeded: isDone, responses, header } = answer;
    const found = responses[0]?.response_range?.kvs[0];
    told({ revision: header?.revision ?? 0, isDone, found }, '');
  });
}

/** Reads a key. */
export function get(
  connection: GrpcConnection,
  key: Buffer,
  told: Told<KeyValue | 'not there'>,
): void {
  connection.call(KVService.Range, { ...RangeRequest.create(), key, limit: 1 }, (answer, failure) =>
    told(answer && (answer.kvs[0] ?? 'not there'), failure),
  );
}

/**
 * Reads a page of a list.
 * @param from the prefix, or where the page before said
 * @param revision that of the first page; 0 for that itself
 */
export function list(
  connection: GrpcConnection,
  prefix: Buffer,
  from: Buffer,
  revision: number,
  limit: number,
  told: Told<Page>,
): void {
  const request = {
    ...RangeRequest.create(),
    key: from,
    range_end: endOf(prefix),
    revision,
    limit,
  };
  connection.call(KVService.Range, request, (answer, failure) => {
    if (answer === undefined) return told(undefined, failure);
    const { kvs, count, more, header } = answer;
    const last = kvs.at(-1);
    const next = more && last !== undefined ? Buffer.concat([last.key, ZERO_BYTE]) : undefined;
    told({ revision: revision || (header?.revision ?? 0), kvs, count, next }, '');
  });
}

/** Where the keys with a prefix end. */
export function endOf(prefix: Buffer): Buffer {
  const end = Buffer.from(prefix);
  end[end.length - 1]! += 1;
  return end;
}

/** Grants a lease for the objects that expire. */
export function grantLease(
  connection: GrpcConnection,
  ttlSeconds: number,
  told: Told<bigint>,
): void {
  connection.call(LeaseService.LeaseGrant, { TTL: ttlSeconds, ID: 0n }, (answer, failure) =>
    told(answer?.ID, failure),
  );
}

/**
 * Compacts as the control plane does, whose API servers all try: who writes the key wins, and
 * forgets what was the newest revision one interval before.
 * @param seen version of the key when it was looked at last
 * @param before the newest revision at that time; 0 if none is known
 * @returns by `told` the key's version, and the newest revision now
 */
export function compact(
  connection: GrpcConnection,
  seen: number,
  before: number,
  told: Told<{ readonly version: number; readonly revision: number }>,
): void {
  const asSeen = { ...Compare.create(), target: VERSION, key: COMPACT_KEY, version: seen };
  const put = { ...PutRequest.create(), key: COMPACT_KEY, value: Buffer.from(String(before)) };
  guarded(connection, asSeen, { ...RequestOp.create(), request_put: put }, (written, failure) => {
    if (written === undefined) return told(undefined, failure);
    const { revision, isDone, found } = written;
    const version = isDone ? seen + 1 : (found?.version ?? 0);
    if (!isDone || before === 0) return told({ version, revision }, '');
    const request = { revision: before, physical: false };
    connection.call(KVService.Compact, request, (answer, why) =>
      told(answer && { version, revision }, why),
    );
  });
}
