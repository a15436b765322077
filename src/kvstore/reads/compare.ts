/** Evaluates transaction compares (Compare in include/kvstore.ts) against the current state. */

import { type Compare, CompareResult, CompareTarget } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { createRevisionOf, headMain, leaseOf, versionOf } from '../records/key.ts';
import { storedValue } from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { type Candidate, fetch, newestRevision } from './candidate.ts';
import { boundsOf, boundsOfSpan, isSingleKey } from './key-range.ts';
import { liveRecord, scanLive } from './live-keys.ts';
import { type StepBudget, type Steps, spendBytes } from './steps.ts';
import { walkKeys } from './visit-keys.ts';

/** Reads each numeric target from a key's record. */
const READ_TARGET = {
  [CompareTarget.Version]: versionOf,
  [CompareTarget.Create]: createRevisionOf,
  [CompareTarget.Mod]: headMain,
  [CompareTarget.Lease]: leaseOf,
};

/** Returns whether a compare holds for its key, or for every key in its range. */
export function holds(state: StoreState, compare: Compare): boolean {
  if (isSingleKey(compare)) return holdsFor(state, compare, liveRecord(state, compare.key));
  let isEmpty = true;
  let doesHold = true;
  scanLive(state, boundsOf(compare), (_key, record) => {
    isEmpty = false;
    doesHold = holdsFor(state, compare, record);
    return doesHold;
  });
  return isEmpty ? holdsFor(state, compare, undefined) : doesHold;
}

/** Like `holds`, in steps. No entry may be applied until it has finished. */
export function* holdsInSteps(budget: StepBudget, compare: Compare): Steps<boolean> {
  const state = budget.state();
  let isEmpty = true;
  let doesHold = true;
  const take = (candidate: Candidate): boolean => {
    isEmpty = false;
    if (compare.target === CompareTarget.Value) {
      const value = fetch(state, candidate);
      spendBytes(budget, value.length);
      doesHold = matchesOperator(compare, value.compare(compare.value));
    } else {
      doesHold = holdsFor(state, compare, candidate.keyRecord);
    }
    return doesHold;
  };
  const isComplete = yield* walkKeys(budget, [boundsOfSpan(compare)], state.revision, take);
  assert(isComplete, 'the newest revision is never compacted');
  return isEmpty ? holdsFor(state, compare, undefined) : doesHold;
}

/** @param record the key's record in Keys; undefined if the key is absent */
function holdsFor(state: StoreState, compare: Compare, record: Buffer | undefined): boolean {
  const { target } = compare;
  if (target === CompareTarget.Value) {
    if (record === undefined) return false;
    const value = storedValue(newestRevision(state, record));
    return matchesOperator(compare, value.compare(compare.value));
  }
  const found = record === undefined ? 0 : READ_TARGET[target](record);
  const operand = target === CompareTarget.Lease ? compare.lease : compare.counter;
  return matchesOperator(compare, found < operand ? -1 : Number(found > operand));
}

/** Applies the compare's operator. `found` is the sign of the stored value minus the operand. */
function matchesOperator({ result }: Compare, found: number): boolean {
  switch (result) {
    case CompareResult.Equal:
      return found === 0;
    case CompareResult.NotEqual:
      return found !== 0;
    case CompareResult.Greater:
      return found > 0;
    case CompareResult.Less:
      return found < 0;
  }
}
