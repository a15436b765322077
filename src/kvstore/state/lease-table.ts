/**
 * The tables that store leases:
 *
 *   Leases       lease i64 -> seconds granted u64 | seconds left at the last checkpoint u64
 *                             | index of the entry that granted it u64
 *   LeaseKeys    lease i64, key -> nothing
 *
 * Leases are not cached in memory: a store may have a million, and the only key writes that read
 * these tables are those with a lease.
 *
 * Invariant: LeaseKeys has exactly one pair per live key that is attached to a lease, and each such
 * lease is in Leases.
 */

import {
  type ByteMap,
  KEY_BYTES_MAX,
  type Lease,
  type ScanBounds,
  Table,
} from '../../../include/kvstore.ts';
import type { Arena } from '../map/arena.ts';
import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { areCounters, readCounter, readLease, writeCounter, writeLease } from '../records/key.ts';
import { NO_VALUE } from '../records/revision.ts';
import type { StoreState } from './store-state.ts';

/** The target of a write: a store, or a map that is being bulk-loaded. */
type Writable = { readonly map: Pick<ByteMap, 'put'>; readonly arena: Arena };

/** Bytes of a lease's id. */
const LEASE_BYTES = 8;

/** The longest key of any table, as the map's callers see it: a lease ID plus a key. */
export const TABLE_KEY_BYTES_MAX: number = LEASE_BYTES + KEY_BYTES_MAX;

const LEASE_RECORD_BYTES = 24;
const COUNTER_OFFSETS = [0, 8, 16];

/** Returns whether a key and a record are a well-formed pair of the Leases table. */
export function isLeasePair(key: Buffer, record: Buffer): boolean {
  if (key.length !== LEASE_BYTES || record.length !== LEASE_RECORD_BYTES) return false;
  return areCounters(record, COUNTER_OFFSETS);
}

/** Returns whether a key and a value are a well-formed pair of the LeaseKeys table. */
export function isLeaseKey(key: Buffer, value: Buffer): boolean {
  return key.length > LEASE_BYTES && value.length === 0;
}

/** Returns the lease with this ID, or undefined. */
export function findLease(state: StoreState, id: bigint): Lease | undefined {
  const record = state.map.get(Table.Leases, leaseKey(state, id));
  return record === undefined ? undefined : decodeLease(id, record);
}

/** Returns whether a lease with this ID exists. */
export function hasLease(state: StoreState, id: bigint): boolean {
  return state.map.get(Table.Leases, leaseKey(state, id)) !== undefined;
}

/** Writes a lease, new or changed. */
export function putLease(state: Writable, lease: Lease): void {
  const key = leaseKey(state, lease.id);
  const offset = state.arena.reserve(LEASE_RECORD_BYTES);
  writeCounter(state.arena.view, offset, lease.ttlSeconds);
  writeCounter(state.arena.view, offset + 8, lease.remainingSeconds);
  writeCounter(state.arena.view, offset + 16, lease.grantIndex);
  state.map.put(Table.Leases, key, state.arena.piece());
}

/** Removes a lease, which must not have keys. */
export function deleteLease(state: StoreState, id: bigint): void {
  state.map.delete(Table.Leases, leaseKey(state, id));
}

/** Implements Store.visitLeases. */
export function visitLeases(
  state: StoreState,
  visit: (lease: Lease) => unknown,
  from: bigint = 0n,
): void {
  const bounds = { from: Buffer.from(leaseKey(state, from)), to: undefined, reverse: false };
  state.map.scan(
    Table.Leases,
    bounds,
    (key, record) => visit(decodeLease(readLease(key, 0), record)) !== false,
  );
}

/**
 * Visits LeaseKeys from a lease on, until `visit` returns false.
 *
 * @param visit gets the unsigned lease ID and the key. The key is undefined if it was detached
 *   recently: skipping such a pair also takes time.
 */
