/**
 * A group of writes that share one main revision: a put, a deletion, the end of a lease, or the
 * writes of a transaction.
 *
 * Each changed key takes the next sub revision. The store advances to the main revision at the
 * first change, and not at all if nothing changes. Writes go straight to the map, so later
 * operations of the same transaction see them. Anything that can be rejected must therefore be
 * checked before the first write.
 */

import {
  type DeleteRangeRequest,
  type KeyValue,
  type PutRequest,
  type PutResult,
  type ScanBounds,
  Table,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { newestRevision } from '../reads/candidate.ts';
import { boundsOf, isSingleKey } from '../reads/key-range.ts';
import { PAIR_BYTES } from '../reads/pair-list.ts';
import { visitsOf } from '../reads/steps.ts';
import {
  createRevisionOf,
  encodeKeyRecord,
  encodeRevisionKey,
  headMain,
  type KeyChange,
  leaseOf,
  versionOf,
} from '../records/key.ts';
import {
  encodeRevision,
  NO_VALUE,
  RevisionKind,
  storedValue,
  toKeyValue,
} from '../records/revision.ts';
import { attachKey, detachKey, hasLease } from '../state/lease-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { countOversized } from './oversized.ts';
import { countForQuotas } from './quota-counters.ts';

/** Writes of one main revision. */
export type WriteTransaction = {
  readonly state: StoreState;
  /** The revision that the writes create. */
  readonly main: number;
  /** The compact revision that decides whether a key's chain restarts. */
  readonly compactRevision: number;
  /** How many keys were changed: the next one's sub revision. */
  sub: number;
};

/** A live key and its record. */
export type FoundKey = readonly [key: Buffer, record: Buffer];

/** Starts a transaction. Finish it before the next one. */
export function beginWrite(state: StoreState): WriteTransaction {
  const { revision, compactRevision } = state;
  return { state, main: revision + 1, compactRevision, sub: 0 };
}

/**
 * Ends a transaction.
 * @returns the new revision, or the current one if nothing changed
 */
export function finishWrite(transaction: WriteTransaction): number {
  const { state, main, sub } = transaction;
  const expected = sub > 0 ? main : main - 1;
  assert(state.revision === expected, 'write transactions do not overlap', state.revision, main);
  return state.revision;
}

/** Applies a put that is not part of a larger transaction. */
export function putKey(state: StoreState, request: PutRequest): PutResult | ErrorCode {
  const write = beginWrite(state);
  const result = put(write, request);
  const revision = finishWrite(write);
  return typeof result === 'number' ? result : { revision, prevKv: result.prevKv };
}

/** Puts a key. Any error is returned before the first write. The request is borrowed. */
export function put(
  transaction: WriteTransaction,
  request: PutRequest,
): Omit<PutResult, 'revision'> | ErrorCode {
  const { state } = transaction;
  const { map } = state;
  if (request.lease !== 0n && !hasLease(state, request.lease)) return ErrorCode.LeaseNotFound;
  const known = map.get(Table.Keys, request.key);
  if ((request.ignoreValue || request.ignoreLease) && known === undefined) {
    return ErrorCode.KeyNotFound;
  }
  const before =
    known !== undefined && (request.prevKv || request.ignoreValue)
      ? readHead(state, known)
      : undefined;
  const value = request.ignoreValue && before !== undefined ? before.value : request.value;
  const lease = request.ignoreLease && known !== undefined ? leaseOf(known) : request.lease;
  writeKey(transaction, request.key, known, value, lease);
  return { prevKv: request.prevKv ? before : undefined };
}

/**
 * Deletes keys that were found, in their order.
 *
 * @returns the deleted pairs if `hasPrevKvs`, or undefined if they exceed `prevBytesMax`. The keys
 *   are deleted either way.
 */
export function deleteFound(
  transaction: WriteTransaction,
  found: readonly FoundKey[],
  hasPrevKvs: boolean,
  prevBytesMax: number,
): KeyValue[] | undefined {
  let prevKvs: KeyValue[] | undefined = [];
  let prevBytes = 0;
  for (const [key, record] of found) {
    if (hasPrevKvs && prevKvs !== undefined) {
      const kv = readHead(transaction.state, record);
      prevBytes += kv.key.length + kv.value.length + PAIR_BYTES;
      if (prevBytes > prevBytesMax) prevKvs = undefined;
      else prevKvs.push(kv);
    }
    removeKey(transaction, key, record);
  }
  return prevKvs;
}

/** Returns the first keys that a request selects, up to `visitsMax`. The request is borrowed. */
export function findKeys(
  state: StoreState,
  request: DeleteRangeRequest,
  visitsMax: number,
): FoundKey[] {
  if (!isSingleKey(request)) return findInBounds(state, boundsOf(request), visitsMax);
  const record = state.map.get(Table.Keys, request.key);
  return record === undefined ? [] : [[request.key, record]];
}

/** Returns the first keys within bounds, up to a cost of `visitsMax`. */
export function findInBounds(state: StoreState, bounds: ScanBounds, visitsMax: number): FoundKey[] {
  const found: FoundKey[] = [];
  let visits = 0;
  state.map.scan(Table.Keys, bounds, (key, record) => {
    found.push([key, record]);
    visits += visitsOf(key);
    return visits < visitsMax;
  });
  return found;
}

/** Returns the newest pair of a key, given its record. */
export function readHead(state: StoreState, record: Buffer): KeyValue {
  const revision = newestRevision(state, record);
  return toKeyValue(revision, headMain(record), storedValue(revision));
}

/** Writes a key, given its record. @param copied the key's metadata in a copy's source */
export function writeKey(
  transaction: WriteTransaction,
  key: Buffer,
  known: Buffer | undefined,
  value: Buffer,
  lease: bigint,
  copied?: Pick<KeyChange, 'createRevision' | 'version'>,
): void {
  const { state, main, sub } = transaction;
  const { map, arena } = state;
  const chain = known ?? takeTombstone(state, key);
  const restartsChain = chain !== undefined && headMain(chain) <= transaction.compactRevision;
  const change: KeyChange = {
    main,
    sub,
    createRevision:
      copied?.createRevision ?? (known === undefined ? main : createRevisionOf(known)),
    version: copied?.version ?? (known === undefined ? 1 : versionOf(known) + 1),
    lease,
  };
  countOversized(state, main, key, known, value);
  countForQuotas(state, main, key, known, value);
  const kind = RevisionKind.Put;
  const revision = encodeRevision(arena, kind, chain, restartsChain, change, key, value);
  map.put(Table.Revisions, encodeRevisionKey(main, sub), revision);
  map.put(Table.Keys, key, encodeKeyRecord(arena, chain, restartsChain, change));
  if (known === undefined) state.keyCount += 1;
  const leaseBefore = known === undefined ? 0n : leaseOf(known);
  if (lease !== leaseBefore) {
    if (leaseBefore !== 0n) detachKey(state, leaseBefore, key);
    if (lease !== 0n) attachKey(state, lease, key);
  }
  countChange(transaction);
}

/** Deletes a key, given its record. The key is borrowed. */
export function removeKey(transaction: WriteTransaction, key: Buffer, known: Buffer): void {
  const { state, main, sub } = transaction;
  const { map, arena } = state;
  const restartsChain = headMain(known) <= transaction.compactRevision;
  const change: KeyChange = { main, sub, createRevision: 0, version: 0, lease: 0n };
  countOversized(state, main, key, known, undefined);
  countForQuotas(state, main, key, known, undefined);
  const kind = RevisionKind.Deletion;
  const revision = encodeRevision(arena, kind, known, restartsChain, change, key, NO_VALUE);
  map.put(Table.Revisions, encodeRevisionKey(main, sub), revision);
  map.put(Table.Tombstones, key, encodeKeyRecord(arena, known, restartsChain, change));
  map.delete(Table.Keys, key);
  state.keyCount -= 1;
  state.tombstoneCount += 1;
  const lease = leaseOf(known);
  if (lease !== 0n) detachKey(state, lease, key);
  countChange(transaction);
}

/**
 * Advances the sub revision, and lets the sweep remove one more revision in the next flush. For a
 * stepwise deletion, the store is already at or past `main`.
 */
function countChange(transaction: WriteTransaction): void {
  const { state, main } = transaction;
  if (state.revision < main) state.revision = main;
  transaction.sub += 1;
  state.removalsLeft += 1;
}

/**
 * Removes and returns the tombstone of a key that is being recreated. A compacted tombstone counts
 * as absent even if it is not swept yet: the sweep's progress differs between members, and all must
 * write the same records.
 */
function takeTombstone(state: StoreState, key: Buffer): Buffer | undefined {
  if (state.tombstoneCount === 0) return undefined;
  const record = state.map.get(Table.Tombstones, key);
  if (record === undefined) return undefined;
  state.map.delete(Table.Tombstones, key);
  state.tombstoneCount -= 1;
  if (headMain(record) >= state.compactRevision) return record;
  state.holds.keepTombstone(key, record, state.compactRevision);
  return undefined;
}
