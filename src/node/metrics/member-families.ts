/**
 * Builds a member's metrics on request. A metric uses etcd's name if it has the same meaning, so
 * that etcd dashboards and alerts work. The names of all other metrics start with kvorum_.
 */

import { ALARM_KIND_NAMES } from '../../../include/kvstore.ts';
import type { Limits } from '../../../include/limits.ts';
import {
  DISK_SECONDS_BOUNDS,
  LEASE_SECONDS_BOUNDS,
  LONG_SECONDS_BOUNDS,
  LOOP_SECONDS_BOUNDS,
  type MetricFamily,
  REQUEST_SECONDS_BOUNDS,
} from '../../../include/metrics.ts';
import type { MaintenanceSettings } from '../../../include/node.ts';
import { NO_NODE, type NodeStatus, Role } from '../../../include/node.ts';
import { ROOM_METRICS, type RoomWarning } from '../../../include/room.ts';
import { ERRORS, FrameType } from '../../../include/rpc.ts';
import { hardMemoryBudget } from '../../base/memory.ts';
import { counter, gauge, histogram } from '../../base/metrics.ts';
import { listAlarms } from '../../model/alarms.ts';
import { LEASES_MAX_METRIC, leaseCountMax } from '../../model/capacity.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import type { Raft } from '../raft/raft.ts';
import type { Wal } from '../wal/wal.ts';
import { type LatencySources, latencyFamilies } from './latency-families.ts';
import { REQUEST_NAMES } from './node-metrics.ts';
import { type ZoneSources, zoneFamilies } from './zone-families.ts';

type Sources = LatencySources &
  ZoneSources & {
    readonly cluster: Record<'foreignNodes' | 'waits', { readonly family: () => MetricFamily }>;
  };

/** What the metrics read of a member. */
export type MemberFigures = Sources & {
  readonly raft: Raft;
  readonly isInstalling: boolean;
  readonly options: {
    readonly maintenance: MaintenanceSettings;
    readonly limits: Limits;
    readonly wal: Wal;
    readonly space: DiskSpace;
  };
  readonly writes: { readonly proposals: { readonly count: number } };
  readonly applying: { readonly applier: { readonly backlog: number } };
  readonly reads: { readonly count: number };
  readonly readServer: { readonly longReadCount: number };
  readonly background: {
    readonly defragmenter: { readonly isRunning: boolean };
    readonly maintenance: {
      readonly scrub: Readonly<Record<'readBytes' | 'count' | 'ageSeconds', number>>;
      readonly room: { readonly limitBytes: number; readonly warning: RoomWarning | undefined };
    };
  };
};

/** Returns all metric families of a member except the network and process ones. */
export function memberFamilies(member: MemberFigures, status: NodeStatus): MetricFamily[] {
  return [
    ...clusterFamilies(member, status),
    ...membershipFamilies(member, status),
    ...zoneFamilies(member),
    member.cluster.foreignNodes.family(),
    member.cluster.waits.family(),
    featureFamily(member),
    ...diskFamilies(member),
    ...member.metrics.tasks.families(),
    ...spaceFamilies(member),
    ...storeFamilies(member, status),
    ...writeFamilies(member),
    ...leaseFamilies(member),
    ...scrubFamilies(member),
    ...loadFamilies(member),
    ...latencyFamilies(member),
  ];
}

function membershipFamilies({ metrics }: MemberFigures, status: NodeStatus): MetricFamily[] {
  const alarms = listAlarms(status);
  const rejected = [...metrics.promotionsRejected].map(([code, value]) => ({
    labels: [['Reason', ERRORS.get(code)!.text] as const],
    value,
  }));
  const raised = alarms.map(({ nodeId, kind }) => {
    const name = ALARM_KIND_NAMES[kind];
    const labels = [['server_id', String(nodeId)] as const, ['alarm_type', name] as const];
    return { labels, value: 1 };
  });
  return [
    counter(
      'etcd_server_learner_promote_successes',
      'Learners promoted to voters while this member was the leader.',
      metrics.learnersPromoted,
    ),
    counter(
      'etcd_server_learner_promote_failures',
      'Learner promotions that this member rejected, by reason.',
      rejected,
    ),
    gauge('etcd_debugging_server_alarms', 'Active alarms.', raised),
  ];
}

