/** Raises and disarms alarms (include/alarms.ts). */

import { AlarmAction, type AlarmRequest, type AlarmResult } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { isMember } from '../../model/configuration.ts';
import { saveAlarms } from '../records/alarms.ts';
import type { StoreState } from '../state/store-state.ts';

/**
 * Applies an alarm request. Membership is checked against the last applied configuration. A new
 * member that replays the log from its start has no configuration yet, and relies on the leader's
 * check (Proposer).
 */
export function setAlarm(state: StoreState, request: AlarmRequest): AlarmResult | ErrorCode {
  const { action, nodeId, kind, isAutomatic } = request;
  const { revision, applied } = state;
  const raised = state.alarms.find((alarm) => alarm.nodeId === nodeId && alarm.kind === kind);
  if (isAutomatic && raised !== undefined && !raised.isAutomatic) return { revision, alarms: [] };
  const others = state.alarms.filter((alarm) => alarm !== raised);
  if (action === AlarmAction.Disarm) {
    if (raised === undefined) return { revision, alarms: [] };
    state.alarms = others;
  } else {
    const { configuration } = applied;
    const isNonMember = configuration.voters.length > 0 && !isMember(configuration, nodeId);
    if (isNonMember) return ErrorCode.MemberNotFound;
    state.alarms = [...others, { nodeId, kind, ...(isAutomatic && { isAutomatic }) }].sort(
      (a, b) => a.nodeId - b.nodeId || a.kind - b.kind,
    );
  }
  saveAlarms(state.map, state.alarms);
  return { revision, alarms: [{ nodeId, kind }] };
}

/** Turns automatic alarms into plain ones, for a release that does not know the difference. */
export function dropAlarmOrigins(state: StoreState): void {
  state.alarms = state.alarms.map(({ nodeId, kind }) => ({ nodeId, kind }));
  saveAlarms(state.map, state.alarms);
}
