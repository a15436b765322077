/** The store's public read methods. A read that encounters corruption fails with DataLoss. */

import type {
  KeySpan,
  LongRead,
  PairSink,
  RangeRequest,
  RangeResult,
  Store,
} from '../../include/kvstore.ts';
import type { ErrorCode } from '../../include/rpc.ts';
import { beginLongRead, guardRead } from './halt-on-corruption.ts';
import { scanHistory } from './reads/history-size.ts';
import { isSingleKey } from './reads/key-range.ts';
import { readLeaseKeys, readLeaseList } from './reads/lease-reads.ts';
import { range, readRange } from './reads/range.ts';
import { checkSkipped } from './reads/skipped-revisions.ts';
import { beginSteps, runAll } from './reads/steps.ts';
import { readTimes } from './reads/times.ts';
import { readUsage } from './reads/usage.ts';
import { hashWithQuotas } from './snapshots/hash-quotas.ts';
import { hashRevisions } from './snapshots/hash-revisions.ts';
import type { StoreState } from './state/store-state.ts';
import { readTxn } from './writes/read-txn.ts';

/** The default `bytesMax`: the response size is unlimited. */
const NO_LIMIT = Number.POSITIVE_INFINITY;

/** Creates the read methods of a store. @param state returns the store's current state */
export function createReads(state: () => StoreState) {
  return {
    range: (request, bytesMax = NO_LIMIT) =>
      guardRead(() => checkSkipped(state(), request.revision) || range(state(), request, bytesMax)),
    beginRange: (request, bytesMax = NO_LIMIT, parts = undefined, sink = undefined) =>
      beginLongRead(() => beginRange(state, request, bytesMax, parts, sink)),
    beginReadTxn: (request, bytesMax = NO_LIMIT) =>
      beginLongRead(() => beginSteps(state, (pace) => readTxn(pace, request, bytesMax))),
    beginHash: (revision, hasQuotas = false) =>
      beginLongRead(() =>
        beginSteps(state, (pace) =>
          hasQuotas ? hashWithQuotas(pace) : hashRevisions(pace, revision, true),
        ),
      ),
    beginUsage: (request) =>
      beginLongRead(() => beginSteps(state, (pace) => readUsage(pace, request))),
    leaseKeys: (id) =>
      runAll(state(), (pace) => readLeaseKeys(pace, id, NO_LIMIT, () => true)) as Buffer[],
    beginLeaseKeys: (id, bytesMax, isReadable) =>
      beginLongRead(() =>
        beginSteps(state, (pace) => readLeaseKeys(pace, id, bytesMax, isReadable)),
      ),
    beginLeaseList: (isReadable) =>
      beginLongRead(() => beginSteps(state, (pace) => readLeaseList(pace, isReadable))),
    scanHistory: (...step) => guardRead(() => scanHistory(state(), ...step)),
    times: (request) => guardRead(() => readTimes(state(), request)),
    alarms: () => state().alarms,
  } satisfies Partial<Store>;
}

function beginRange(
  state: () => StoreState,
  request: RangeRequest,
  bytesMax: number,
  parts: readonly KeySpan[] | undefined,
  sink: PairSink | undefined,
): RangeResult | ErrorCode | LongRead<RangeResult> {
  const { revision, holds } = state();
  const errorCode = checkSkipped(state(), request.revision);
  if (errorCode !== 0) return errorCode;
  if (isSingleKey(request)) return range(state(), request, bytesMax);
  return beginSteps(state, (pace) =>
    readRange(pace, request, bytesMax, revision, parts, bytesMax, holds.sorted, sink),
  );
}
