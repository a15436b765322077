/**
 * How many keys a range has, at any revision.
 *
 * The newest count comes from LMDB without a look at the keys, 30 to 50 ns each, and that of
 * everything is known. So a range is counted as it is, part by part, maybe at another revision
 * each; then what changed since the revision asked for is put right. A page of a list at an old
 * revision thus visits what it answers and what changed, not every key there is.
 *
 *   parts      [a, f) as of 7    [f, p) as of 7    [p, z) as of 9
 *   changes    revisions 5 to 9 of a count as of 4: each key once, in the part it lies in
 *
 * Where too much changed, or a deletion under way is newer than the revision, keys are visited.
 * A later page of a list counts only the keys since the page before (recent-counts.ts).
 */

import { type ScanBounds, Table } from '../../../include/kvstore.ts';
import { isEmptyRange } from '../map/pair-cursor.ts';
import { encodeRevisionKey } from '../records/key.ts';
import { storedKey } from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { asOf } from './candidate.ts';
import { countLive } from './live-keys.ts';
import { type Pace, type Steps, spendBytes, takeTurns } from './steps.ts';
import { walkKeys } from './visit-keys.ts';

/** Counting so many keys takes as long as visiting one. */
const COUNTS_PER_VISIT = 32;

/** Looking a changed key up costs about as much as visiting this many. */
const VISITS_PER_CHANGE = 20;

/** So few revisions are always worth looking through. */
const CHANGES_MIN = 16;

/** Bytes of revisions to look through at most: their values come along. */
const CHANGES_BYTES_MAX = 4 * 1024 * 1024;

/** Keys between two pages that are visited at most: the others may have gone to other members. */
const PASSED_KEYS_MAX = 50_000;

/** A part of a range, counted at a moment. */
type Part = {
  readonly from: Buffer;
  readonly to: Buffer | undefined;
  readonly revision: number;
};

/**
 * Counts the keys of ranges as of a revision.
 * @param ranges upwards, in order, without a key in common
 * @returns undefined when the revision was compacted meanwhile
 */
export function* countKeys(
  pace: Pace,
  ranges: readonly ScanBounds[],
  revision: number,
): Steps<number | undefined> {
  const { counts, revision: newest } = pace.state();
  const [range] = ranges;
  // The newest revision may be that of a transaction which goes on.
  if (range === undefined || ranges.length > 1 || isEmptyRange(range) || revision >= newest) {
    return yield* countAnew(pace, ranges, revision);
  }
  const count =
    (yield* countRest(pace, range, revision)) ?? (yield* countAnew(pace, ranges, revision));
  if (count !== undefined) counts.add(range, revision, count);
  return count;
}

/** Counts by what an earlier page was told; undefined when there was none, or none near. */
function* countRest(pace: Pace, range: ScanBounds, revision: number): Steps<number | undefined> {
  const before = pace.state().counts.find(range, revision);
  if (before === undefined) return undefined;
  const between = [{ from: before.from, to: range.from, reverse: false }];
  const hasChangedLittle = pace.state().revision - revision <= CHANGES_MIN;
  const passed = yield* hasChangedLittle
    ? countAnew(pace, between, revision)
    : countVisiting(pace, between, revision, PASSED_KEYS_MAX);
  return passed === undefined ? undefined : before.count - passed;
}

function* countAnew(
  pace: Pace,
  ranges: readonly ScanBounds[],
  revision: number,
): Steps<number | undefined> {
  const count = yield* countParts(pace, ranges, revision);
  return count ?? (yield* countVisiting(pace, ranges, revision, Number.POSITIVE_INFINITY));
}

/** Counts key by key; undefined when they are more than `countMax`, or were compacted. */
function* countVisiting(
  pace: Pace,
  ranges: readonly ScanBounds[],
  revision: number,
  countMax: number,
): Steps<number | undefined> {
  let visited = 0;
  const take = (): boolean => {
    visited += 1;
    return visited <= countMax;
  };
  return (yield* walkKeys(pace, ranges, revision, take)) && visited <= countMax
    ? visited
    : undefined;
}