/** Reports the etcd feature gates that have an equivalent in kvorum. */
function featureFamily({ options: { maintenance } }: MemberFigures): MetricFamily {
  const compares = maintenance.corruptCheckMs > 0;
  const features = [
    ['CompactHashCheck', compares],
    ['InitialCorruptCheck', compares],
    ['LeaseCheckpoint', true],
    ['LeaseCheckpointPersist', true],
  ] as const;
  const samples = features.map(([name, isOn]) => ({
    labels: [['name', name] as const, ['stage', 'ALPHA'] as const],
    value: Number(isOn),
  }));
  return gauge(
    'etcd_server_feature_enabled',
    'Whether a feature is enabled, by etcd feature gate name.',
    samples,
  );
}

function clusterFamilies(member: MemberFigures, status: NodeStatus): MetricFamily[] {
  const { metrics, store, isInstalling } = member;
  const { proposals } = member.writes;
  const version = [{ labels: [['server_version', status.version]], value: 1 }] as const;
  return [
    gauge('etcd_server_has_leader', 'Whether a leader is known.', status.leader !== NO_NODE),
    gauge(
      'etcd_server_is_leader',
      'Whether this member is the leader.',
      status.role === Role.Leader,
    ),
    gauge('etcd_server_is_learner', 'Whether this member is a learner.', status.isLearner),
    counter(
      'etcd_server_leader_changes_seen_total',
      'Leader changes seen since this member started.',
      metrics.leaderChanges,
    ),
    counter(
      'etcd_server_heartbeat_send_failures_total',
      'Heartbeats that this leader sent at least one interval late.',
      metrics.lateHeartbeats,
    ),
    gauge(
      'etcd_server_snapshot_apply_in_progress_total',
      'Whether a snapshot is being installed.',
      isInstalling,
    ),
    gauge(
      'etcd_debugging_auth_revision',
      'Current revision of the users and roles.',
      store.auth.status().revision,
    ),
    gauge('kvorum_server_term', 'Current Raft term.', status.term),
    gauge('kvorum_server_log_index', 'Index of the last entry in the Raft log.', status.lastIndex),
    gauge(
      'etcd_server_proposals_committed_total',
      'Index of the last entry that this member knows to be committed.',
      status.commitIndex,
    ),
    gauge(
      'etcd_server_proposals_applied_total',
      'Index of the last entry applied on this member.',
      status.appliedIndex,
    ),
    gauge(
      'etcd_server_proposals_pending',
      'Client writes waiting to be committed and applied.',
      proposals.count,
    ),
    counter(
      'etcd_server_proposals_failed_total',
      'Client writes that failed or whose outcome is unknown.',
      metrics.proposalsFailed,
    ),
    counter(
      'kvorum_members_healed_total',
      'Corrupt members repaired while this member was the leader.',
      metrics.membersRepaired,
    ),
    counter(
      'kvorum_states_replaced_total',
      "Times that this member's corrupt state was replaced by a snapshot.",
      metrics.statesReplaced,
    ),
    gauge('kvorum_version', 'Version of kvorum that is running.', version),
  ];
}

function diskFamilies({ metrics, background, options: { wal } }: MemberFigures): MetricFamily[] {
  return [
    histogram(
      'etcd_disk_wal_fsync_duration_seconds',
      'Latency of synced WAL writes.',
      DISK_SECONDS_BOUNDS,
      [metrics.logWrites.sample()],
    ),
    histogram(
      'etcd_disk_wal_write_duration_seconds',
      'Latency of WAL writes, including the sync.',
      DISK_SECONDS_BOUNDS,
      [metrics.logWrites.sample()],
    ),
    gauge('etcd_disk_wal_write_bytes_total', 'Bytes written to the WAL.', metrics.logWrittenBytes),
    gauge(
      'kvorum_wal_pending_bytes',
      'Bytes appended to the WAL and not yet synced.',
      wal.pendingBytes,
    ),
    counter(
      'kvorum_wal_read_entries_total',
      'Entries read from the WAL for lagging followers.',
      metrics.entriesReadFromWal,
    ),
    gauge('kvorum_wal_segments', 'Number of WAL segment files.', wal.segmentCount),
    histogram(
      'etcd_disk_backend_commit_duration_seconds',
      'Latency of store commits: writing the changed pages and syncing them.',
      DISK_SECONDS_BOUNDS,
      [metrics.commits.sample()],
    ),
    histogram(
      'kvorum_store_flush_duration_seconds',
      'Latency of store flushes: updating the trees in the background, and the commit.',
      DISK_SECONDS_BOUNDS,
      [metrics.flushes.sample()],
    ),
    histogram(
      'etcd_disk_backend_defrag_duration_seconds',
      'Time to defragment the store. Requests are served meanwhile.',
      LONG_SECONDS_BOUNDS,
      [metrics.defragmentations.sample()],
    ),
    gauge(
      'etcd_disk_defrag_inflight',
      'Whether the store is being defragmented.',
      background.defragmenter.isRunning,
    ),
  ];
}

