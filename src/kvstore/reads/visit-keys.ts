/**
 * Visits the keys that existed at a revision, in order, one slice per step.
 *
 * The newest state needs only Keys. An older state needs both Keys and Tombstones, and follows a
 * key's chain back if its newest revision is too new. A key may move between the two tables between
 * slices, so each slice covers the same key range in both.
 */

import { type ScanBounds, Table } from '../../../include/kvstore.ts';
import { asOf, type Candidate } from './candidate.ts';
import { isGone, visibleParts } from './live-keys.ts';
import { type Pace, type Steps, takeTurns, visitsOf } from './steps.ts';

/** Keys read from each table before the two are merged. Batches start small and grow. */
const MERGED_VISITS_MIN = 16;
const MERGED_VISITS_MAX = 256;

/** Following a key's chain back costs as much as visiting this many keys. */
const CHAIN_VISITS = 3;

const ZERO_BYTE = Buffer.alloc(1);

/** No more keys are wanted. */
const ENOUGH = 'enough';

/** Receives a key. Returns false to stop. */
export type TakeCandidate = (candidate: Candidate) => boolean;

/** A batch of keys from one table. */
type Piece = {
  readonly candidates: Candidate[];
  /** The last key examined, if the batch stopped at its limit. */
  readonly cut: Buffer | undefined;
};

/**
 * Visits the keys of ranges until `take` returns false.
 * @param ranges disjoint, in visiting order
 * @returns false if the revision is compacted
 */
export function* walkKeys(
  pace: Pace,
  ranges: readonly ScanBounds[],
  revision: number,
  take: TakeCandidate,
): Steps<boolean> {
  for (const bounds of ranges) {
    let rest: ScanBounds | undefined | typeof ENOUGH = bounds;
    while (rest !== undefined) {
      if (revision < pace.state().compactRevision) return false;
      rest = visitKeys(pace, rest, revision, take);
      pace.visitsLeft -= 1;
      yield* takeTurns(pace);
      if (rest === ENOUGH) return true;
    }
  }
  return true;
}

/**
 * Visits keys within bounds until the step's budget is spent.
 * @returns the remaining bounds; undefined if none remain, or ENOUGH if `take` returned false
 */
function visitKeys(
  pace: Pace,
  bounds: ScanBounds,
  revision: number,
  take: TakeCandidate,
): ScanBounds | undefined | typeof ENOUGH {
  const state = pace.state();
  const [part] = visibleParts(state, bounds, revision);
  if (part === undefined) return undefined;
  const isNewest = revision === state.revision || state.tombstoneCount === 0;
  let isWanted = true;
  const takeIfWanted = (candidate: Candidate): boolean => {
    isWanted = take(candidate);
    return isWanted;
  };
  const cut = isNewest
    ? visitLive(pace, part, revision, takeIfWanted)
    : visitMerged(pace, part, revision, takeIfWanted);
  if (!isWanted) return ENOUGH;
  if (cut !== undefined) return behind(bounds, cut);
  // A deletion in progress hides the keys between this part and the next.
  if (bounds.reverse) return part.from === bounds.from ? undefined : { ...bounds, to: part.from };
  return part.to === undefined || part.to === bounds.to ? undefined : { ...bounds, from: part.to };
}

/** Returns the part of `bounds` after `key`, in scan order. */
function behind(bounds: ScanBounds, key: Buffer): ScanBounds {
  return bounds.reverse
    ? { ...bounds, to: key }
    : { ...bounds, from: Buffer.concat([key, ZERO_BYTE]) };
}

/** Visits Keys. Returns the last key examined if there may be more. */
function visitLive(
  pace: Pace,
  bounds: ScanBounds,
  revision: number,
  take: TakeCandidate,
): Buffer | undefined {
  const state = pace.state();
  let cut: Buffer | undefined;
  const goOn = (key: Buffer): boolean => {
    pace.visitsLeft -= visitsOf(key);
    if (pace.visitsLeft <= 0) cut = key;
    return cut === undefined;
  };
  state.map.scan(
    Table.Keys,
    bounds,
    (key, record) => {
      const candidate = isGone(state, key, record, revision)
        ? undefined
        : asOf(state, key, record, false, revision);
      return (candidate === undefined || take(candidate)) && goOn(key);
    },
    goOn,
  );
  return cut;
}

/** Visits Keys and Tombstones. Returns the last key examined if there may be more. */
function visitMerged(
  pace: Pace,
  bounds: ScanBounds,
  revision: number,
  take: TakeCandidate,
): Buffer | undefined {
  let rest = bounds;
  for (let most = MERGED_VISITS_MIN; ; most = Math.min(2 * most, MERGED_VISITS_MAX)) {
    const visitsMax = Math.min(most, pace.visitsLeft);
    const live = readPiece(pace, Table.Keys, rest, revision, visitsMax);
    const same = live.cut === undefined ? rest : upTo(rest, live.cut);
    const deleted = readPiece(pace, Table.Tombstones, same, revision, visitsMax);
    const cut = deleted.cut ?? live.cut;
    for (const candidate of mergeByKey(live.candidates, deleted.candidates, bounds.reverse)) {
      // The Tombstones batch may end before the Keys batch. The keys in between are read again.
      if (cut !== undefined && isBehind(candidate.key, cut, bounds)) break;
      if (!take(candidate)) return cut;
    }
    if (cut === undefined || pace.visitsLeft <= 0) return cut;
    rest = behind(bounds, cut);
  }
}

/** Reads about `visitsMax` keys of a table from the start of bounds; fewer if they are long. */
function readPiece(
  pace: Pace,
  table: typeof Table.Keys | typeof Table.Tombstones,
  bounds: ScanBounds,
  revision: number,
  visitsMax: number,
): Piece {
  const state = pace.state();
  const candidates: Candidate[] = [];
  let cut: Buffer | undefined;
  let visits = 0;
  const goOn = (key: Buffer): boolean => {
    visits += visitsOf(key);
    pace.visitsLeft -= visitsOf(key);
    if (visits >= visitsMax) cut = key;
    return cut === undefined;
  };
  const isDeleted = table === Table.Tombstones;
  state.map.scan(
    table,
    bounds,
    (key, record) => {
      if (isDeleted || !isGone(state, key, record, revision)) {
        const candidate = asOf(state, key, record, isDeleted, revision);
        if (candidate !== undefined) candidates.push(candidate);
        if (candidate?.keyRecord === undefined) pace.visitsLeft -= CHAIN_VISITS;
      }
      return goOn(key);
    },
    goOn,
  );
  return { candidates, cut };
}

/** Returns the part of `bounds` up to and including `key`, in scan order. */
function upTo(bounds: ScanBounds, key: Buffer): ScanBounds {
  return bounds.reverse
    ? { ...bounds, from: key }
    : { ...bounds, to: Buffer.concat([key, ZERO_BYTE]) };
}

function isBehind(key: Buffer, other: Buffer, { reverse }: ScanBounds): boolean {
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
