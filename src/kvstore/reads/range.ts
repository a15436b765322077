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
  type PairSink,
  type RangeRequest,
  type RangeResult,
  type ScanBounds,
  SortOrder,
  SortTarget,
  Table,
} from '../../../include/kvstore.ts';
import { MEMORY_PAIR_BYTES } from '../../../include/memory.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { keepShape } from '../../base/keep-shape.ts';
import { revisionBytes } from '../records/revision.ts';
import type { SortedKeys } from '../state/sorted-keys.ts';
import type { StoreState } from '../state/store-state.ts';
import { asOf, type Candidate, isGone, listedValue } from './candidate.ts';
import { countKeys } from './count.ts';
import { boundsOf, boundsOfSpan, isSingleKey } from './key-range.ts';
import { isLogicallyDeleted } from './live-keys.ts';
import { hasFilter, PAIR_BYTES, PairList, passes } from './pair-list.ts';
import { orderOf, sortCandidates } from './sort.ts';
import { runAll, type StepBudget, type Steps, spendBytes, yieldIfSpent } from './steps.ts';
import { valuesAhead } from './values-ahead.ts';
import { walkKeys } from './visit-keys.ts';

/**
 * A sort with a limit up to this keeps only its best candidates. A response with more pairs always
 * exceeds SESSION_RESPONSE_BYTES_MAX, so no session remembers it (see
 * StoreLimits.responseBytesMax).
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
  return runAll(state, (budget) => readRange(budget, request, bytesMax, revision));
}

/**
 * Serves a range that passed checkRequest, in steps.
 * @param current the store's revision when the request arrived; the default revision to read
 * @param parts restricts the read to these sorted subranges; undefined for the whole range
 * @param sortBytesMax most bytes of keys and values that a sort may consider
 * @param orders keeps a sort for later pages; omitted in a transaction, whose revision may change
 * @param sink receives the pairs of a key range, in place of the result's `kvs`
 */
export function* readRange(
  budget: StepBudget,
  request: RangeRequest,
  bytesMax: number,
  current: number,
  parts?: readonly KeySpan[],
  sortBytesMax: number = bytesMax,
  orders?: SortedKeys,
  sink?: PairSink,
): Steps<RangeResult | ErrorCode> {
  if (isSingleKey(request)) return readKey(budget.state(), request, bytesMax, current);
  const revision = request.revision <= 0 ? current : request.revision;
  const errorCode = admit(budget.state(), request, revision, current);
  if (errorCode !== 0) return errorCode;
  const ranges = parts?.map(boundsOfSpan) ?? [boundsOf(request)];
  const pairs = new PairList(request, bytesMax, sink);
  let count: number | undefined;
  if (!request.countOnly) {
    const isByKey = request.sortTarget === SortTarget.Key;
    const read = isByKey ? readInOrder : readSorted;
    count = yield* read(budget, request, ranges, revision, pairs, bytesMax, sortBytesMax, orders);
    if (pairs.errorCode !== 0) return pairs.errorCode;
  }
  if (request.uncounted) count = 0;
  else count ??= yield* countKeys(budget, ranges, revision);
  if (count === undefined) return ErrorCode.Compacted;
  return { revision: current, kvs: pairs.kvs, more: pairs.hasMore, count };
}

/** Returns the error for a future or compacted revision, or 0. See also checkSkipped. */
export function checkRevision(state: StoreState, revision: number, current: number): ErrorCode | 0 {
  if (revision > current) return ErrorCode.FutureRevision;
  return revision < state.compactRevision ? ErrorCode.Compacted : 0;
}

/** Like checkRevision, and takes or releases the request's hold. */
function admit(
  state: StoreState,
  { hold }: RangeRequest,
  revision: number,
  current: number,
): ErrorCode | 0 {
  if (hold?.isReleased === true) state.holds.release(hold.id);
  else if (hold !== undefined && revision <= current) {
    return state.holds.take(hold.id, revision, state.compactRevision) ? 0 : ErrorCode.Compacted;
  }
  return checkRevision(state, revision, current);
}