function spaceFamilies({ options: { space }, background }: MemberFigures): MetricFamily[] {
  const { limitBytes, warning } = background.maintenance.room;
  const { freeBytes = [], totalBytes = [] } = space.sample ?? {};
  const wal = space.sample?.wal ?? { freeBytes, totalBytes };
  return [
    gauge('kvorum_disk_free_bytes', "Free space on the store's file system.", freeBytes),
    gauge('kvorum_disk_size_bytes', "Size of the store's file system.", totalBytes),
    gauge('kvorum_wal_disk_free_bytes', "Free space on the WAL's file system.", wal.freeBytes),
    gauge('kvorum_wal_disk_size_bytes', "Size of the WAL's file system.", wal.totalBytes),
    gauge(
      ROOM_METRICS.limitBytes,
      'Bytes in use at which the store is full: the quota, or what its disk allows.',
      limitBytes,
    ),
    gauge(
      ROOM_METRICS.historyBytes,
      'Estimated bytes that a compaction would free. Present only while the store is nearly full.',
      warning?.historyBytes ?? [],
    ),
    gauge(
      ROOM_METRICS.leftSeconds,
      'Estimated seconds until the store is full. Present only while it is nearly full and grows.',
      warning?.leftSeconds ?? [],
    ),
  ];
}

/** Returns the metrics of the scrub, which verifies the whole store file. */
function scrubFamilies({ store, background }: MemberFigures): MetricFamily[] {
  const { readBytes, count, ageSeconds } = background.maintenance.scrub;
  const isCorrupt = store.corruption() !== undefined;
  return [
    gauge('kvorum_store_damaged', 'Whether corruption was detected in the store file.', isCorrupt),
    gauge('kvorum_store_scrub_bytes', 'Bytes read by the store scrub in progress.', readBytes),
    counter('kvorum_store_scrubs_total', 'Completed store scrubs.', count),
    gauge(
      'kvorum_store_scrub_age_seconds',
      'Seconds since the last store scrub finished; 0 if none has.',
      ageSeconds,
    ),
  ];
}

function storeFamilies({ metrics, store }: MemberFigures, status: NodeStatus): MetricFamily[] {
  const { watches, lagging } = store.watches.counts();
  return [
    gauge(
      'etcd_mvcc_db_total_size_in_bytes',
      'Size of the store file in bytes.',
      status.dbSizeBytes,
    ),
    gauge(ROOM_METRICS.usedBytes, 'Bytes in use in the store file.', status.dbSizeInUseBytes),
    gauge(
      ROOM_METRICS.quotaBytes,
      'Space quota: the limit on bytes in use in the store.',
      status.quotaBytes,
    ),
    gauge(
      'kvorum_store_unflushed_bytes',
      'Bytes applied to the store and not yet flushed.',
      store.unflushedBytes(),
    ),
    gauge(
      'kvorum_memory_cache_bytes',
      'Bytes in the cache of values that range reads returned recently.',
      store.cachedBytes(),
    ),
    gauge('etcd_debugging_mvcc_keys_total', 'Number of keys.', store.keyCount()),
    gauge(
      'etcd_debugging_mvcc_current_revision',
      'Current revision of the store.',
      status.revision,
    ),
    gauge(
      'etcd_debugging_mvcc_compact_revision',
      'Revision of the last compaction; -1 before the first.',
      store.compactRevision(),
    ),
    gauge(
      'etcd_debugging_mvcc_watch_stream_total',
      'Open Watch streams, and native connections that have created a watch.',
      metrics.watchStreams,
    ),
    gauge('etcd_debugging_mvcc_watcher_total', 'Watches.', watches),
    gauge(
      'etcd_debugging_mvcc_slow_watcher_total',
      'Watches that are behind the current revision.',
      lagging,
    ),
    counter(
      'etcd_debugging_mvcc_events_total',
      'Events delivered to watches.',
      metrics.watchEvents,
    ),
  ];
}

