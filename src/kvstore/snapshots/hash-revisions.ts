/**
 * Hashes the key history up to a revision (etcd's HashKV). The hash is equal on members with the
 * same compact revision. `endpoint hashkv` prints it, and members compare it with each other.
 *
 * Compacted revisions must be removed and deletions must be fully written, so hashing waits for
 * both to finish. If a later compaction begins to remove revisions, the hash restarts.
 */

import { type HashResult, Table } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { crc32 } from '../../base/crc32.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import { progressOf } from '../map/pass-progress.ts';
import { findKey } from '../reads/range.ts';
import { type StepBudget, type Steps, spendBytes } from '../reads/steps.ts';
import { encodeRevisionKey, readCounter } from '../records/key.ts';
import { isDeletion, NO_VALUE, toKeyValue } from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { isSweepHeld, isSwept } from '../writes/compaction.ts';

/**
 * Computes the CRC-32 of all revisions up to `requested`, in order.
 * @param requested a revision; 0 for the current one, as of a restart if it has been compacted
 * @param passesHolds whether to omit the revisions that a held sweep will remove, instead of
 * waiting
 */
export function* hashRevisions(
  pace: StepBudget,
  requested: number,
  passesHolds: boolean = false,
): Steps<HashResult | ErrorCode> {
  let revision = requested > 0 ? requested : pace.state().revision;
  for (;;) {
    const state = pace.state();
    const { compactRevision } = state;
    if (requested <= 0 && revision < compactRevision) revision = state.revision;
    if (revision < compactRevision) return ErrorCode.Compacted;
    if (revision > state.revision) return ErrorCode.FutureRevision;
    const isReady = isSwept(state) || (passesHolds && isSweepHeld(state));
    if (isReady && state.deletions.every(({ main }) => main > revision)) {
      const hash = yield* hashUpTo(pace, state, revision);
      if (hash !== undefined) return { revision, compactRevision, hash };
    } else {
      state.awaitedCompaction = compactRevision;
      yield;
    }
  }
}

/** Returns whether a record of Revisions remains once the sweep has finished. */
function survivesSweep(state: StoreState, revisionKey: Buffer, record: Buffer): boolean {
  const main = readCounter(revisionKey, 0);
  if (main >= state.compactRevision) return true;
  if (isDeletion(record)) return false;
  const { key, version } = toKeyValue(record, main, NO_VALUE);
  const kept = findKey(state, key, state.compactRevision);
  return kept?.modRevision === main && kept.version === version;
}

/** @returns undefined when a later compaction has changed the store, or it was replaced */
function* hashUpTo(
  pace: StepBudget,
  state: StoreState,
  revision: number,
): Steps<number | undefined> {
  const { compactRevision, sweptBytes } = state;
  const wasSwept = isSwept(state);
  const to = encodeRevisionKey(revision + 1, 0);
  const sizes = [state.map.tableSizes()[Table.Revisions]!];
  let from = encodeRevisionKey(0, 0);
  let hash = crc32(encodeRevisionKey(revision, 0));
  let count = 0;
  for (;;) {
    let last: Buffer | undefined;
    state.map.scan(Table.Revisions, { from, to, reverse: false, lends: true }, (key, record) => {
      if (wasSwept || isSwept(state) || survivesSweep(state, key, record))
        hash = crc32(record, crc32(key, hash));
      count += 1;
      pace.visitsLeft -= 1;
      spendBytes(pace, record.length);
      last = key;
      return pace.visitsLeft > 0;
    });
    if (last === undefined || pace.visitsLeft > 0) return hash;
    from = keyAfter(last);
    yield { table: Table.Revisions, from, to, progress: progressOf(sizes, count) };
    // The step stays whole on a cold store, because its pages have been fetched.
    pace.visitsLeft = state.limits.readVisitsMax;
    const isUntouched = wasSwept && state.sweptBytes === sweptBytes;
    const isOvertaken = state.compactRevision !== compactRevision && !isUntouched;
    if (pace.state() !== state || isOvertaken) return undefined;
  }
}
