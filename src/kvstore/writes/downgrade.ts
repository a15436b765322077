/**
 * Applies a downgrade (include/downgrade.ts). A leader proposes only the previous release as the
 * target, but an old entry may name any. The request is rejected if the store holds user data that
 * the target does not support. Other unsupported state is dropped: what remains of empty tables,
 * the times of revisions, the origins of alarms, and the newer fields of sessions.
 */

import {
  CopyPhase,
  DowngradeAction,
  type DowngradeRequest,
  type DowngradeResult,
} from '../../../include/kvstore.ts';
import { isDowngradeTarget } from '../../../include/release.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { usesPlacement } from '../../model/placement.ts';
import { saveClusterVersion, saveDowngrade } from '../records/cluster-version.ts';
import { NO_COPY, saveCopy } from '../records/copy.ts';
import { dropOversized, noOversized } from '../records/oversized.ts';
import { hasLimits } from '../records/quotas.ts';
import { DATA_VERSIONS, hasRule } from '../records/replay-rules.ts';
import { encodeResponse, isFirstReleaseResponse, isRejectionFrom } from '../records/response.ts';
import { dropAuth } from '../state/auth-table.ts';
import { evictResponse, PLACEHOLDER, sortResponses } from '../state/response-order.ts';
import { blockOf, markChanged } from '../state/session-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { dropAllStamps } from '../state/time-index.ts';
import { dropV2, hasNodes } from '../state/v2-table.ts';
import { dropAlarmOrigins } from './alarms.ts';
import { limitCountsMax } from './change-quotas.ts';
import { hasOversized } from './oversized.ts';
import { startLimitingResponses } from './sessions.ts';

/** Applies a downgrade request. */
export function downgrade(
  state: StoreState,
  { action, version }: DowngradeRequest,
): DowngradeResult | ErrorCode {
  const { revision, clusterVersion } = state;
  if (action === DowngradeAction.Cancel) {
    markDowngrading(state, false);
    return { revision, clusterVersion };
  }
  if (!isDowngradeTarget(version, clusterVersion)) {
    return ErrorCode.DowngradeTargetInvalid;
  }
  const errorCode = checkUnsupportedData(state, version);
  if (errorCode !== 0) return errorCode;
  if (action === DowngradeAction.Enable) {
    state.clusterVersion = version;
    saveClusterVersion(state.map, version);
    markDowngrading(state, true);
    if (!hasRule(version, 'stamps')) dropAllStamps(state);
    if (version < DATA_VERSIONS.automaticAlarms) dropAlarmOrigins(state);
    if (version < DATA_VERSIONS.users) dropAuth(state);
    if (version < DATA_VERSIONS.v2) dropV2(state);
    if (version < DATA_VERSIONS.oversized) {
      state.oversized = noOversized();
      dropOversized(state.map);
    }
    if (version < DATA_VERSIONS.copy) {
      saveCopy(state, NO_COPY);
      replaceRejections(state, ErrorCode.ReadOnlyCopy);
    }
    if (version < DATA_VERSIONS.quotas) replaceRejections(state, ErrorCode.QuotaExceeded);
    if (!hasRule(version, 'response-limits')) downgradeSessions(state);
  }
  return { revision, clusterVersion };
}

/** Raises the cluster version, which ends a downgrade. Never lowers it. */
export function raiseClusterVersion(state: StoreState, version: number): void {
  const before = state.clusterVersion;
  if (version <= before) return;
  state.clusterVersion = version;
  saveClusterVersion(state.map, version);
  markDowngrading(state, false);
  // An older release that replays a downgrade from a backup leaves the stamps in place.
  if (!hasRule(before, 'stamps')) dropAllStamps(state);
  const isReached = hasRule(version, 'response-limits') && !hasRule(before, 'response-limits');
  if (isReached) startLimitingResponses(state);
}

/** Sets or clears the downgrade marker, in memory and in the map. */
function markDowngrading(state: StoreState, isDowngrading: boolean): void {
  if (!state.isDowngrading && !isDowngrading) return;
  state.isDowngrading = isDowngrading;
  saveDowngrade(state.map, isDowngrading);
}

/**
 * Sets the downgrade marker after a snapshot is installed. Snapshots do not contain it, and a
 * leader without it would raise the cluster version again. Only a downgrade lowers the version, and
 * raising the version ends the downgrade.
 *
 * @param replaced the state before the snapshot
 */
export function inferDowngrade(state: StoreState, replaced: StoreState): void {
  const isLater = state.applied.index > replaced.applied.index;
  const hasBegun = isLater && state.clusterVersion < replaced.clusterVersion;
  const continues = replaced.isDowngrading && state.clusterVersion === replaced.clusterVersion;
  markDowngrading(state, hasBegun || continues);
}

/** Returns the error for user data that `version` does not support, or 0 if there is none. */
function checkUnsupportedData(state: StoreState, version: number): ErrorCode | 0 {
  const { auth, map } = state;
  if (version < DATA_VERSIONS.fence && state.copy.isFenced) return ErrorCode.ReadOnlyCopy;
  if (version < DATA_VERSIONS.copy && state.copy.phase === CopyPhase.Following)
    return ErrorCode.ReadOnlyCopy;
  if (version < DATA_VERSIONS.placement && usesPlacement(state.applied.configuration)) {
    return ErrorCode.DowngradeHasPlacement;
  }
  const hasUsers = auth.status.isEnabled || auth.users.size > 0 || auth.roles.size > 0;
  if (hasUsers && version < DATA_VERSIONS.users) return ErrorCode.DowngradeHasUsers;
  if (version < DATA_VERSIONS.v2 && hasNodes(map)) return ErrorCode.DowngradeHasV2;
  if (version < DATA_VERSIONS.oversized && hasOversized(state))
    return ErrorCode.DowngradeHasOutsized;
  if (version < DATA_VERSIONS.quotas && hasLimits(state.quotaTable))
    return ErrorCode.DowngradeHasQuotas;
  const { quotas, rateLimits } = state.quotaTable;
  const countsMax = limitCountsMax(version);
  if (quotas.length > countsMax.quotas || rateLimits.length > countsMax.rateLimits)
    return ErrorCode.DowngradeHasQuotas;
  return 0;
}

/** Replaces cached errors from `codeMin` on with NoSpace, which also means nothing was written. */
function replaceRejections({ sessions }: StoreState, codeMin: ErrorCode): void {
  const noSpace = encodeResponse(ErrorCode.NoSpace)!;
  for (const { session, responses } of sessions.open.values()) {
    for (const response of responses.values()) {
      if (!isRejectionFrom(response.bytes, codeMin)) continue;
      response.bytes = noSpace;
      markChanged(sessions, session).add(blockOf(response.sequence));
    }
  }
}

/** Drops session owners, the log indexes of cached responses, and responses of newer kinds. */
function downgradeSessions({ sessions }: StoreState): void {
  const { open, order } = sessions;
  for (const session of open.values()) {
    const blocks = markChanged(sessions, session.session);
    session.owner = undefined;
    for (const response of session.responses.values()) {
      blocks.add(blockOf(response.sequence));
      response.index = 0;
      if (isFirstReleaseResponse(response.bytes)) continue;
      session.responseBytes -= response.bytes.length - PLACEHOLDER.length;
      evictResponse(order, response);
    }
  }
  sortResponses(order);
}
