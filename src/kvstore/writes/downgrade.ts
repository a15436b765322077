/**
 * Downgrades a cluster to the previous release (include/downgrade.ts). The request is rejected if
 * the store holds user data that the target release does not support. Other unsupported state is
 * dropped: what remains of empty tables, and the newer fields of sessions.
 */

import {
  ANSWERS_BOUND_VERSION,
  DowngradeAction,
  type DowngradeRequest,
  type DowngradeResult,
  LONG_KEYS_VERSION,
} from '../../../include/kvstore.ts';
import { isDowngradeTarget } from '../../../include/release.ts';
import { ErrorCode, FrameType, sinceVersion } from '../../../include/rpc.ts';
import { isKnownAnswer } from '../records/answer.ts';
import { saveClusterVersion } from '../records/cluster-version.ts';
import { saveDowngrade } from '../records/downgrade.ts';
import { dropOutsized, noOutsized } from '../records/outsized.ts';
import { FACT, forgetAnswer, sortAnswers } from '../state/answer-order.ts';
import { dropAuth } from '../state/auth-table.ts';
import { blockOf, noteChange } from '../state/session-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { dropV2, hasNodes } from '../state/v2-table.ts';
import { hasOutsized } from './outsized.ts';

/** Applies a downgrade request. */
export function downgrade(
  state: StoreState,
  { action, version }: DowngradeRequest,
): DowngradeResult | ErrorCode {
  state.hasOpenEffects = true;
  const { revision, clusterVersion } = state;
  if (action === DowngradeAction.Cancel) {
    markDowngrading(state, false);
    return { revision, clusterVersion };
  }
  if (!isDowngradeTarget(version, clusterVersion)) {
    return ErrorCode.DowngradeTargetInvalid;
  }
  const refusal = whatIsNewer(state, version);
  if (refusal !== 0) return refusal;
  if (action === DowngradeAction.Enable) {
    state.clusterVersion = version;
    saveClusterVersion(state.map, version);
    markDowngrading(state, true);
    if (version < sinceVersion(FrameType.Auth)) dropAuth(state);
    if (version < sinceVersion(FrameType.V2Write)) dropV2(state);
    if (version < LONG_KEYS_VERSION) {
      state.outsized = noOutsized();
      dropOutsized(state.map);
    }
    if (version < ANSWERS_BOUND_VERSION) dropNewerOfSessions(state);
  }
  return { revision, clusterVersion };
}

/** Sets or clears the downgrade marker, in memory and in the map. */
export function markDowngrading(state: StoreState, isDowngrading: boolean): void {
  if (state.isDowngrading === isDowngrading) return;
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
function whatIsNewer(state: StoreState, version: number): ErrorCode | 0 {
  const { auth, map } = state;
  const hasUsers = auth.status.isEnabled || auth.users.size > 0 || auth.roles.size > 0;
  if (hasUsers && version < sinceVersion(FrameType.Auth)) return ErrorCode.DowngradeHasUsers;
  if (version < sinceVersion(FrameType.V2Write) && hasNodes(map)) return ErrorCode.DowngradeHasV2;
  if (version < LONG_KEYS_VERSION && hasOutsized(state)) return ErrorCode.DowngradeHasOutsized;
  return 0;
}

/** Drops session owners, the log indexes of cached responses, and responses of newer kinds. */
function dropNewerOfSessions({ sessions }: StoreState): void {
  const { open, order } = sessions;
  for (const session of open.values()) {
    const blocks = noteChange(sessions, session.session);
    session.owner = undefined;
    for (const answer of session.answers.values()) {
      blocks.add(blockOf(answer.sequence));
      answer.index = 0;
      if (isKnownAnswer(answer.bytes)) continue;
      session.answerBytes -= answer.bytes.length - FACT.length;
      forgetAnswer(order, answer);
    }
  }
  sortAnswers(order);
}
