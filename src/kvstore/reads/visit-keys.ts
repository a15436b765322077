/**
 * Visits the keys that existed at a revision, in order, one slice per step.
 *
 * The newest state needs only Keys. An older state needs both Keys and Tombstones, and follows a
 * key's chain back if its newest revision is too new. A key may move between the two tables between
 * slices, so each slice covers the same key range in both.
 */

import { type ScanBounds, Table } from '../../../include/kvstore.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import { asOf, type Candidate, isGone } from './candidate.ts';
import { isLogicallyDeleted, visibleParts } from './live-keys.ts';
import { type StepBudget, type Steps, visitsOf, yieldIfSpent } from './steps.ts';

/** Keys read from each table before the two are merged. Batches start small and grow. */
const MERGED_VISITS_MIN = 16;
const MERGED_VISITS_MAX = 256;

/** Following a key's chain back costs as much as visiting this many keys. */
const CHAIN_VISITS = 3;

/** No more keys are wanted. */
const STOPPED = 'enough';

/** Receives a key. Returns false to stop. */
export type TakeCandidate = (candidate: Candidate) => boolean;

/** A batch of keys from one table. */
type Batch = {
  readonly candidates: Candidate[];
  /** The last key examined, if the batch stopped at its limit. */
  readonly stoppedAt: Buffer | undefined;
};

/**
 * Visits the keys of ranges until `take` returns false.
 * @param ranges disjoint, in visiting order
 * @param prepare runs before each slice, with what is left of its range, and may yield
 * @returns false if the revision is compacted
 */
export function* walkKeys(
  budget: StepBudget,
  ranges: readonly ScanBounds[],
  revision: number,
  take: TakeCandidate,
  prepare?: (rest: ScanBounds) => Steps<void>,
): Steps<boolean> {
  for (const bounds of ranges) {
    let rest: ScanBounds | undefined | typeof STOPPED = bounds;
    while (rest !== undefined) {
      if (prepare !== undefined) yield* prepare(rest);
      if (isGone(budget.state(), revision)) return false;
      rest = visitKeys(budget, rest, revision, take);
      budget.visitsLeft -= 1;
      yield* yieldIfSpent(budget);
      if (rest === STOPPED) return true;
    }
  }
  return true;
}

/**
 * Visits keys within bounds until the step's budget is spent.
 * @returns the remaining bounds; undefined if none remain, or STOPPED if `take` returned false
 */
function visitKeys(
  budget: StepBudget,
  bounds: ScanBounds,
  revision: number,
  take: TakeCandidate,
): ScanBounds | undefined | typeof STOPPED {
  const state = budget.state();
  const [part] = visibleParts(state, bounds, revision);
  if (part === undefined) return undefined;
  const isNewest = revision === state.revision || state.tombstoneCount === 0;
  let isWanted = true;
  const takeIfWanted = (candidate: Candidate): boolean => {
    isWanted = take(candidate);
    return isWanted;
  };
  const stoppedAt = isNewest
    ? visitLive(budget, part, revision, takeIfWanted)
    : visitMerged(budget, part, revision, takeIfWanted);
  if (!isWanted) return STOPPED;
  if (stoppedAt !== undefined) return boundsAfter(bounds, stoppedAt);
  // A deletion in progress hides the keys between this part and the next.
  if (bounds.reverse) return part.from === bounds.from ? undefined : { ...bounds, to: part.from };
  return part.to === undefined || part.to === bounds.to ? undefined : { ...bounds, from: part.to };
}

/** Returns the part of `bounds` after `key`, in scan order. */
function boundsAfter(bounds: ScanBounds, key: Buffer): ScanBounds {
  return bounds.reverse ? { ...bounds, to: key } : { ...bounds, from: keyAfter(key) };
}

