/** Applies the requests by which a copy follows its source, and the fence (include/copy.ts). */

import {
  type CopiedChange,
  CopyAction,
  CopyPhase,
  type CopyReplay,
  type CopyRequest,
  type StoreCopy,
  Table,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { NO_COPY, saveCopy } from '../records/copy.ts';
import { createRevisionOf, versionOf } from '../records/key.ts';
import { DATA_VERSIONS } from '../records/replay-rules.ts';
import {
  deleteLease,
  hasLease,
  hasLeaseKeys,
  putLease,
  visitLeases,
} from '../state/lease-table.ts';
import type { StoreAccess, StoreState } from '../state/store-state.ts';
import { compact } from './compaction.ts';
import { raiseClusterVersion } from './downgrade.ts';
import { checkpointLeases } from './leases.ts';
import type { TxnPlanner } from './txn-planner.ts';
import { beginWrite, removeKey, writeKey } from './write-transaction.ts';

/** Creates the StoreCopy of a store. */
export function createCopy(access: StoreAccess, planner: TxnPlanner): StoreCopy {
  const isFollowing = (): boolean => access.state().copy.phase === CopyPhase.Following;
  const isFenced = (): boolean => access.state().copy.isFenced;
  return {
    isFollowing,
    isFenced,
    isReadOnly: () => isFollowing() || isFenced(),
    apply: access.entry((state, request: CopyRequest) => {
      const rejection = applyCopy(state, request, planner);
      const { phase, epoch } = state.copy;
      return rejection || { revision: state.revision, phase, epoch };
    }),
    isDemotable: () => access.state().copy.phase === CopyPhase.Promoted && !isFenced(),
    markIndependent: access.entry<void, void>((state) =>
      saveCopy(state, { ...state.copy, phase: CopyPhase.Independent }),
    ),
  };
}

/** Turns a store that is being restored into a copy. */
export function beginCopy(state: StoreState): void {
  // An older release would ignore the record and accept writes. This version keeps it out.
  raiseClusterVersion(state, DATA_VERSIONS.copy);
  saveCopy(state, { ...NO_COPY, phase: CopyPhase.Following });
  // The copy does not see renewals, so a checkpoint would end its lease early after the cutover.
  const checkpoints: { id: bigint; remainingSeconds: 0 }[] = [];
  visitLeases(state, ({ id, remainingSeconds }) => {
    if (remainingSeconds > 0) checkpoints.push({ id, remainingSeconds: 0 });
  });
  checkpointLeases(state, { checkpoints });
}

function applyCopy(state: StoreState, request: CopyRequest, planner: TxnPlanner): ErrorCode | 0 {
  const { phase, epoch, isFenced } = state.copy;
  if (request.action === CopyAction.Fence || request.action === CopyAction.Unfence) {
    if (phase === CopyPhase.Following) return ErrorCode.ReadOnlyCopy;
    saveCopy(state, { phase, epoch, isFenced: request.action === CopyAction.Fence });
    return 0;
  }
  if (isFenced) return ErrorCode.ReadOnlyCopy;
  if (request.action === CopyAction.Claim || request.action === CopyAction.Demote) {
    const isDemoted = request.action === CopyAction.Demote && phase === CopyPhase.Promoted;
    if (phase === CopyPhase.Following || isDemoted)
      saveCopy(state, { phase: CopyPhase.Following, epoch: (epoch + 1) >>> 0, isFenced });
    return 0;
  }
  if (phase === CopyPhase.None || request.epoch !== epoch) return ErrorCode.CopySuperseded;
  if (phase !== CopyPhase.Following)
    return request.action === CopyAction.Promote ? 0 : ErrorCode.CopySuperseded;
  if ('after' in request && request.after !== state.revision) return 0;
  switch (request.action) {
    case CopyAction.Replay:
      return replay(state, request);
    case CopyAction.ReplayTxn: {
      const result = planner.apply(state, request.txn);
      if (typeof result === 'number') return result;
      return state.revision > request.after ? 0 : ErrorCode.CopyMismatch;
    }
    case CopyAction.SetLease: {
      const { id, ttlSeconds } = request;
      putLease(state, { id, ttlSeconds, remainingSeconds: 0, grantIndex: state.applied.index + 1 });
      return 0;
    }
    case CopyAction.DropLease:
      if (hasLeaseKeys(state, request.id, ALL_PAIRS)) return ErrorCode.CopyMismatch;
      if (hasLease(state, request.id)) deleteLease(state, request.id);
      return 0;
    case CopyAction.Compact: {
      const result = compact(state, { revision: request.revision, physical: false });
      return result === ErrorCode.FutureRevision ? result : 0;
    }
    case CopyAction.Promote:
      if (request.revision !== state.revision || request.keyCount !== state.keyCount)
        return ErrorCode.CopyMismatch;
      saveCopy(state, { phase: CopyPhase.Promoted, epoch, isFenced });
      return 0;
  }
}

function replay(state: StoreState, request: CopyReplay): ErrorCode | 0 {
  const { revision, isCompacted, changes } = request;
  if (changes.some(({ lease }) => lease !== 0n && !hasLease(state, lease)))
    return ErrorCode.LeaseNotFound;
  if (!isCompacted && !continuesHistory(state, request)) return ErrorCode.CopyMismatch;
  const write = { ...beginWrite(state), main: revision };
  for (const change of changes) {
    const { key, value, lease, version } = change;
    const known = state.map.get(Table.Keys, key);
    if (version > 0) writeKey(write, key, known, value, lease, change);
    else if (known !== undefined) removeKey(write, key, known);
  }
  state.revision = revision;
  if (isCompacted) compact(state, { revision, physical: false });
  return 0;
}

type Generation = Pick<CopiedChange, 'createRevision' | 'version'>;

/** Returns whether ordinary writes of these keys would have given them the same metadata. */
function continuesHistory(state: StoreState, { revision, changes }: CopyReplay): boolean {
  if (revision !== state.revision + 1 || changes.length === 0) return false;
  const changed = new Map<string, Generation>();
  return changes.every((change) => {
    const name = change.key.toString('latin1');
    const before = changed.get(name) ?? generationOf(state, change.key);
    changed.set(name, change);
    if (change.version === 0) return before.version > 0;
    const createRevision = before.version === 0 ? revision : before.createRevision;
    return change.version === before.version + 1 && change.createRevision === createRevision;
  });
}

function generationOf({ map }: StoreState, key: Buffer): Generation {
  const record = map.get(Table.Keys, key);
  if (record === undefined) return { createRevision: 0, version: 0 };
  return { createRevision: createRevisionOf(record), version: versionOf(record) };
}
