/**
 * Applies lease grants, revocations, expiries and checkpoints from the log.
 *
 * Ending a lease deletes its keys in key order, in one revision, and in steps if there are many. A
 * lease without keys creates no revision. This code has no clock: the leader tracks time and
 * proposes expiries.
 */

import type {
  ExpireRequest,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseGrantResult,
  LeaseRevokeRequest,
  LeaseRevokeResult,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { readLeaseBatch } from '../reads/lease-batch.ts';
import { deleteLease, findLease, hasLease, putLease } from '../state/lease-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { deleteKnownLeaseKeys, deleteLeaseKeys } from './deletions.ts';
import { endSession } from './sessions.ts';

/** Applies a grant. */
export function grantLease(
  state: StoreState,
  request: LeaseGrantRequest,
): LeaseGrantResult | ErrorCode {
  const { id, ttlSeconds } = request;
  assert(id !== 0n, 'a lease ID is chosen before the grant is applied');
  assert(ttlSeconds > 0, "a lease's TTL is positive when the grant is applied", ttlSeconds);
  if (hasLease(state, id)) return ErrorCode.LeaseExists;
  putLease(state, { id, ttlSeconds, remainingSeconds: 0, grantIndex: state.applied.index + 1 });
  return { revision: state.revision, id, ttlSeconds };
}

/** Applies a revocation. */
export function revokeLease(
  state: StoreState,
  request: LeaseRevokeRequest,
): LeaseRevokeResult | ErrorCode {
  if (!hasLease(state, request.id)) return ErrorCode.LeaseNotFound;
  deleteLease(state, request.id);
  deleteLeaseKeys(state, request.id, state.limits.deleteAtOnceKeysMax);
  return { revision: state.revision };
}

/** Applies a checkpoint. */
export function checkpointLeases(state: StoreState, request: LeaseCheckpointRequest): void {
  for (const { id, remainingSeconds } of request.checkpoints) {
    const lease = findLease(state, id);
    if (lease !== undefined) putLease(state, { ...lease, remainingSeconds });
  }
}

/** Applies an expiry. */
export function expire(state: StoreState, request: ExpireRequest): void {
  const ended: bigint[] = [];
  for (const { id, grantIndex } of request.leases) {
    if (findLease(state, id)?.grantIndex !== grantIndex) continue;
    deleteLease(state, id);
    ended.push(id);
  }
  let keysLeft = state.limits.deleteAtOnceKeysMax;
  const batch = readLeaseBatch(state, ended, keysLeft);
  const hasQuotas = state.quotaTable.quotas.length > 0;
  for (const [slot, keys] of batch.entries()) {
    // Under a quota, even a few keys need steps if their values are large.
    if (hasQuotas && keys.length > 1) deleteLeaseKeys(state, ended[slot]!, keysLeft);
    else deleteKnownLeaseKeys(state, keys);
    keysLeft -= keys.length;
  }
  // The remaining leases are scattered, or have gained keys since the leader counted them.
  for (const id of ended.slice(batch.length)) keysLeft -= deleteLeaseKeys(state, id, keysLeft);
  for (const { session, lastIndex } of request.sessions) {
    if (state.sessions.open.get(session)?.lastIndex === lastIndex) {
      endSession(state.sessions, session);
    }
  }
}
