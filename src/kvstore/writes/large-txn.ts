/**
 * Applies transactions whose ranges cover too many keys for one event-loop iteration.
 *
 *   plan     in steps, while the entry and all later ones wait. The transaction runs on a scratch
 *            copy of the state, where a range deletion only counts and masks its keys. This yields
 *            the response and a list of writes, and changes nothing in the store.
 *   commit   in one step. Puts and the first few deletions are written. The other ranges become
 *            deletions in progress (deletions.ts), each with its share of sub revisions reserved.
 *
 * Invariant: the response and the stored records are exactly those of txn.ts. Members may therefore
 * choose either path independently.
 *
 * A deletion in progress requires that its range holds no live key, but a transaction may put a key
 * into a range that it deletes. So ranges are split at the keys that the transaction puts, and
 * those keys are handled one by one.
 */

import {
  CompareTarget,
  type DeleteRangeRequest,
  type DeleteRangeResult,
  type KeySpan,
  type KeyValue,
  OpKind,
  type PutRequest,
  type RangeRequest,
  type RangeResult,
  type ScanBounds,
  SortOrder,
  SortTarget,
  Table,
  type TxnOp,
  type TxnOpResult,
  type TxnRequest,
  type TxnResult,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import { isEmptyRange } from '../map/pair-cursor.ts';
import { createScratchMap } from '../map/scratch-map.ts';
import { countKeys } from '../reads/count.ts';
import { boundsOf, isSingleKey } from '../reads/key-range.ts';
import { isWithin, liveRecord, visibleParts } from '../reads/live-keys.ts';
import { readRange } from '../reads/range.ts';
import { scanSome } from '../reads/scan-some.ts';
import { type StepBudget, type Steps, visitsOf, yieldIfSpent } from '../reads/steps.ts';
import { CountCache } from '../state/count-cache.ts';
import { createQuotaTable, type QuotaTable } from '../state/quota-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { checkQuotasInSteps } from './check-quotas.ts';
import { deferDeletion } from './deletions.ts';
import { withinQuotaStep } from './quota-counters.ts';
import {
  addRange,
  beginRun,
  checkPath,
  choosePathInSteps,
  opsOf,
  type Run,
  responseBytesLeft,
  revisionAsOf,
  runPut,
  type TxnPath,
} from './txn.ts';
import {
  beginWrite,
  type FoundKey,
  findInBounds,
  finishWrite,
  put,
  removeKey,
} from './write-transaction.ts';

/** ByteMap.countSome examines one unflushed write per this many keys that it may count. */
const COUNTS_PER_KEY = 32;

/** A range request for all pairs at the newest revision, without its keys. */
const ALL_CURRENT_PAIRS: Omit<RangeRequest, 'key' | 'rangeEnd'> = {
  limit: 0,
  revision: 0,
  sortOrder: SortOrder.None,
  sortTarget: SortTarget.Key,
  serializable: false,
  keysOnly: false,
  countOnly: false,
  pageBytes: 0,
  uncounted: true,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

/** One write of a planned transaction. */
type PlannedWrite =
  | { readonly kind: 'put'; readonly request: PutRequest }
  | { readonly kind: 'deleteKey'; readonly key: Buffer }
  | { readonly kind: 'deleteRange'; readonly bounds: ScanBounds; readonly count: number };

/** The outcome of a transaction. Valid until the next entry is applied. */
export type TxnPlan = {
  readonly writes: readonly PlannedWrite[];
  readonly result: TxnResult | ErrorCode;
};

/** A transaction that is running on the scratch state. */
type Planning = Run & {
  readonly budget: StepBudget;
  /** The keys that the transaction puts, in order. */
  readonly putKeys: readonly Buffer[];
  readonly writes: PlannedWrite[];
};

/** Returns whether a transaction's ranges, in either branch, cover too many keys for one step. */
export function isLargeTxn(state: StoreState, request: TxnRequest): boolean {
  return keysLeftAfter(state, request, state.limits.deleteAtOnceKeysMax) < 0;
}

/** Subtracts the keys in the ranges of a transaction from `keysMax`; stops once it is negative. */
function keysLeftAfter(state: StoreState, request: TxnRequest, keysMax: number): number {
  let left = keysMax;
  for (const compare of request.compares) {
    if (isSingleKey(compare)) continue;
    // The size of the values is unknown until they are read.
    if (compare.target === CompareTarget.Value) return -1;
    left = keysLeftAfterRange(state, Table.Keys, compare, left);
  }
  for (const op of request.success) left = keysLeftAfterOp(state, op, left);
  for (const op of request.failure) left = keysLeftAfterOp(state, op, left);
  return left;
}

function keysLeftAfterOp(state: StoreState, op: TxnOp, keysMax: number): number {
  if (op.kind === OpKind.Txn) return keysLeftAfter(state, op.request, keysMax);
  if (op.kind === OpKind.Put || isSingleKey(op.request)) return keysMax;
  if (op.kind === OpKind.DeleteRange) {
    // Counting a few keys takes more searches than scanning them, and quotas need the records.
    const found: FoundKey[] = [];
    const budget = { state: () => state, visitsLeft: keysMax + 1, heldBytes: 0 };
    scanSome(budget, Table.Keys, boundsOf(op.request), (key, record) => found.push([key, record]));
    return withinQuotaStep(state, found).length < found.length ? -1 : budget.visitsLeft - 1;
  }
  const left = keysLeftAfterRange(state, Table.Keys, op.request, keysMax);
  const isHistorical = op.request.revision > 0;
  return isHistorical ? keysLeftAfterRange(state, Table.Tombstones, op.request, left) : left;
}

function keysLeftAfterRange(
  state: StoreState,
  table: Table,
  keys: KeySpan,
  keysMax: number,
): number {
  if (keysMax < 0) return keysMax;
  const countMax = COUNTS_PER_KEY * (keysMax + 1);
  const { count, rest } = state.map.countSome(table, boundsOf(keys), countMax);
  const mayHaveLongKeys = count > 0 && state.oversized.longCount > 0;
  return rest !== undefined || mayHaveLongKeys ? -1 : keysMax - count;
}

/**
 * Returns a copy of the state that can be written to without effect on the store. It stays valid
 * while deletions and compaction continue, but not after another entry is applied.
 */
export function scratchState(state: StoreState): StoreState {
  return {
    ...state,
    map: createScratchMap(state.map),
    hasOpenEffects: true,
    counts: new CountCache(),
    deletions: [...state.deletions],
    oversized: { ...state.oversized },
    quotaTable: createQuotaTable(),
  };
}

/**
 * Plans a transaction that passed checkRequest. `budget.state()` must be a scratch state.
 * @param quotas the store's quotas, which a scratch state lacks
 */
export function* planTxn(
  budget: StepBudget,
  request: TxnRequest,
  quotas: QuotaTable,
): Steps<TxnPlan> {
  const state = budget.state();
  const txnPath = yield* choosePathInSteps(budget, request);
  const ops = opsOf(txnPath);
  const errorCode = checkPath(state, txnPath) || (yield* checkQuotasInSteps(budget, quotas, ops));
  if (errorCode !== 0) return { writes: [], result: errorCode };
  const putKeys = ops
    .flatMap((op) => (op.kind === OpKind.Put ? [op.request.key] : []))
    .sort(Buffer.compare);
  const planning: Planning = { ...beginRun(state), budget, putKeys, writes: [] };
  const result = yield* planPath(planning, txnPath);
  const isResponseTooLarge = responseBytesLeft(planning) < 0;
  return {
    writes: planning.writes,
    result: isResponseTooLarge ? ErrorCode.AnswerForgotten : result,
  };
}

/** Applies the plan of the current entry to the store's state. */
export function commitTxn(state: StoreState, { writes, result }: TxnPlan): TxnResult | ErrorCode {
  const write = beginWrite(state);
  const isOnlyWrite = writes.length === 1;
  let keysLeft = state.limits.deleteAtOnceKeysMax;
  for (const planned of writes) {
    if (planned.kind === 'put') {
      const done = put(write, { ...planned.request, prevKv: false });
      assert(typeof done !== 'number', 'a planned put succeeds', done);
    } else if (planned.kind === 'deleteKey') {
      const record = state.map.get(Table.Keys, planned.key);
      assert(record !== undefined, 'a key exists when its planned deletion is applied');
      removeKey(write, planned.key, record);
    } else {
      const { bounds, count } = planned;
      const found = count <= keysLeft ? findInBounds(state, bounds, keysLeft) : [];
      for (const [key] of found) keysLeft -= visitsOf(key);
      if (withinQuotaStep(state, found).length < count)
        deferDeletion(write, bounds, count, !isOnlyWrite);
      else for (const [key, record] of found) removeKey(write, key, record);
    }
  }
  finishWrite(write);
  return result;
}

function* planPath(planning: Planning, txnPath: TxnPath): Steps<TxnResult> {
  const { budget, writes } = planning;
  const results: TxnOpResult[] = [];
  let nested = 0;
  for (const op of txnPath.ops) {
    switch (op.kind) {
      case OpKind.Range: {
        const result = yield* planRange(planning, op.request);
        if (result !== undefined) results.push({ kind: op.kind, result });
        break;
      }
      case OpKind.Put:
        results.push({ kind: op.kind, result: runPut(planning, op.request) });
        writes.push({ kind: 'put', request: op.request });
        break;
      case OpKind.DeleteRange:
        results.push({ kind: op.kind, result: yield* planDeletion(planning, op.request) });
        break;
      case OpKind.Txn: {
        const result = yield* planPath(planning, txnPath.nested[nested++]!);
        results.push({ kind: op.kind, result });
        break;
      }
    }
    budget.visitsLeft -= 1;
    yield* yieldIfSpent(budget);
  }
  return { revision: revisionAsOf(planning), succeeded: txnPath.succeeded, results };
}

/** Returns undefined when the response is too large. */
function* planRange(planning: Planning, request: RangeRequest): Steps<RangeResult | undefined> {
  const bytesMax = responseBytesLeft(planning);
  if (bytesMax < 0) return undefined;
  const { budget, bytesLeft: sortBytesMax } = planning;
  const { revision } = budget.state();
  const result = yield* readRange(budget, request, bytesMax, revision, undefined, sortBytesMax);
  return addRange(planning, result);
}

function* planDeletion(planning: Planning, request: DeleteRangeRequest): Steps<DeleteRangeResult> {
  const { key, rangeEnd } = request;
  let prevKvs: readonly KeyValue[] = [];
  if (request.prevKv) {
    prevKvs = (yield* planRange(planning, { ...ALL_CURRENT_PAIRS, key, rangeEnd }))?.kvs ?? [];
  }
  const subBefore = planning.write.sub;
  if (isSingleKey(request)) {
    planKeyDeletion(planning, key);
  } else {
    const bounds = boundsOf(request);
    let { from } = bounds;
    for (const putKey of planning.putKeys) {
      if (!isWithin({ from, to: bounds.to }, putKey)) continue;
      yield* planRangeDeletion(planning, { from, to: putKey, reverse: false });
      planKeyDeletion(planning, putKey);
      from = keyAfter(putKey);
    }
    yield* planRangeDeletion(planning, { ...bounds, from });
  }
  return { revision: revisionAsOf(planning), deleted: planning.write.sub - subBefore, prevKvs };
}

function planKeyDeletion({ write, writes }: Planning, key: Buffer): void {
  const record = liveRecord(write.state, key);
  if (record === undefined) return;
  removeKey(write, key, record);
  writes.push({ kind: 'deleteKey', key });
}

/** Counts and masks the keys in `range` that earlier operations have not masked already. */
function* planRangeDeletion({ budget, write, writes }: Planning, range: ScanBounds): Steps<void> {
  if (isEmptyRange(range)) return;
  const { state } = write;
  for (const bounds of visibleParts(state, range, state.revision)) {
    const count = yield* countKeys(budget, [bounds], state.revision);
    assert(count !== undefined, 'the newest revision is never compacted');
    if (count === 0) continue;
    deferDeletion(write, bounds, count, true);
    writes.push({ kind: 'deleteRange', bounds, count });
  }
}