/** Visits Keys. Returns the last key examined if there may be more. */
function visitLive(
  budget: StepBudget,
  bounds: ScanBounds,
  revision: number,
  take: TakeCandidate,
): Buffer | undefined {
  const state = budget.state();
  let stoppedAt: Buffer | undefined;
  const shouldContinue = (key: Buffer): boolean => {
    budget.visitsLeft -= visitsOf(key);
    if (budget.visitsLeft <= 0) stoppedAt = key;
    return stoppedAt === undefined;
  };
  state.map.scan(
    Table.Keys,
    bounds,
    (key, record) => {
      const candidate = isLogicallyDeleted(state, key, record, revision)
        ? undefined
        : asOf(state, key, record, false, revision);
      return (candidate === undefined || take(candidate)) && shouldContinue(key);
    },
    shouldContinue,
  );
  return stoppedAt;
}

/** Visits Keys and Tombstones. Returns the last key examined if there may be more. */
function visitMerged(
  budget: StepBudget,
  bounds: ScanBounds,
  revision: number,
  take: TakeCandidate,
): Buffer | undefined {
  let rest = bounds;
  for (let most = MERGED_VISITS_MIN; ; most = Math.min(2 * most, MERGED_VISITS_MAX)) {
    const visitsMax = Math.min(most, budget.visitsLeft);
    const live = readBatch(budget, Table.Keys, rest, revision, visitsMax);
    const same = live.stoppedAt === undefined ? rest : upTo(rest, live.stoppedAt);
    const deleted = readBatch(budget, Table.Tombstones, same, revision, visitsMax);
    const stoppedAt = deleted.stoppedAt ?? live.stoppedAt;
    for (const candidate of mergeByKey(live.candidates, deleted.candidates, bounds.reverse)) {
      // The Tombstones batch may end before the Keys batch. The keys in between are read again.
      if (stoppedAt !== undefined && isAfter(candidate.key, stoppedAt, bounds)) break;
      if (!take(candidate)) return stoppedAt;
    }
    if (stoppedAt === undefined || budget.visitsLeft <= 0) return stoppedAt;
    rest = boundsAfter(bounds, stoppedAt);
  }
}

/** Reads about `visitsMax` keys of a table from the start of bounds; fewer if they are long. */
function readBatch(
  budget: StepBudget,
  table: typeof Table.Keys | typeof Table.Tombstones,
  bounds: ScanBounds,
  revision: number,
  visitsMax: number,
): Batch {
  const state = budget.state();
  const candidates: Candidate[] = [];
  let stoppedAt: Buffer | undefined;
  let visits = 0;
  const shouldContinue = (key: Buffer): boolean => {
    visits += visitsOf(key);
    budget.visitsLeft -= visitsOf(key);
    if (visits >= visitsMax) stoppedAt = key;
    return stoppedAt === undefined;
  };
  const isDeleted = table === Table.Tombstones;
  state.map.scan(
    table,
    bounds,
    (key, record) => {
      if (isDeleted || !isLogicallyDeleted(state, key, record, revision)) {
        const candidate = asOf(state, key, record, isDeleted, revision);
        if (candidate !== undefined) candidates.push(candidate);
        if (candidate?.keyRecord === undefined) budget.visitsLeft -= CHAIN_VISITS;
      }
      return shouldContinue(key);
    },
    shouldContinue,
  );
  return { candidates, stoppedAt };
}

/** Returns the part of `bounds` up to and including `key`, in scan order. */
function upTo(bounds: ScanBounds, key: Buffer): ScanBounds {
  return bounds.reverse ? { ...bounds, from: key } : { ...bounds, to: keyAfter(key) };
}

function isAfter(key: Buffer, other: Buffer, { reverse }: ScanBounds): boolean {
  const order = key.compare(other);
  return reverse ? order < 0 : order > 0;
}

/** A key is live or deleted, never both: there are no ties. */
function mergeByKey(
  live: readonly Candidate[],
  deleted: readonly Candidate[],
  isReverse: boolean,
): readonly Candidate[] {
  if (deleted.length === 0) return live;
  const all = live.concat(deleted);
  return all.sort(isReverse ? (a, b) => b.key.compare(a.key) : (a, b) => a.key.compare(b.key));
}
