/** Reports a member's status and metrics, which draw on all of its parts. */

import type { Principal } from '../../../include/kvstore.ts';
import { ACTIVITY_METRICS, type MetricFamily, MetricKind } from '../../../include/metrics.ts';
import type { NodeStatus } from '../../../include/node.ts';
import { reportAlarms } from '../../model/alarms.ts';
import { clientFamilies } from '../clients/client-families.ts';
import type { Member } from '../member/member.ts';
import { memberFamilies } from '../metrics/member-families.ts';
import { quotaFamilies } from '../metrics/quota-families.ts';
import * as core from '../raft/raft.ts';
import { stateOf } from '../standing/member-state.ts';

/** Returns this member's metrics. */
export function metricsOf(member: Member): MetricFamily[] {
  return [
    ...ownMetricsOf(member),
    ...quotaFamilies(member.store.quotas.list(), member),
    ...clientFamilies(member.clients, member),
  ];
}

/** Returns the metrics that do not grow with the number of quotas and rate limits. */
function ownMetricsOf(member: Member): MetricFamily[] {
  return [...memberFamilies(member, statusOf(member)), ...member.options.collectExternalMetrics()];
}

/** Returns the ACTIVITY_METRICS, without descriptions and empty histograms. */
export function activityMetricsOf(member: Member): MetricFamily[] {
  const names: readonly string[] = Object.values(ACTIVITY_METRICS);
  return ownMetricsOf(member)
    .filter(({ name }) => names.includes(name))
    .map((family) =>
      family.kind === MetricKind.Histogram
        ? { ...family, help: '', samples: family.samples.filter(({ sum }) => sum > 0) }
        : { ...family, help: '' },
    );
}

/**
 * Returns the reply to a Status request. Only root learns what the member waits for, because the
 * reason may name the backup target.
 */
export function statusFor(member: Member, principal: Principal): NodeStatus {
  const status = statusOf(member);
  const { auth } = member.store;
  const isRoot = !auth.status().isEnabled || auth.checkRoot(principal) === 0;
  const state = stateOf(member.facts, isRoot ? member.cluster.waits.current() : undefined);
  return state === undefined ? status : { ...status, state };
}

/** Returns this member's status, without its state. */
export function statusOf(member: Member): NodeStatus {
  const { options, raft, store, background } = member;
  const status = core.raftStatus(raft);
  return {
    clusterId: options.clusterId,
    nodeId: raft.id,
    version: options.version,
    protocolVersion: options.protocolVersion,
    clusterVersion: store.clusterVersion(),
    role: status.role,
    isLearner: status.isLearner,
    leader: status.leader,
    term: status.term,
    lastIndex: status.lastIndex,
    commitIndex: status.commitIndex,
    appliedIndex: store.applied().index,
    revision: store.revision(),
    compactRevision: Math.max(0, store.compactRevision()),
    ...store.size(),
    quotaBytes: options.maintenance.quotaBytes,
    ...reportAlarms(background.maintenance.alarms),
    peers: options.transport.peers(),
    ...(options.checksReconfiguration === false && { skipsReconfigurationCheck: true }),
    ...(store.copy.isFollowing() && { isCopy: true }),
    ...(store.copy.isFenced() && { isFenced: true }),
    ...(member.facts.isSnapshotLong && { awaitsSnapshot: true }),
  };
}
