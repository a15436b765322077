/**
 * Deletes large numbers of keys in steps (include/deletion.ts).
 *
 *   applied --> in progress: the store has its revision; its keys are masked (reads/live-keys.ts)
 *                 | step: removes some keys, in key order, like an ordinary deletion
 *                 v
 *               ended: the client gets its response, and watches get the events
 *
 * Whenever a step runs, it writes what the entry would have written immediately: nothing else
 * writes these keys, and the step uses the compact revision as of the entry. All members therefore
 * write the same records. The position is stored in the state record, so the deletion resumes after
 * a crash, a restart or a snapshot.
 */

import {
  DELETE_RESULT_BYTES_MAX,
  type DeleteRangeRequest,
  type DeleteRangeResult,
  type KeySpan,
  type PendingDeletion,
  type ScanBounds,
  Table,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { boundsOf, isSingleKey, overlaps } from '../reads/key-range.ts';
import { isWithin, removes } from '../reads/live-keys.ts';
import { PAIR_BYTES } from '../reads/pair-list.ts';
import { visitsOf } from '../reads/steps.ts';
import type { Deletion } from '../records/deletion.ts';
import { firstLeaseKey, hasLeaseKeys, scanLeaseKeys } from '../state/lease-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { withinQuotaStep } from './quota-counters.ts';
import { cacheDeletionResult } from './sessions.ts';
import {
  beginWrite,
  deleteFound,
  type FoundKey,
  findInBounds,
  findKeys,
  finishWrite,
  readHead,
  removeKey,
  type WriteTransaction,
} from './write-transaction.ts';

/** A step ends early after collecting this many bytes of previous pairs. Values may be large. */
const STEP_BYTES_MAX = 1024 * 1024;

/** Applies a deletion immediately, or starts a stepwise deletion if it covers many keys. */
export function deleteRange(
  state: StoreState,
  request: DeleteRangeRequest,
): DeleteRangeResult | PendingDeletion | ErrorCode {
  const { deleteAtOnceKeysMax, responseBytesMax } = state.limits;
  const found = findKeys(state, request, deleteAtOnceKeysMax + 1);
  if (!isSingleKey(request) && isMany(state, found, deleteAtOnceKeysMax)) {
    const { from, to } = boundsOf(request);
    return { revision: begin(state, { from, to, lease: 0n }, request.prevKv), isInProgress: true };
  }
  const write = beginWrite(state);
  const prevKvs = deleteFound(write, found, request.prevKv, responseBytesMax);
  const revision = finishWrite(write);
  if (prevKvs === undefined) return ErrorCode.AnswerForgotten;
  return { revision, deleted: found.length, prevKvs };
}

/**
 * Deletes the keys of a lease that was just removed: immediately, or in steps if there are many.
 * @param keysMax most keys to delete immediately
 * @returns how many keys were deleted immediately
 */
export function deleteLeaseKeys(state: StoreState, lease: bigint, keysMax: number): number {
  const found = findLeaseKeys(state, lease, ALL_PAIRS, keysMax + 1);
  if (isMany(state, found, keysMax)) {
    const last = firstLeaseKey(state, lease, { ...ALL_PAIRS, reverse: true });
    const to = last === undefined ? undefined : keyAfter(last);
    begin(state, { from: found[0]![0], to, lease }, false);
    return 0;
  }
  const write = beginWrite(state);
  deleteFound(write, found, false, 0);
  finishWrite(write);
  return found.length;
}

/** Deletes all keys of a lease that was just removed, if the caller has read them already. */
export function deleteKnownLeaseKeys(state: StoreState, keys: readonly Buffer[]): void {
  const write = beginWrite(state);
  for (const key of keys) removeKey(write, key, attachedRecord(state, key));
  finishWrite(write);
}

/**
 * Starts the deletion of a range as part of a transaction, and reserves its sub revisions.
 *
 * @param count the exact number of keys in the range, at least 1
 * @param sharesRevision whether the transaction has other writes
 */
export function deferDeletion(
  write: WriteTransaction,
  { from, to }: ScanBounds,
  count: number,
  sharesRevision: boolean,
): void {
  const { state, main, sub } = write;
  state.revision = main;
  const deletion = newDeletion(state, { from, to, lease: 0n });
  state.deletions.push({ ...deletion, sub, isOfTxn: true, sharesRevision });
  write.sub += count;
}

function isMany(state: StoreState, found: readonly FoundKey[], visitsMax: number): boolean {
  let visits = 0;
  for (const [key] of found) visits += visitsOf(key);
  return visits > visitsMax || withinQuotaStep(state, found).length < found.length;
}

function begin(
  state: StoreState,
  keys: Pick<Deletion, 'from' | 'to' | 'lease'>,
  hasPrevKvs: boolean,
): number {
  state.revision += 1;
  state.deletions.push({ ...newDeletion(state, keys), hasPrevKvs });
  return state.revision;
}

/** Returns a new deletion at the store's current revision. */
function newDeletion(
  state: StoreState,
  { from, to, lease }: Pick<Deletion, 'from' | 'to' | 'lease'>,
): Deletion {
  return {
    main: state.revision,
    // Copy the bounds, which are borrowed.
    from: Buffer.from(from),
    to: to === undefined ? undefined : Buffer.from(to),
    lease,
    compactRevision: state.compactRevision,
    hasPrevKvs: false,
    isOfTxn: false,
    sharesRevision: false,
    session: 0,
    sequence: 0,
    next: Buffer.from(from),
    sub: 0,
    prevKvs: [],
    prevBytes: 0,
  };
}

/**
 * Returns whether a write to these keys must wait for a deletion in progress. A range deletion
 * blocks its whole range, including keys that did not exist.
 */
export function touches(state: StoreState, keys: KeySpan): boolean {
  const { deletions, map } = state;
  if (isSingleKey(keys)) {
    const record = map.get(Table.Keys, keys.key);
    return deletions.some((deletion) =>
      deletion.lease === 0n
        ? isWithin(deletion, keys.key)
        : record !== undefined && removes(deletion, keys.key, record),
    );
  }
  const bounds = boundsOf(keys);
  return deletions.some((deletion) =>
    deletion.lease === 0n
      ? overlaps(deletion, bounds)
      : hasLeaseKeys(state, deletion.lease, bounds),
  );
}

/** Returns whether a lease's grant, revocation or expiry must wait for a deletion in progress. */
export function touchesLease(state: StoreState, id: bigint): boolean {
  return state.deletions.some(({ lease, from, to }) =>
    lease === 0n ? hasLeaseKeys(state, id, { from, to, reverse: false }) : lease === id,
  );
}

/**
 * Does one step of the oldest deletion in progress.
 * @returns whether any deletion is still in progress
 */
export function deleteStep(state: StoreState): boolean {
  const [deletion] = state.deletions;
  if (deletion === undefined) return false;
  assert(!state.hasOpenEffects, 'a deletion advances only between entries', deletion.main);
  const { lease, to, next, main, sub, compactRevision } = deletion;
  const { deleteStepKeysMax } = state.limits;
  const bounds = { from: next, to, reverse: false, lends: true };
  const found =
    lease === 0n
      ? findInBounds(state, bounds, deleteStepKeysMax)
      : findLeaseKeys(state, lease, bounds, deleteStepKeysMax);
  const write = { state, main, sub, compactRevision };
  let stepBytes = 0;
  let last: Buffer | undefined;
  for (const [key, record] of withinQuotaStep(state, found)) {
    if (stepBytes >= STEP_BYTES_MAX) break;
    if (deletion.hasPrevKvs) stepBytes += keepPair(state, deletion, record);
    removeKey(write, key, record);
    last = key;
  }
  deletion.sub = write.sub;
  if (last !== undefined) deletion.next = keyAfter(last);
  else end(state, deletion);
  return state.deletions.length > 0;
}

/** Adds a deleted pair to the response, or drops all pairs at the limit. Returns the bytes read. */
function keepPair(state: StoreState, deletion: Deletion, record: Buffer): number {
  if (deletion.prevKvs === undefined) return 0;
  const kv = readHead(state, record);
  const pairBytes = kv.key.length + kv.value.length + PAIR_BYTES;
  deletion.prevBytes += pairBytes;
  const bytesMax = Math.min(DELETE_RESULT_BYTES_MAX, state.limits.responseBytesMax);
  const isFull = deletion.prevKvs.length >= state.limits.responsePairsMax;
  if (isFull || deletion.prevBytes > bytesMax) deletion.prevKvs = undefined;
  else deletion.prevKvs.push(kv);
  return pairBytes;
}

function end(state: StoreState, deletion: Deletion): void {
  state.deletions.splice(state.deletions.indexOf(deletion), 1);
  const { main: revision, sub: deleted, prevKvs, lease } = deletion;
  if (lease !== 0n || deletion.isOfTxn) return;
  const answer = prevKvs === undefined ? ErrorCode.AnswerForgotten : { revision, deleted, prevKvs };
  state.endedDeletions.push({ revision, answer });
  cacheDeletionResult(state, deletion);
}

function findLeaseKeys(
  state: StoreState,
  lease: bigint,
  bounds: ScanBounds,
  visitsMax: number,
): FoundKey[] {
  const found: FoundKey[] = [];
  let visits = 0;
  scanLeaseKeys(state, lease, bounds, (key) => {
    found.push([key, attachedRecord(state, key)]);
    visits += visitsOf(key);
    return visits < visitsMax;
  });
  return found;
}

/** Returns the record of a key that is attached to a lease. @throws StoreCorruption */
function attachedRecord(state: StoreState, key: Buffer): Buffer {
  const record = state.map.get(Table.Keys, key);
  if (record !== undefined) return record;
  throw state.map.recordCorruption('a key attached to a lease is missing');
}
