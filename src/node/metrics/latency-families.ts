/** A member's latency metrics, under etcd's names: requests by type, and rare long operations. */

import {
  COMPACTION_MS_BOUNDS,
  DISK_SECONDS_BOUNDS,
  LONG_SECONDS_BOUNDS,
  type MetricFamily,
  type MetricLabel,
  REQUEST_SECONDS_BOUNDS,
} from '../../../include/metrics.ts';
import { FrameType } from '../../../include/rpc.ts';
import { counter, gauge, histogram } from '../../base/metrics.ts';
import type { Store } from '../../kvstore/store.ts';
import { ETCD_NAMES, type NodeMetrics } from './node-metrics.ts';

/** The sources of these metrics. */
export type LatencySources = { readonly metrics: NodeMetrics; readonly store: Store };

/** Types that belong to etcd's v2 API. */
const V2_TYPES: readonly FrameType[] = [FrameType.V2Write, FrameType.V2Expire];

/** Returns the latency metric families. */
export function latencyFamilies(member: LatencySources): MetricFamily[] {
  return [...requestFamilies(member), ...compactionFamilies(member), ...stateFamilies(member)];
}

function requestFamilies({ metrics }: LatencySources): MetricFamily[] {
  const applied = (type: FrameType): readonly MetricLabel[] => [
    ['version', V2_TYPES.includes(type) ? 'v2' : 'v3'],
    ['op', ETCD_NAMES.get(type)!],
  ];
  return [
    histogram(
      'etcd_server_request_duration_seconds',
      'Time from receiving a request to responding, measured in the node.',
      REQUEST_SECONDS_BOUNDS,
      metrics.requests.samples((type) => [['type', ETCD_NAMES.get(type)!]]),
    ),
    histogram(
      'etcd_server_apply_duration_seconds',
      'Time to apply a log entry.',
      REQUEST_SECONDS_BOUNDS,
      metrics.applies.samples(applied),
    ),
    histogram(
      'etcd_server_range_duration_seconds',
      'Time to execute a range request, excluding the wait for a read index.',
      REQUEST_SECONDS_BOUNDS,
      metrics.rangeTimes.samples(() => []),
    ),
  ];
}

function compactionFamilies({ metrics: { compactions }, store }: LatencySources): MetricFamily[] {
  const name = 'etcd_debugging_mvcc_db_compaction';
  return [
    counter(`${name}_keys_total`, 'Revisions removed by compaction.', store.compactedCount()),
    gauge(
      `${name}_last`,
      'Unix time at which the last compaction finished, in seconds; 0 if none has.',
      compactions.lastSeconds,
    ),
    histogram(
      `${name}_pause_duration_milliseconds`,
      'Duration of each compaction step, during which other work is paused.',
      COMPACTION_MS_BOUNDS,
      [compactions.steps.sample()],
    ),
    histogram(
      `${name}_total_duration_milliseconds`,
      'Total duration of a compaction, from its first step to its last.',
      COMPACTION_MS_BOUNDS,
      [compactions.totals.sample()],
    ),
  ];
}

/** Returns the metrics of operations on the whole store: hashes, backups and snapshots. */
function stateFamilies({ metrics }: LatencySources): MetricFamily[] {
  return [
    histogram(
      'etcd_mvcc_hash_duration_seconds',
      'Time to hash the whole store.',
      DISK_SECONDS_BOUNDS,
      [metrics.hashes.sample()],
    ),
    histogram(
      'etcd_mvcc_hash_rev_duration_seconds',
      'Time to hash the keys up to a revision for a client.',
      DISK_SECONDS_BOUNDS,
      [metrics.clientHashes.sample()],
    ),
    histogram(
      'etcd_disk_backend_snapshot_duration_seconds',
      'Time to send a backup snapshot to a client.',
      LONG_SECONDS_BOUNDS,
      [metrics.backups.sample()],
    ),
    ...metrics.snapshotsSent.families('send', 'To'),
    ...metrics.snapshotsReceived.families('receive', 'From'),
  ];
}