function writeFamilies({ metrics }: MemberFigures): MetricFamily[] {
  const { puts, putBytes, deletions, txns, ranges } = metrics.writes;
  return [
    counter('etcd_mvcc_put_total', 'Puts applied, including those in transactions.', puts),
    gauge(
      'etcd_debugging_mvcc_total_put_size_in_bytes',
      'Total bytes of keys and values written by puts.',
      putBytes,
    ),
    counter(
      'etcd_mvcc_delete_total',
      'Deletes applied, including those in transactions.',
      deletions,
    ),
    counter('etcd_mvcc_txn_total', 'Transactions with more than one operation.', txns),
    counter(
      'etcd_mvcc_range_total',
      'Range requests served, including the ranges and compares of transactions.',
      metrics.ranges + ranges,
    ),
  ];
}

function leaseFamilies({ metrics, options, store }: MemberFigures): MetricFamily[] {
  const { leaseTtls, leasesRevoked, leasesExpired } = metrics.writes;
  const renewed = metrics.requests.of(FrameType.LeaseKeepAlive)!.count;
  return [
    gauge(
      LEASES_MAX_METRIC,
      "Leases that fit into this member's memory. As the leader, it grants no more.",
      leaseCountMax(hardMemoryBudget(options.limits), store.auth.sizeBytes()),
    ),
    counter('etcd_debugging_lease_granted_total', 'Leases granted.', leaseTtls.count),
    counter('etcd_debugging_lease_revoked_total', 'Leases revoked or expired.', leasesRevoked),
    counter(
      'etcd_debugging_lease_renewed_total',
      'Lease renewals handled by this member.',
      renewed,
    ),
    counter(
      'etcd_debugging_server_lease_expired_total',
      'Leases that this member expired as the leader.',
      leasesExpired,
    ),
    histogram(
      'etcd_debugging_lease_ttl_total',
      'TTLs of granted leases, in seconds.',
      LEASE_SECONDS_BOUNDS,
      [leaseTtls.sample()],
    ),
  ];
}

function loadFamilies({
  metrics,
  raft,
  reads,
  applying,
  readServer,
}: MemberFigures): MetricFamily[] {
  return [
    counter(
      'kvorum_leased_read_rounds_total',
      'Linearizable read rounds that this leader served from its read lease.',
      raft.lease.leasedRounds,
    ),
    counter(
      'etcd_server_slow_apply_total',
      'Entries that were slow to apply.',
      metrics.slowApplies,
    ),
    counter(
      'etcd_server_slow_read_indexes_total',
      'Linearizable reads that timed out waiting for a read index.',
      metrics.readsTimedOut,
    ),
    counter(
      'etcd_server_read_indexes_failed_total',
      'Linearizable read rounds that failed because the leader was lost.',
      metrics.readRoundsRejected,
    ),
    counter(
      'kvorum_slow_requests_total',
      'Requests that exceeded the slow request threshold.',
      metrics.slowRequests,
    ),
    counter(
      'kvorum_refused_requests_total',
      'Requests rejected because too many were pending.',
      metrics.rejectedRequests,
    ),
    gauge(
      'kvorum_apply_backlog',
      'Committed entries waiting to be applied.',
      applying.applier.backlog,
    ),
    gauge('kvorum_memory_log_bytes', 'Bytes of Raft log entries in memory.', raft.log.sizeBytes),
    gauge('kvorum_reads_waiting', 'Reads waiting for a read index.', reads.count),
    gauge(
      'kvorum_reads_under_way',
      'Reads in progress that span several event-loop iterations.',
      readServer.longReadCount,
    ),
    histogram('kvorum_event_loop_delay_seconds', 'Event-loop delay.', LOOP_SECONDS_BOUNDS, [
      metrics.loopDelays.sample(),
    ]),
    histogram(
      'kvorum_request_duration_seconds',
      'Time from receiving a request to responding, measured in the node.',
      REQUEST_SECONDS_BOUNDS,
      REQUEST_NAMES.map(([type, name]) => metrics.requests.of(type)!.sample([['type', name]])),
    ),
  ];
}