/** Counts without visiting keys; undefined when that is no use. */
function* countParts(
  pace: Pace,
  ranges: readonly ScanBounds[],
  revision: number,
): Steps<number | undefined> {
  const parts: Part[] = [];
  let count = 0;
  for (const { from: start, to } of ranges) {
    let from: Buffer | undefined = start;
    while (from !== undefined) {
      const state = pace.state();
      if (hasChangedMuch(state, revision)) return undefined;
      const left = { from, to, reverse: false };
      const part = countLive(state, left, COUNTS_PER_VISIT * pace.visitsLeft);
      count += part.count;
      parts.push({ from, to: part.rest ?? to, revision: state.revision });
      from = part.rest;
      pace.visitsLeft -= 1 + part.count / COUNTS_PER_VISIT;
      if (from !== undefined) pace.visitsLeft = 0;
      yield* takeTurns(pace);
    }
  }
  if (parts.length === 0) return 0;
  const change = yield* countChanges(pace, revision, parts);
  return change === undefined ? undefined : count + change;
}

function hasChangedMuch(state: StoreState, revision: number): boolean {
  const changesMax = Math.max(CHANGES_MIN, state.keyCount / VISITS_PER_CHANGE);
  if (state.revision - revision > changesMax || revision < state.compactRevision) return true;
  // What it has removed and what not, nothing tells but the keys.
  return state.deletions.some(({ main }) => main > revision);
}

/**
 * By how much the parts had more keys as of a revision than when they were counted.
 * @returns undefined when there is too much to look through
 */
function* countChanges(
  pace: Pace,
  revision: number,
  parts: readonly Part[],
): Steps<number | undefined> {
  const to = encodeRevisionKey(parts.at(-1)!.revision + 1, 0);
  const looked = new Set<string>();
  let change = 0;
  let sizeBytes = 0;
  let from: Buffer | undefined = encodeRevisionKey(revision + 1, 0);
  while (from !== undefined) {
    const state = pace.state();
    if (revision < state.compactRevision || sizeBytes > CHANGES_BYTES_MAX) return undefined;
    const changes = readChanges(pace, from, to, parts);
    for (const [key, part] of changes.keys) {
      const text = key.toString('latin1');
      if (looked.has(text)) continue;
      looked.add(text);
      change += exists(state, key, revision) - exists(state, key, part.revision);
    }
    sizeBytes += changes.sizeBytes;
    from = changes.rest;
    yield* takeTurns(pace);
  }
  return change;
}

/** Keys that were changed, each with the part that it lies in. */
type Changes = {
  readonly keys: readonly (readonly [Buffer, Part])[];
  readonly sizeBytes: number;
  /** The first revision not looked at; undefined when all were. */
  readonly rest: Buffer | undefined;
};

/** Reads what some revisions changed of the parts. Most are of other keys, and cost little. */
function readChanges(pace: Pace, from: Buffer, to: Buffer, parts: readonly Part[]): Changes {
  const keys: (readonly [Buffer, Part])[] = [];
  let sizeBytes = 0;
  let rest: Buffer | undefined;
  pace.state().map.scan(Table.Revisions, { from, to, reverse: false }, (revisionKey, record) => {
    if (sizeBytes > 0 && (pace.visitsLeft <= 0 || sizeBytes > CHANGES_BYTES_MAX)) {
      rest = revisionKey;
      return false;
    }
    const key = storedKey(record);
    const part = partOf(key, parts);
    if (part !== undefined) keys.push([key, part]);
    sizeBytes += record.length;
    pace.visitsLeft -= part === undefined ? 1 : VISITS_PER_CHANGE;
    spendBytes(pace, record.length);
    return true;
  });
  return { keys, sizeBytes, rest };
}

/** The part that a key lies in, found by halving; undefined when it is in none. */
function partOf(key: Buffer, parts: readonly Part[]): Part | undefined {
  let low = 0;
  let high = parts.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (parts[middle]!.from.compare(key) <= 0) low = middle + 1;
    else high = middle;
  }
  const part = parts[low - 1];
  return part?.to === undefined || key.compare(part.to) < 0 ? part : undefined;
}

/** How many of one key there were as of a revision. */
function exists(state: StoreState, key: Buffer, revision: number): 0 | 1 {
  const live = state.map.get(Table.Keys, key);
  const chain = live ?? state.map.get(Table.Tombstones, key);
  if (chain === undefined) return 0;
  return asOf(state, key, chain, live === undefined, revision) === undefined ? 0 : 1;
}
