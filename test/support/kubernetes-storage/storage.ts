/**
 * The etcd requests of kube-apiserver's storage layer, in their exact shapes. Every write is a
 * transaction that compares the key's mod revision and reads the key on failure. Lists are
 * paginated at the revision of their first page.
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

/** The key in which the control plane stores its compact revision. */
export const COMPACT_KEY: Buffer = Buffer.from('compact_rev_key');

/** The result of a conditional write. */
export type Written = {
  /** The store revision, which is also the key's if the write succeeded. */
  readonly revision: number;
  /** Whether the key was as expected. */
  readonly isDone: boolean;
  /** The current pair if the comparison failed and the key exists. */
  readonly found: KeyValue | undefined;
};

/** Called with the result of a call, or with undefined and the reason for the failure. */
export type Told<T> = (result: T | undefined, failure: string) => void;

/** A page of a list. */
export type Page = {
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  /** The start of the next page, or undefined on the last page. */
  readonly next: Buffer | undefined;
  /** The number of keys in this and all later pages. */
  readonly count: number;
};

/**
 * Writes a key if it has not changed since it was last seen.
 *
 * @param seen its expected mod revision, or 0 if it must not exist
 * @param value undefined to delete the key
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

/** Applies a change if a comparison holds, and otherwise reads the key. */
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
 *
 * @param from the prefix, or the previous page's `next`
 * @param revision the revision of the first page, or 0 to read the first page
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

/** Returns the range end for a prefix. */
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
 * Compacts as the control plane does. All API servers race to write COMPACT_KEY, and the winner
 * compacts to the revision of one interval earlier.
 *
 * @param seen the key's version at the previous attempt
 * @param before the store revision at that time, or 0 if unknown
 * @returns through `told`, the key's version and the current revision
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
