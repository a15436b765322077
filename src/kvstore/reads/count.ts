/**
 * Counts the keys in a range, at any revision.
 *
 * LMDB counts current keys without returning them, at 30 to 50 ns per key, and the total number of
 * keys is known. So a range is counted in its current state, part by part, possibly at a different
 * revision per part. The count is then corrected for the changes since the requested revision. A
 * list page at an old revision thus visits only the keys that it returns and the keys that changed.
 *
 *   parts      [a, f) as of 7    [f, p) as of 7    [p, z) as of 9
 *   changes    revisions 5 to 9 for a count as of 4: each key once, against its own part
 *
 * A count fetches nothing ahead: parsing the leaves for that costs far more than counting them.
 *
 * If too much has changed, or a deletion in progress is newer than the revision, every key is
 * visited. A later page counts only the keys since the previous page (count-cache.ts).
 */

import { type PartialCount, type ScanBounds, Table } from '../../../include/kvstore.ts';
import { countBefore } from '../../base/bisect.ts';
import { ALL_PAIRS, isEmptyRange } from '../map/pair-cursor.ts';
import { encodeRevisionKey } from '../records/key.ts';
import { storedKey } from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { asOf } from './candidate.ts';
import { countLive } from './live-keys.ts';
import { type StepBudget, type Steps, spendBytes, yieldIfSpent } from './steps.ts';
import { walkKeys } from './visit-keys.ts';

/** Counting this many keys takes as long as visiting one. */
const COUNTS_PER_VISIT = 32;

/** Looking a changed key up costs about as much as visiting this many. */
const VISITS_PER_CHANGE = 20;

/** Up to this many revisions are always worth scanning for changes. */
const CHANGES_MIN = 16;

/** Most bytes of revisions to scan for changes. The records include their values. */
const CHANGES_BYTES_MAX = 4 * 1024 * 1024;

/** Most keys to visit between two pages. Other members may have served the pages in between. */
const PASSED_KEYS_MAX = 50_000;

/** A part of a range, and the revision at which it was counted. */
type Part = {
  readonly from: Buffer;
  readonly to: Buffer | undefined;
  readonly revision: number;
};

/**
 * Counts the keys of ranges as of a revision.
 * @param ranges ascending, sorted and disjoint
 * @returns undefined when the revision was compacted meanwhile
 */
export function* countKeys(
  budget: StepBudget,
  ranges: readonly ScanBounds[],
  revision: number,
): Steps<number | undefined> {
  const { counts, revision: newest, hasOpenEffects } = budget.state();
  const [range] = ranges;
  // While an entry is being applied, the newest revision may belong to a running transaction.
  const isFinal = revision < newest || (revision === newest && !hasOpenEffects);
  if (range === undefined || ranges.length > 1 || isEmptyRange(range) || !isFinal) {
    return yield* countUncached(budget, ranges, revision);
  }
  const count =
    (yield* countRest(budget, range, revision)) ?? (yield* countUncached(budget, ranges, revision));
  if (count !== undefined) counts.add(range, revision, count);
  return count;
}

/** Derives the count from an earlier page's. Returns undefined if no nearby page is cached. */
function* countRest(
  budget: StepBudget,
  range: ScanBounds,
  revision: number,
): Steps<number | undefined> {
  const before = budget.state().counts.find(range, revision);
  if (before === undefined) return undefined;
  const between = [{ from: before.from, to: range.from, reverse: false }];
  const hasChangedLittle = budget.state().revision - revision <= CHANGES_MIN;
  const passed = yield* hasChangedLittle
    ? countUncached(budget, between, revision)
    : countVisiting(budget, between, revision, PASSED_KEYS_MAX);
  return passed === undefined ? undefined : before.count - passed;
}

function* countUncached(
  budget: StepBudget,
  ranges: readonly ScanBounds[],
  revision: number,
): Steps<number | undefined> {
  const count = yield* countParts(budget, ranges, revision);
  return count ?? (yield* countVisiting(budget, ranges, revision, Number.POSITIVE_INFINITY));
}

/** Counts key by key. Returns undefined above `countMax`, or if the revision was compacted. */
function* countVisiting(
  budget: StepBudget,
  ranges: readonly ScanBounds[],
  revision: number,
  countMax: number,
): Steps<number | undefined> {
  let visited = 0;
  const take = (): boolean => {
    visited += 1;
    return visited <= countMax;
  };
  return (yield* walkKeys(budget, ranges, revision, take)) && visited <= countMax
    ? visited
    : undefined;
}

