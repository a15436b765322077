/**
 * Range reads with etcd's semantics (RangeRequest). A large read spans several event-loop
 * iterations (steps.ts).
 *
 * As in etcd, the limit applies after filtering and sorting. One etcd exception is kept so that
 * responses match: with a sort target but no sort order, the limit is applied in key order first,
 * and only those keys are sorted.
 */

import {
  type KeySpan,
  type RangeRequest,
  type RangeResult,
  type ScanBounds,
  SortOrder,
  SortTarget,
  Table,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { revisionBytes, storedValue } from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { asOf, type Candidate, fetch, newestRevision } from './candidate.ts';
import { countKeys } from './count.ts';
import { boundsOf, boundsOfSpan, isSingleKey } from './key-range.ts';
import { isGone } from './live-keys.ts';
import { hasFilter, PAIR_BYTES, PairList, passes } from './pair-list.ts';
import { sortCandidates } from './sort.ts';
import { type Pace, runAll, type Steps, spendBytes, takeTurns } from './steps.ts';
import { walkKeys } from './visit-keys.ts';

/**
 * A sort with a limit up to this keeps only its best candidates. A response with more pairs always
 * exceeds SESSION_ANSWER_BYTES_MAX, so no session remembers it (see StoreLimits.responseBytesMax).
 */
const SELECT_PAIRS_MAX = 2_000;

/**
 * Serves a range that passed checkRequest, synchronously.
 * @param bytesMax most bytes to collect; a larger response fails with ReplyTooLarge
 */
export function range(
  state: StoreState,
  request: RangeRequest,
  bytesMax: number,
): RangeResult | ErrorCode {
  const { revision } = state;
  if (isSingleKey(request)) return readKey(state, request, bytesMax, revision);
  return runAll(state, (pace) => readRange(pace, request, bytesMax, revision));
}

/**
 * Serves a range that passed checkRequest, in steps.
 * @param current the store's revision when the request arrived; the default revision to read
 * @param parts restricts the read to these sorted subranges; undefined for the whole range
 * @param sortBytesMax most bytes of keys and values that a sort may consider
 */
export function* readRange(
  pace: Pace,
  request: RangeRequest,
  bytesMax: number,
  current: number,
  parts?: readonly KeySpan[],
  sortBytesMax: number = bytesMax,
): Steps<RangeResult | ErrorCode> {
  if (isSingleKey(request)) return readKey(pace.state(), request, bytesMax, current);
  const revision = request.revision <= 0 ? current : request.revision;
  const refusal = checkRevision(pace.state(), revision, current);
  if (refusal !== 0) return refusal;
  const ranges = parts?.map(boundsOfSpan) ?? [boundsOf(request)];
  const pairs = new PairList(request, bytesMax);
  let count: number | undefined;
  if (!request.countOnly) {
    const isByKey = request.sortTarget === SortTarget.Key;
    const read = isByKey ? readInOrder : readSorted;
    count = yield* read(pace, request, ranges, revision, pairs, bytesMax, sortBytesMax);
    if (pairs.refusal !== 0) return pairs.refusal;
  }
  if (request.uncounted) count = 0;
  else count ??= yield* countKeys(pace, ranges, revision);
  if (count === undefined) return ErrorCode.Compacted;
  return { revision: current, kvs: pairs.kvs, more: pairs.hasMore, count };
}

function checkRevision(state: StoreState, revision: number, current: number): ErrorCode | 0 {
  if (revision > current) return ErrorCode.FutureRevision;
  return revision < state.compactRevision ? ErrorCode.Compacted : 0;
}

/** Serves a range request for a single key. */
function readKey(
  state: StoreState,
  request: RangeRequest,
  bytesMax: number,
  current: number,
): RangeResult | ErrorCode {
  const revision = request.revision <= 0 ? current : request.revision;
  const refusal = checkRevision(state, revision, current);
  if (refusal !== 0) return refusal;
  const candidate = findKey(state, request.key, revision);
  const pairs = new PairList(request, bytesMax);
  const isWanted = candidate !== undefined && !request.countOnly && passes(request, candidate);
  if (isWanted) {
    // Bypass the value cache: single-key reads would evict the values of lists.
    if (candidate.keyRecord !== undefined && !request.keysOnly) {
      candidate.value = storedValue(newestRevision(state, candidate.keyRecord));
    }
    pairs.add(state, candidate);
  }
  if (pairs.refusal !== 0) return pairs.refusal;
  const count = request.uncounted || candidate === undefined ? 0 : 1;
  return { revision: current, kvs: pairs.kvs, more: false, count };
}

function findKey(state: StoreState, key: Buffer, revision: number): Candidate | undefined {
  const live = state.map.get(Table.Keys, key);
  if (live !== undefined) {
    return isGone(state, key, live, revision) ? undefined : asOf(state, key, live, false, revision);
  }
  if (revision === state.revision || state.tombstoneCount === 0) return undefined;
  const deleted = state.map.get(Table.Tombstones, key);
  return deleted === undefined ? undefined : asOf(state, key, deleted, true, revision);
}

/**
 * Collects pairs in key order.
 * @returns the number of keys in the range; undefined if not all were visited
 */
function* readInOrder(
  pace: Pace,
  request: RangeRequest,
  ranges: readonly ScanBounds[],
  revision: number,
  pairs: PairList,
): Steps<number | undefined> {
  const isFiltered = hasFilter(request);
  let visited = 0;
  const take = (candidate: Candidate): boolean => {
    visited += 1;
    return (isFiltered && !passes(request, candidate)) || addPair(pace, pairs, candidate);
  };
  const isReverse = request.sortOrder === SortOrder.Descend;
  const inOrder = isReverse ? ranges.map(reversed).reverse() : ranges;
  if (!(yield* walkKeys(pace, inOrder, revision, take))) pairs.refusal = ErrorCode.Compacted;
  return pairs.hasMore ? undefined : visited;
}

/**
 * Collects pairs in another order: finds all matching keys in key order, then sorts them.
 * @returns the number of keys in the range; undefined if not all were visited
 */
function* readSorted(
  pace: Pace,
  request: RangeRequest,
  ranges: readonly ScanBounds[],
  revision: number,
  pairs: PairList,
  bytesMax: number,
  sortBytesMax: number,
): Steps<number | undefined> {
  const { limit, sortTarget, sortOrder } = request;
  const isCutByKey = limit > 0 && sortOrder === SortOrder.None && !hasFilter(request);
  const most = isCutByKey ? limit + 1 : Number.POSITIVE_INFINITY;
  const needsValues = sortTarget === SortTarget.Value;
  const keepsBest = limit > 0 && limit <= SELECT_PAIRS_MAX && !isCutByKey;
  const returnsMany = (limit <= 0 || limit > SELECT_PAIRS_MAX) && request.pageBytes === 0;
  const { responsePairsMax } = pace.state().limits;
  const returnsAll = returnsMany && (limit <= 0 || limit > responsePairsMax);
  let candidates: Candidate[] = [];
  let visited = 0;
  let sizeBytes = 0;
  const take = (candidate: Candidate): boolean => {
    visited += 1;
    if (!passes(request, candidate)) return true;
    candidates.push(candidate);
    // A value may be a view of its record, and then retains the whole record.
    const value = needsValues ? fetch(pace.state(), candidate) : undefined;
    const recordBytes = value === undefined ? 0 : revisionBytes(candidate.key, value);
    spendBytes(pace, recordBytes);
    sizeBytes += candidate.key.length + recordBytes + PAIR_BYTES;
    const holdsTooMuch =
      returnsMany && candidates.length > SELECT_PAIRS_MAX && sizeBytes > bytesMax;
    if (sizeBytes > sortBytesMax || holdsTooMuch) pairs.refusal = ErrorCode.ReplyTooLarge;
    if (returnsAll && candidates.length > responsePairsMax) pairs.refusal = ErrorCode.ReplyTooLarge;
    if (keepsBest && candidates.length > limit + SELECT_PAIRS_MAX) {
      candidates = selectBest(pace.state(), candidates, request);
    }
    return pairs.refusal === 0 && candidates.length < most;
  };
  if (!(yield* walkKeys(pace, ranges, revision, take))) {
    pairs.refusal = ErrorCode.Compacted;
  }
  if (pairs.refusal !== 0) return undefined;
  for (const candidate of yield* sortCandidates(pace, candidates, sortTarget, sortOrder)) {
    yield* takeTurns(pace);
    if (revision < pace.state().compactRevision) pairs.refusal = ErrorCode.Compacted;
    if (pairs.refusal !== 0 || !addPair(pace, pairs, candidate)) break;
  }
  return candidates.length >= most ? undefined : visited;
}

/** Returns the first `limit` + 1 candidates of the request's order, in key order. */
function selectBest(
  state: StoreState,
  candidates: Candidate[],
  { limit, sortTarget, sortOrder }: RangeRequest,
): Candidate[] {
  const sorted = runAll(state, (pace) => sortCandidates(pace, candidates, sortTarget, sortOrder));
  return sorted.slice(0, limit + 1).sort((a, b) => a.key.compare(b.key));
}

function reversed({ from, to }: ScanBounds): ScanBounds {
  return { from, to, reverse: true };
}

function addPair(pace: Pace, pairs: PairList, candidate: Candidate): boolean {
  const bytesBefore = pairs.pairBytes;
  const isWanted = pairs.add(pace.state(), candidate);
  pace.visitsLeft -= 1;
  spendBytes(pace, pairs.pairBytes - bytesBefore);
  return isWanted;
}