/** Serves a range request for a single key. */
function readKey(
  state: StoreState,
  request: RangeRequest,
  bytesMax: number,
  current: number,
): RangeResult | ErrorCode {
  const revision = request.revision <= 0 ? current : request.revision;
  const errorCode = admit(state, request, revision, current);
  if (errorCode !== 0) return errorCode;
  const candidate = findKey(state, request.key, revision);
  const pairs = keepShape(new PairList(request, bytesMax));
  const isWanted = candidate !== undefined && !request.countOnly && passes(request, candidate);
  if (isWanted) pairs.add(state, candidate);
  if (pairs.errorCode !== 0) return pairs.errorCode;
  const count = request.uncounted || candidate === undefined ? 0 : 1;
  return { revision: current, kvs: pairs.kvs, more: false, count };
}

/** Returns a key as of a revision, if it existed. */
export function findKey(state: StoreState, key: Buffer, revision: number): Candidate | undefined {
  const live = state.map.get(Table.Keys, key);
  if (live !== undefined) {
    return isLogicallyDeleted(state, key, live, revision)
      ? undefined
      : asOf(state, key, live, false, revision);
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
  budget: StepBudget,
  request: RangeRequest,
  ranges: readonly ScanBounds[],
  revision: number,
  pairs: PairList,
): Steps<number | undefined> {
  const isFiltered = hasFilter(request);
  let visited = 0;
  const take = (candidate: Candidate): boolean => {
    visited += 1;
    return (isFiltered && !passes(request, candidate)) || addPair(budget, pairs, candidate);
  };
  const isReverse = request.sortOrder === SortOrder.Descend;
  const inOrder = isReverse ? ranges.map(reversed).reverse() : ranges;
  const prepare = request.keysOnly || isFiltered ? undefined : valuesAhead(budget, pairs);
  const isComplete = yield* walkKeys(budget, inOrder, revision, take, prepare);
  if (!isComplete) pairs.errorCode = ErrorCode.Compacted;
  return pairs.hasMore ? undefined : visited;
}

/**
 * Collects pairs in another order: finds all matching keys in key order, then sorts them.
 * @returns the number of keys in the range; undefined if not all were visited
 */
function* readSorted(
  budget: StepBudget,
  request: RangeRequest,
  ranges: readonly ScanBounds[],
  revision: number,
  pairs: PairList,
  bytesMax: number,
  sortBytesMax: number,
  orders: SortedKeys | undefined,
): Steps<number | undefined> {
  const { limit, sortTarget, sortOrder, hold } = request;
  const known = hold && orders?.find(orderName(request, ranges, revision), hold.skipCount);
  if (known !== undefined) {
    yield* addAll(budget, pairs, revision, known, (key) => findKey(budget.state(), key, revision)!);
    return undefined;
  }
  const isLimitedByKey = limit > 0 && sortOrder === SortOrder.None && !hasFilter(request);
  const most = isLimitedByKey ? limit + 1 : Number.POSITIVE_INFINITY;
  const needsValues = sortTarget === SortTarget.Value;
  const keepsBest = limit > 0 && limit <= SELECT_PAIRS_MAX && !isLimitedByKey;
  const returnsMany = (limit <= 0 || limit > SELECT_PAIRS_MAX) && request.pageBytes === 0;
  const { responsePairsMax } = budget.state().limits;
  const returnsAll = returnsMany && (limit <= 0 || limit > responsePairsMax);
  let candidates: Candidate[] = [];
  let visited = 0;
  let sizeBytes = 0;
  const take = (candidate: Candidate): boolean => {
    visited += 1;
    if (!passes(request, candidate)) return true;
    candidates.push(candidate);
    // A value may be a view of its record, and then retains the whole record.
    const value = needsValues ? listedValue(budget.state(), candidate, true) : undefined;
    const recordBytes = value === undefined ? 0 : revisionBytes(candidate.key, value);
    spendBytes(budget, recordBytes);
    sizeBytes += candidate.key.length + recordBytes + PAIR_BYTES;
    budget.heldBytes += candidate.key.length + recordBytes + MEMORY_PAIR_BYTES;
    // An older revision of a key comes with its value, and all of them may not fit into memory.
    candidate.value = value;
    const holdsTooMuch =
      returnsMany && candidates.length > SELECT_PAIRS_MAX && sizeBytes > bytesMax;
    if (sizeBytes > sortBytesMax || holdsTooMuch) pairs.errorCode = ErrorCode.ReplyTooLarge;
    if (returnsAll && candidates.length > responsePairsMax)
      pairs.errorCode = ErrorCode.ReplyTooLarge;
    if (keepsBest && candidates.length > limit + SELECT_PAIRS_MAX) {
      candidates = selectBest(budget.state(), candidates, request);
    }
    return pairs.errorCode === 0 && candidates.length < most;
  };
  if (!(yield* walkKeys(budget, ranges, revision, take))) {
    pairs.errorCode = ErrorCode.Compacted;
  }
  if (pairs.errorCode !== 0) return undefined;
  const sorted = yield* sortCandidates(budget, candidates, sortTarget, sortOrder);
  yield* addAll(budget, pairs, revision, sorted.slice(hold?.skipCount), (each) =>
    each.keyRecord !== undefined || needsValues
      ? each
      : findKey(budget.state(), each.key, revision)!,
  );
  if (orders !== undefined && pairs.hasMore && pairs.count !== limit) {
    const order = yield* orderOf(budget, sorted, revision);
    orders.add(orderName(request, ranges, revision), order, bytesMax);
  }
  return candidates.length >= most ? undefined : visited;
}

/** Adds the candidates of sorted items, until the list is full. */
function* addAll<Item>(
  budget: StepBudget,
  pairs: PairList,
  revision: number,
  items: Iterable<Item>,
  candidateOf: (item: Item) => Candidate,
): Steps<void> {
  for (const item of items) {
    // Testing first saves a generator per pair.
    if (budget.visitsLeft <= 0) yield* yieldIfSpent(budget);
    if (isGone(budget.state(), revision)) pairs.errorCode = ErrorCode.Compacted;
    if (pairs.errorCode !== 0 || !addPair(budget, pairs, candidateOf(item))) return;
  }
}

/** Names everything on which the order of a range's keys depends. */
function orderName(request: RangeRequest, ranges: readonly ScanBounds[], revision: number): string {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  const bounds = ranges.map(({ from, to }) => [from?.toString('hex'), to?.toString('hex')]);
  return [revision, request.sortTarget, request.sortOrder, request.limit, filters, bounds].join();
}

/** Returns the first `limit` + 1 candidates of the request's order, in key order. */
function selectBest(
  state: StoreState,
  candidates: Candidate[],
  { limit, sortTarget, sortOrder }: RangeRequest,
): Candidate[] {
  const sorted = runAll(state, (budget) =>
    sortCandidates(budget, candidates, sortTarget, sortOrder),
  );
  return sorted.slice(0, limit + 1).sort((a, b) => a.key.compare(b.key));
}

function reversed({ from, to }: ScanBounds): ScanBounds {
  return { from, to, reverse: true };
}

function addPair(budget: StepBudget, pairs: PairList, candidate: Candidate): boolean {
  const bytesBefore = pairs.pairBytes;
  const isWanted = pairs.add(budget.state(), candidate);
  budget.visitsLeft -= 1;
  budget.heldBytes += pairs.pairBytes - bytesBefore + MEMORY_PAIR_BYTES;
  spendBytes(budget, pairs.pairBytes - bytesBefore);
  return isWanted;
}