/** Counts without visiting keys. Returns undefined if the caller must visit them instead. */
function* countParts(
  budget: StepBudget,
  ranges: readonly ScanBounds[],
  revision: number,
): Steps<number | undefined> {
  const parts: Part[] = [];
  let count = 0;
  for (const { from: start, to } of ranges) {
    let from: Buffer | undefined = start;
    while (from !== undefined) {
      const state = budget.state();
      if (hasChangedMuch(state, revision)) return undefined;
      const left = { from, to, reverse: false };
      const countMax = COUNTS_PER_VISIT * budget.visitsLeft;
      let part = countLive(state, left, countMax);
      if (part.rest !== undefined && from === start)
        part = countByOthers(state, left, countMax) ?? part;
      count += part.count;
      parts.push({ from, to: part.rest ?? to, revision: state.revision });
      from = part.rest;
      budget.visitsLeft -= 1 + part.count / COUNTS_PER_VISIT;
      if (from !== undefined) budget.visitsLeft = 0;
      yield* yieldIfSpent(budget);
    }
  }
  if (parts.length === 0) return 0;
  const change = yield* countChanges(budget, revision, parts);
  return change === undefined ? undefined : count + change;
}

/** Counts a range that holds nearly all keys, by subtracting up to about `countMax` others. */
function countByOthers(
  state: StoreState,
  { from, to }: ScanBounds,
  countMax: number,
): PartialCount | undefined {
  if (state.deletions.length > 0) return undefined;
  const others = [
    { ...ALL_PAIRS, to: from },
    ...(to === undefined ? [] : [{ ...ALL_PAIRS, from: to }]),
  ];
  let count = state.keyCount;
  for (const bounds of others) {
    const other = state.map.countSome(Table.Keys, bounds, countMax / 2);
    if (other.rest !== undefined) return undefined;
    count -= other.count;
  }
  return { count, rest: undefined };
}

function hasChangedMuch(state: StoreState, revision: number): boolean {
  const changesMax = Math.max(CHANGES_MIN, state.keyCount / VISITS_PER_CHANGE);
  if (state.revision - revision > changesMax || revision < state.compactRevision) return true;
  // Only the keys themselves show how far a deletion in progress has come.
  return state.deletions.some(({ main }) => main > revision);
}

/**
 * Returns the parts' key count at `revision` minus their count when they were counted.
 * @returns undefined if there are too many changes to scan, or the revision was compacted
 */
function* countChanges(
  budget: StepBudget,
  revision: number,
  parts: readonly Part[],
): Steps<number | undefined> {
  const to = encodeRevisionKey(parts.at(-1)!.revision + 1, 0);
  const seen = new Set<string>();
  let change = 0;
  let sizeBytes = 0;
  let from: Buffer | undefined = encodeRevisionKey(revision + 1, 0);
  while (from !== undefined) {
    const state = budget.state();
    if (revision < state.compactRevision || sizeBytes > CHANGES_BYTES_MAX) return undefined;
    const changes = readChanges(budget, from, to, parts);
    for (const [key, part] of changes.keys) {
      const text = key.toString('latin1');
      if (seen.has(text)) continue;
      seen.add(text);
      change += exists(state, key, revision) - exists(state, key, part.revision);
    }
    sizeBytes += changes.sizeBytes;
    from = changes.rest;
    yield* yieldIfSpent(budget);
  }
  return change;
}

/** Changed keys, each with the part that contains it. */
type Changes = {
  readonly keys: readonly (readonly [Buffer, Part])[];
  readonly sizeBytes: number;
  /** The first revision not scanned; undefined if all were. */
  readonly rest: Buffer | undefined;
};

/** Reads a batch of revisions and returns the changed keys within the parts. Others are cheap. */
function readChanges(
  budget: StepBudget,
  from: Buffer,
  to: Buffer,
  parts: readonly Part[],
): Changes {
  const keys: (readonly [Buffer, Part])[] = [];
  let sizeBytes = 0;
  let rest: Buffer | undefined;
  budget.state().map.scan(Table.Revisions, { from, to, reverse: false }, (revisionKey, record) => {
    if (sizeBytes > 0 && (budget.visitsLeft <= 0 || sizeBytes > CHANGES_BYTES_MAX)) {
      rest = revisionKey;
      return false;
    }
    const key = storedKey(record);
    const part = partOf(key, parts);
    if (part !== undefined) keys.push([key, part]);
    sizeBytes += record.length;
    budget.visitsLeft -= part === undefined ? 1 : VISITS_PER_CHANGE;
    spendBytes(budget, record.length);
    return true;
  });
  return { keys, sizeBytes, rest };
}

/** Returns the part that contains a key, by binary search, or undefined. */
function partOf(key: Buffer, parts: readonly Part[]): Part | undefined {
  const part = parts[countBefore(parts, key, ({ from }, target) => from.compare(target) <= 0) - 1];
  return part?.to === undefined || key.compare(part.to) < 0 ? part : undefined;
}

/** Returns 1 if the key existed at the revision, else 0. */
function exists(state: StoreState, key: Buffer, revision: number): 0 | 1 {
  const live = state.map.get(Table.Keys, key);
  const chain = live ?? state.map.get(Table.Tombstones, key);
  if (chain === undefined) return 0;
  return asOf(state, key, chain, live === undefined, revision) === undefined ? 0 : 1;
}
