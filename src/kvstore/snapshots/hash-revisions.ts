/**
 * Hashes the key history up to a revision (etcd's HashKV). The hash is equal on members with the
 * same compact revision. `endpoint hashkv` prints it, and members compare it with each other.
 *
 * Compacted revisions must be removed and deletions must be fully written, so hashing waits for
 * both to finish. A compaction during hashing restarts it.
 */

import { crc32 } from 'node:zlib';
import { type HashResult, Table } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import { type StepBudget, type Steps, spendBytes, yieldIfSpent } from '../reads/steps.ts';
import { encodeRevisionKey } from '../records/key.ts';
import type { StoreState } from '../state/store-state.ts';
import { isSwept } from '../writes/compaction.ts';

/**
 * Computes the CRC-32 of all revisions up to `requested`, in order.
 * @param requested a revision; 0 for the current one
 */
export function* hashRevisions(pace: StepBudget, requested: number): Steps<HashResult | ErrorCode> {
  const revision = requested > 0 ? requested : pace.state().revision;
  for (;;) {
    const state = pace.state();
    const { compactRevision } = state;
    if (revision < compactRevision) return ErrorCode.Compacted;
    if (revision > state.revision) return ErrorCode.FutureRevision;
    if (isSettled(state, revision)) {
      const hash = yield* hashUpTo(pace, state, revision);
      if (hash !== undefined) return { revision, compactRevision, hash };
    } else {
      state.awaitedCompaction = compactRevision;
      yield;
    }
  }
}

/** Returns whether the sweep, and all deletions up to `revision`, have finished. */
function isSettled(state: StoreState, revision: number): boolean {
  return isSwept(state) && state.deletions.every(({ main }) => main > revision);
}

/** @returns undefined when the store was compacted, or replaced, meanwhile */
function* hashUpTo(
  pace: StepBudget,
  state: StoreState,
  revision: number,
): Steps<number | undefined> {
  const { compactRevision } = state;
  const to = encodeRevisionKey(revision + 1, 0);
  let from = encodeRevisionKey(0, 0);
  let hash = crc32(encodeRevisionKey(revision, 0));
  for (;;) {
    let last: Buffer | undefined;
    state.map.scan(Table.Revisions, { from, to, reverse: false }, (key, record) => {
      hash = crc32(record, crc32(key, hash));
      pace.visitsLeft -= 1;
      spendBytes(pace, record.length);
      last = key;
      return pace.visitsLeft > 0;
    });
    if (last === undefined || pace.visitsLeft > 0) return hash;
    from = keyAfter(last);
    yield* yieldIfSpent(pace);
    if (pace.state() !== state || state.compactRevision !== compactRevision) return undefined;
  }
}