export function scanAttachments(
  state: StoreState,
  from: bigint,
  visit: (id: bigint, key: Buffer | undefined) => boolean,
): void {
  state.map.scan(
    Table.LeaseKeys,
    { from: Buffer.from(leaseKey(state, from)), to: undefined, reverse: false },
    (pair) => visit(pair.readBigUInt64BE(0), attachedKey(pair)),
    (pair) => visit(pair.readBigUInt64BE(0), undefined),
  );
}

/** Visits a lease's keys within bounds, in their direction. */
export function scanLeaseKeys(
  state: StoreState,
  id: bigint,
  bounds: ScanBounds,
  visit: (key: Buffer) => boolean,
): void {
  state.map.scan(Table.LeaseKeys, attachmentBounds(state, id, bounds), (key) =>
    visit(attachedKey(key)),
  );
}

/** Returns a lease's first key within bounds, in their direction. */
export function firstLeaseKey(
  state: StoreState,
  id: bigint,
  bounds: ScanBounds,
): Buffer | undefined {
  let first: Buffer | undefined;
  scanLeaseKeys(state, id, bounds, (key) => {
    first = key;
    return false;
  });
  return first;
}

/** Returns whether any key within bounds is attached to a lease. */
export function hasLeaseKeys(state: StoreState, id: bigint, bounds: ScanBounds): boolean {
  return firstLeaseKey(state, id, bounds) !== undefined;
}

/** Counts a lease's keys within bounds. */
export function countLeaseKeys(state: StoreState, id: bigint, bounds: ScanBounds): number {
  return state.map.count(Table.LeaseKeys, attachmentBounds(state, id, bounds));
}

/** Attaches a key to a lease. The key is borrowed. */
export function attachKey(state: Writable, id: bigint, key: Buffer): void {
  state.map.put(Table.LeaseKeys, attachment(state, id, key), NO_VALUE);
}

/** Detaches a key from a lease. The key is borrowed. */
export function detachKey(state: StoreState, id: bigint, key: Buffer): void {
  state.map.delete(Table.LeaseKeys, attachment(state, id, key));
}

/** Reads the record of a lease. */
export function decodeLease(id: bigint, record: Buffer): Lease {
  return {
    id,
    ttlSeconds: readCounter(record, 0),
    remainingSeconds: readCounter(record, 8),
    grantIndex: readCounter(record, 16),
  };
}

/** Returns the key in a key of LeaseKeys, as a view. */
export function attachedKey(pair: Buffer): Buffer {
  return pair.subarray(LEASE_BYTES);
}

/** Returns a lease's key in Leases, which also begins its keys in LeaseKeys. It is borrowed. */
export function leaseKey(state: Pick<StoreState, 'arena'>, id: bigint): Buffer {
  const offset = state.arena.reserve(LEASE_BYTES);
  writeLease(state.arena.view, offset, id);
  return state.arena.piece();
}

function attachment(state: Pick<StoreState, 'arena'>, id: bigint, key: Buffer): Buffer {
  const offset = state.arena.reserve(LEASE_BYTES + key.length);
  writeLease(state.arena.view, offset, id);
  state.arena.bytes.set(key, offset + LEASE_BYTES);
  return state.arena.piece();
}

/** Returns the bounds of a lease's pairs in LeaseKeys. */
export function attachmentsOf(state: StoreState, id: bigint): ScanBounds {
  return attachmentBounds(state, id, ALL_PAIRS);
}

/** Converts key bounds to LeaseKeys bounds. IDs sort as bytes, so lease -1 has no successor. */
function attachmentBounds(state: StoreState, id: bigint, bounds: ScanBounds): ScanBounds {
  const { from, to, reverse } = bounds;
  const nextLeaseKey = id === -1n ? undefined : Buffer.from(leaseKey(state, id + 1n));
  return {
    from: Buffer.from(attachment(state, id, from)),
    to: to === undefined ? nextLeaseKey : Buffer.from(attachment(state, id, to)),
    reverse,
  };
}
