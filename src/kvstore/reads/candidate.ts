/**
 * A key found by a range, before its value is fetched: filters, sorting and the limit come first,
 * and most of them need no value.
 */

import { type KeyValue, type StoreDamage, Table } from '../../../include/kvstore.ts';
import { assert } from '../../assert.ts';
import {
  createRevisionOf,
  headKey,
  headMain,
  headSub,
  leaseOf,
  versionOf,
} from '../records/key.ts';
import {
  isDeletion,
  jumpKey,
  jumpMain,
  NO_VALUE,
  prevKey,
  prevMain,
  storedValue,
  toKeyValue,
} from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';

/** A key as of some revision. */
export type Candidate = {
  readonly key: Buffer;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
  /** What Keys holds of the key, where its newest revision is the one meant. */
  readonly keyRecord: Buffer | undefined;
  /** Undefined until it is fetched. */
  value: Buffer | undefined;
};

/** The key as of its newest revision. */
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
 * The key as of a revision, not older than what is compacted.
 * @param chain the key's record, of Keys or of Tombstones
 * @param isDeleted whether it is of Tombstones
 * @returns undefined when the key did not exist then
 */
export function asOf(
  state: StoreState,
  key: Buffer,
  chain: Buffer,
  isDeleted: boolean,
  revision: number,
): Candidate | undefined {
  if (headMain(chain) <= revision) return isDeleted ? undefined : newestOf(key, chain);
  const found = findInChain(state, chain, revision);
  if (found === undefined || isDeletion(found.record)) return undefined;
  const { record, main: modRevision } = found;
  const { createRevision, version, lease } = toKeyValue(record, modRevision, NO_VALUE);
  const value = storedValue(record);
  return { key, modRevision, createRevision, version, lease, keyRecord: undefined, value };
}

/**
 * Walks a chain from its newest revision, which is too new, to the newest one not above `revision`.
 */
function findInChain(
  state: StoreState,
  chain: Buffer,
  revision: number,
): { readonly record: Buffer; readonly main: number } | undefined {
  let key = headKey(chain);
  for (;;) {
    const record = state.map.get(Table.Revisions, key);
    if (record === undefined) throw lostRevision(state);
    const prev = prevMain(record);
    if (prev === 0) return undefined;
    if (prev <= revision) {
      const found = state.map.get(Table.Revisions, prevKey(record));
      // A deletion that is compacted may be gone: then the key was not there.
      return found === undefined ? undefined : { record: found, main: prev };
    }
    key = jumpMain(record) > revision ? jumpKey(record) : prevKey(record);
  }
}

/** A chain leads through revisions that are there. */
export function lostRevision({ map }: StoreState): StoreDamage {
  return map.noteDamage('a revision is gone that others lead to');
}

/** The value of a candidate; what is read so is kept for the next list. */
export function fetch(state: StoreState, candidate: Candidate): Buffer {
  if (candidate.value !== undefined) return candidate.value;
  const { keyRecord, modRevision } = candidate;
  assert(keyRecord !== undefined, 'a candidate has its value, or what leads to it');
  const isFirst = headSub(keyRecord) === 0;
  candidate.value = isFirst ? state.recent.get(modRevision) : undefined;
  if (candidate.value === undefined) {
    candidate.value = storedValue(newestRevision(state, keyRecord));
    if (isFirst) state.recent.add(modRevision, candidate.value);
  }
  return candidate.value;
}

/** What Revisions holds of the newest revision of a key. */
export function newestRevision(state: StoreState, keyRecord: Buffer): Buffer {
  const record = state.map.get(Table.Revisions, headKey(keyRecord));
  if (record === undefined) throw lostRevision(state);
  return record;
}

/** The answer's pair. */
export function toPair(candidate: Candidate, value: Buffer): KeyValue {
  const { key, createRevision, modRevision, version, lease } = candidate;
  return { key, value, createRevision, modRevision, version, lease };
}
