/**
 * A candidate is a key that a range found, before its value is fetched. Filters, sorting and the
 * limit are applied first, and most of them need no value.
 */

import { type KeyValue, type StoreCorruption, Table } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { copyFrom } from '../map/copy-from.ts';
import {
  createRevisionOf,
  headKey,
  headMain,
  headSub,
  landmarkAbove,
  leaseOf,
  REVISION_KEY_BYTES,
  versionOf,
} from '../records/key.ts';
import {
  isDeletion,
  JUMP_OFFSET,
  jumpMain,
  NO_VALUE,
  PREV_OFFSET,
  prevMain,
  storedValue,
  toKeyValue,
} from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { cacheIdOf } from '../state/value-cache.ts';

/** Holds the key of one lookup, because creating a view costs more than copying it. */
const scratchKey: Buffer = Buffer.alloc(REVISION_KEY_BYTES);

/** A key as of some revision. */
export type Candidate = {
  readonly key: Buffer;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
  /** The key's record in Keys; undefined if the candidate is an older revision of the key. */
  readonly keyRecord: Buffer | undefined;
  /** Undefined until it is fetched. */
  value: Buffer | undefined;
};

/** Returns whether the sweep may have removed records of a revision. */
export function isGone({ compactRevision, holds }: StoreState, revision: number): boolean {
  return revision < compactRevision && revision < holds.oldest;
}

/** Returns the candidate for a key's newest revision. */
export function newestOf(key: Buffer, keyRecord: Buffer): Candidate {
  return {
    key,
    modRevision: headMain(keyRecord),
    createRevision: createRevisionOf(keyRecord),
    version: versionOf(keyRecord),
    lease: leaseOf(keyRecord),
    keyRecord,
    value: undefined,
  };
}

/**
 * Returns the candidate for a key at `revision`, which must not be gone.
 * @param chain the key's record, from Keys or Tombstones
 * @param isDeleted whether the record is from Tombstones
 * @returns undefined if the key did not exist at that revision
 */
export function asOf(
  state: StoreState,
  key: Buffer,
  chain: Buffer,
  isDeleted: boolean,
  revision: number,
): Candidate | undefined {
  if (headMain(chain) <= revision) return isDeleted ? undefined : newestOf(key, chain);
  const found = findInChain(state, state.holds.tombstoneAfter(key, revision) ?? chain, revision);
  if (found === undefined || isDeletion(found.record)) return undefined;
  const { record, main: modRevision } = found;
  const { createRevision, version, lease } = toKeyValue(record, modRevision, NO_VALUE);
  const value = storedValue(record);
  return { key, modRevision, createRevision, version, lease, keyRecord: undefined, value };
}

/** Returns a chain's newest revision at or below `revision`. The head must be above it. */
function findInChain(
  state: StoreState,
  chain: Buffer,
  revision: number,
): { readonly record: Buffer; readonly main: number } | undefined {
  copyFrom(chain, landmarkAbove(chain, revision), scratchKey);
  for (;;) {
    const record = state.map.borrow(Table.Revisions, scratchKey);
    if (record === undefined) throw missingRevisionError(state);
    const prev = prevMain(record);
    if (prev === 0) return undefined;
    copyFrom(record, jumpMain(record) > revision ? JUMP_OFFSET : PREV_OFFSET, scratchKey);
    if (prev <= revision) {
      const found = state.map.get(Table.Revisions, scratchKey);
      // Compaction may have removed a deletion. In that case the key did not exist.
      return found === undefined ? undefined : { record: found, main: prev };
    }
  }
}

/** Records that a chain points to a missing revision. Returns the corruption error to throw. */
export function missingRevisionError({ map }: StoreState): StoreCorruption {
  return map.recordCorruption('a revision that another record points to is missing');
}

/** Returns a candidate's value, and keeps it in the candidate. */
export function fetch(state: StoreState, candidate: Candidate): Buffer {
  candidate.value ??= storedValue(newestRevision(state, recordOf(candidate)));
  return candidate.value;
}

/**
 * Returns a value for a list, through the cache.
 * @param isKept whether the value must stay valid after the map's next read
 */
export function listedValue(state: StoreState, candidate: Candidate, isKept: boolean): Buffer {
  if (candidate.value !== undefined) return candidate.value;
  // A transaction's plan can be discarded, and a member that only applies entries needs no cache.
  if (state.hasOpenEffects) return fetch(state, candidate);
  const keyRecord = recordOf(candidate);
  const cache = state.valueCache.value;
  const id = cacheIdOf(candidate.modRevision, headSub(keyRecord));
  const cached = id === undefined ? undefined : cache.get(id);
  if (cached !== undefined) return cached;
  copyFrom(keyRecord, keyRecord.length - REVISION_KEY_BYTES, scratchKey);
  const record = (isKept ? state.map.get : state.map.borrow)(Table.Revisions, scratchKey);
  if (record === undefined) throw missingRevisionError(state);
  const value = storedValue(record);
  if (id !== undefined) cache.offer(id, value);
  return value;
}

function recordOf({ keyRecord }: Candidate): Buffer {
  assert(keyRecord !== undefined, 'a candidate has either its value or its key record');
  return keyRecord;
}

/** Returns the Revisions record of a key's newest revision. */
export function newestRevision(state: StoreState, keyRecord: Buffer): Buffer {
  const record = state.map.get(Table.Revisions, headKey(keyRecord));
  if (record === undefined) throw missingRevisionError(state);
  return record;
}

/** Builds the response's KeyValue from a candidate and its value. */
export function toPair(candidate: Candidate, value: Buffer): KeyValue {
  const { key, createRevision, modRevision, version, lease } = candidate;
  return { key, value, createRevision, modRevision, version, lease };
}
