/** Sorts the results of a range. Ties stay in key order, so all members return the same. */

import { SortOrder, SortTarget } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { compareBytes } from '../map/slabs.ts';
import type { Order } from '../state/sorted-keys.ts';
import type { Candidate } from './candidate.ts';
import { type StepBudget, type Steps, yieldIfSpent } from './steps.ts';

type Compare = (a: Candidate, b: Candidate) => number;

/** Number of candidates that are sorted or merged between two checks of the step budget. */
const RUN_LENGTH = 512;

/** Sorting or merging this many candidates takes as long as visiting one key. */
const SORTS_PER_VISIT = 4;

/** Values that differ within this many bytes are compared faster by a loop than by native code. */
const LOOP_BYTES_MAX = 16;

/** Sorts candidates in steps. To sort by value, the caller must fetch the values first. */
export function* sortCandidates(
  budget: StepBudget,
  candidates: readonly Candidate[],
  target: SortTarget,
  order: SortOrder,
): Steps<readonly Candidate[]> {
  const upwards = comparison(target);
  const compare: Compare = order === SortOrder.Descend ? (a, b) => upwards(b, a) : upwards;
  let runs: (readonly Candidate[])[] = [];
  for (let start = 0; start < candidates.length; start += RUN_LENGTH) {
    runs.push(candidates.slice(start, start + RUN_LENGTH).sort(compare));
    budget.visitsLeft -= RUN_LENGTH / SORTS_PER_VISIT;
    yield* yieldIfSpent(budget);
  }
  while (runs.length > 1) {
    const merged: (readonly Candidate[])[] = [];
    for (let slot = 0; slot < runs.length; slot += 2) {
      merged.push(yield* merge(budget, runs[slot]!, runs[slot + 1] ?? [], compare));
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

/** Copies the keys of sorted candidates, in steps. */
export function* orderOf(
  budget: StepBudget,
  sorted: readonly Candidate[],
  revision: number,
): Steps<Order> {
  const bytes = Buffer.allocUnsafeSlow(sorted.reduce((sum, { key }) => sum + key.length, 0));
  const offsets = new Uint32Array(sorted.length + 1);
  for (const [slot, { key }] of sorted.entries()) {
    offsets[slot + 1] = offsets[slot]! + key.copy(bytes, offsets[slot]);
    budget.visitsLeft -= 1 / SORTS_PER_VISIT;
    yield* yieldIfSpent(budget);
  }
  return { revision, bytes, offsets };
}

function* merge(
  budget: StepBudget,
  first: readonly Candidate[],
  second: readonly Candidate[],
  compare: Compare,
): Steps<readonly Candidate[]> {
  if (second.length === 0) return first;
  const merged: Candidate[] = [];
  let [left, right] = [0, 0];
  while (left < first.length || right < second.length) {
    const isFirst =
      right >= second.length || (left < first.length && compare(first[left]!, second[right]!) <= 0);
    merged.push(isFirst ? first[left]! : second[right]!);
    if (isFirst) left += 1;
    else right += 1;
    if (merged.length % RUN_LENGTH !== 0) continue;
    budget.visitsLeft -= RUN_LENGTH / SORTS_PER_VISIT;
    yield* yieldIfSpent(budget);
  }
  return merged;
}

function comparison(target: SortTarget): Compare {
  switch (target) {
    case SortTarget.Key:
      return (a, b) => a.key.compare(b.key);
    case SortTarget.Version:
      return (a, b) => a.version - b.version;
    case SortTarget.Create:
      return (a, b) => a.createRevision - b.createRevision;
    case SortTarget.Mod:
      return (a, b) => a.modRevision - b.modRevision;
    case SortTarget.Value:
      return (a, b) => compareValues(fetchedValue(a), fetchedValue(b));
  }
}

function compareValues(a: Buffer, b: Buffer): number {
  const headBytes = Math.min(a.length, b.length, LOOP_BYTES_MAX);
  return compareBytes(a, 0, headBytes, b, 0, headBytes) || a.compare(b);
}

function fetchedValue({ value }: Candidate): Buffer {
  assert(value !== undefined, 'values are fetched before they are compared');
  return value;
}
