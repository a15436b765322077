/**
 * Builds a member's metrics on request. A metric uses etcd's name if it has the same meaning, so
 * that etcd dashboards and alerts work. The names of all other metrics start with kvorum_.
 */

import { ALARM_KIND_NAMES } from '../../../include/kvstore.ts';
import {
  DISK_SECONDS_BOUNDS,
  LEASE_SECONDS_BOUNDS,
  LOOP_SECONDS_BOUNDS,
  type MetricFamily,
  REQUEST_SECONDS_BOUNDS,
} from '../../../include/metrics.ts';
import { NO_NODE, type NodeStatus, Role } from '../../../include/node.ts';
import { ERRORS, FrameType } from '../../../include/rpc.ts';
import { listAlarms } from '../../base/alarms.ts';
import { counter, gauge, histogram } from '../../base/metrics.ts';
import type { Member } from '../member/member.ts';
import { REQUEST_NAMES } from '../metrics/node-metrics.ts';
import { latencyFamilies } from './latency-families.ts';

/** Returns all metric families of a member except the network and process ones. */
export function memberFamilies(member: Member, status: NodeStatus): MetricFamily[] {
  return [
    ...clusterFamilies(member, status),
    ...membershipFamilies(member, status),
    featureFamily(member),
    ...diskFamilies(member),
    ...storeFamilies(member, status),
    ...writeFamilies(member),
    ...leaseFamilies(member),
    ...scrubFamilies(member),
    ...loadFamilies(member),
    ...latencyFamilies(member),
  ];
}

function membershipFamilies({ metrics }: Member, status: NodeStatus): MetricFamily[] {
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
      'Learners that got a vote while this member led.',
      metrics.learnersPromoted,
    ),
    counter('etcd_server_learner_promote_failures', 'Promotions it refused, by why.', rejected),
    gauge('etcd_debugging_server_alarms', 'Alarms that are raised.', raised),
  ];
}

/** Reports the etcd feature gates that have an equivalent in kvorum. */
function featureFamily({ options: { maintenance } }: Member): MetricFamily {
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
  return gauge('etcd_server_feature_enabled', 'What etcd has a feature gate for.', samples);
}

function clusterFamilies(member: Member, status: NodeStatus): MetricFamily[] {
  const { metrics, proposals, store, isInstalling } = member;
  const version = [{ labels: [['server_version', status.version]], value: 1 }] as const;
  return [
    gauge('etcd_server_has_leader', 'Whether a leader is known.', status.leader !== NO_NODE),
    gauge('etcd_server_is_leader', 'Whether this member leads.', status.role === Role.Leader),
    gauge('etcd_server_is_learner', 'Whether this member is a learner.', status.isLearner),
    counter(
      'etcd_server_leader_changes_seen_total',
      'Leaders seen since the start.',
      metrics.leaderChanges,
    ),
    counter(
      'etcd_server_heartbeat_send_failures_total',
      'Heartbeats that this leader sent an interval late, or later.',
      metrics.lateHeartbeats,
    ),
    gauge(
      'etcd_server_snapshot_apply_in_progress_total',
      'Whether a snapshot is taking the place of the store.',
      isInstalling,
    ),
    gauge(
      'etcd_debugging_auth_revision',
      'Changes of users and roles.',
      store.auth.status().revision,
    ),
    gauge('kvorum_server_term', 'The current term.', status.term),
    gauge('kvorum_server_log_index', 'The last entry of the log.', status.lastIndex),
    gauge(
      'etcd_server_proposals_committed_total',
      'The last entry committed, as far as known here.',
      status.commitIndex,
    ),
    gauge(
      'etcd_server_proposals_applied_total',
      'The last entry applied here.',
      status.appliedIndex,
    ),
    gauge(
      'etcd_server_proposals_pending',
      'Writes of clients that wait for their entry.',
      proposals.count,
    ),
    counter(
      'etcd_server_proposals_failed_total',
      'Writes of clients that were not carried out, or of which nobody knows.',
      metrics.proposalsFailed,
    ),
    counter(
      'kvorum_members_healed_total',
      'Corrupt members that are sound again, healed while this one led.',
      metrics.membersRepaired,
    ),
    counter(
      'kvorum_states_replaced_total',
      'Times that the state of this member was corrupt and was replaced.',
      metrics.statesReplaced,
    ),
    gauge('kvorum_version', 'The version that runs.', version),
  ];
}

function diskFamilies({ metrics, options: { wal } }: Member): MetricFamily[] {
  return [
    histogram(
      'etcd_disk_wal_fsync_duration_seconds',
      'Synced writes of the log.',
      DISK_SECONDS_BOUNDS,
      [metrics.logWrites.sample()],
    ),
    histogram(
      'etcd_disk_wal_write_duration_seconds',
      'The same: a write returns when it is synced.',
      DISK_SECONDS_BOUNDS,
      [metrics.logWrites.sample()],
    ),
    gauge('etcd_disk_wal_write_bytes_total', 'Bytes written to the log.', metrics.logWrittenBytes),
    gauge('kvorum_wal_pending_bytes', 'Bytes given to the log and not synced.', wal.pendingBytes),
    gauge('kvorum_wal_segments', 'Files of the log.', wal.segmentCount),
    histogram(
      'etcd_disk_backend_commit_duration_seconds',
      'Flushes of the store, synced.',
      DISK_SECONDS_BOUNDS,
      [metrics.flushes.sample()],
    ),
  ];
}

/** Returns the metrics of the scrub, which verifies the whole store file. */
function scrubFamilies({ store, maintenance }: Member): MetricFamily[] {
  const { readBytes, count, ageSeconds } = maintenance.scrub;
  const isCorrupt = store.corruption() !== undefined;
  return [
    gauge('kvorum_store_damaged', "Whether damage was found in the store's file.", isCorrupt),
    gauge('kvorum_store_scrub_bytes', 'Read by the scrub under way.', readBytes),
    counter('kvorum_store_scrubs_total', 'Scrubs of the store that ended.', count),
    gauge('kvorum_store_scrub_age_seconds', 'Since the last scrub ended; 0 before.', ageSeconds),
  ];
}

function storeFamilies({ metrics, store }: Member, status: NodeStatus): MetricFamily[] {
  const { streams, watches, lagging } = store.watches.counts();
  return [
    gauge('etcd_mvcc_db_total_size_in_bytes', "Size of the store's file.", status.dbSizeBytes),
    gauge(
      'etcd_mvcc_db_total_size_in_use_in_bytes',
      "Bytes in use of the store's file.",
      status.dbSizeInUseBytes,
    ),
    gauge(
      'etcd_server_quota_backend_bytes',
      'Bytes in use above which the store is full.',
      status.quotaBytes,
    ),
    gauge('kvorum_store_unflushed_bytes', 'Applied and not flushed.', store.unflushedBytes()),
    gauge('etcd_debugging_mvcc_keys_total', 'Keys there are.', store.keyCount()),
    gauge('etcd_debugging_mvcc_current_revision', 'The newest revision.', status.revision),
    gauge(
      'etcd_debugging_mvcc_compact_revision',
      'The oldest revision that can be read; 0 before the first compaction.',
      status.compactRevision,
    ),
    gauge('etcd_debugging_mvcc_watch_stream_total', 'Connections that watch.', streams),
    gauge('etcd_debugging_mvcc_watcher_total', 'Watches.', watches),
    gauge('etcd_debugging_mvcc_slow_watcher_total', 'Watches that lag.', lagging),
    counter('etcd_debugging_mvcc_events_total', 'Events told to watches.', metrics.watchEvents),
  ];
}

function writeFamilies({ metrics }: Member): MetricFamily[] {
  const { puts, putBytes, deletions, txns, ranges } = metrics.writes;
  return [
    counter('etcd_mvcc_put_total', 'Puts applied, those in transactions too.', puts),
    gauge(
      'etcd_debugging_mvcc_total_put_size_in_bytes',
      'Bytes of keys and values that were put.',
      putBytes,
    ),
    counter('etcd_mvcc_delete_total', 'Deletions applied, likewise.', deletions),
    counter('etcd_mvcc_txn_total', 'Transactions applied.', txns),
    counter('etcd_mvcc_range_total', 'Ranges read.', metrics.ranges + ranges),
  ];
}

function leaseFamilies({ metrics }: Member): MetricFamily[] {
  const { leaseTtls, leasesRevoked, leasesExpired } = metrics.writes;
  const renewed = metrics.requests.of(FrameType.LeaseKeepAlive)!.count;
  return [
    counter('etcd_debugging_lease_granted_total', 'Leases granted.', leaseTtls.count),
    counter('etcd_debugging_lease_revoked_total', 'Leases revoked.', leasesRevoked),
    counter('etcd_debugging_lease_renewed_total', 'Renewals answered here.', renewed),
    counter('etcd_debugging_server_lease_expired_total', 'Leases expired.', leasesExpired),
    histogram(
      'etcd_debugging_lease_ttl_total',
      'Seconds that leases were granted.',
      LEASE_SECONDS_BOUNDS,
      [leaseTtls.sample()],
    ),
  ];
}

function loadFamilies({ metrics, raft, reads, applier, readServer }: Member): MetricFamily[] {
  return [
    counter(
      'kvorum_leased_read_rounds_total',
      'Rounds of linearizable reads that this leader granted without asking others.',
      raft.lease.leasedRounds,
    ),
    counter('etcd_server_slow_apply_total', 'Entries slow to apply.', metrics.slowApplies),
    counter(
      'etcd_server_slow_read_indexes_total',
      'Linearizable reads given up: nobody said in time how far the log is.',
      metrics.readsTimedOut,
    ),
    counter(
      'etcd_server_read_indexes_failed_total',
      'Rounds of linearizable reads that came to nothing: the leader was lost.',
      metrics.readRoundsRejected,
    ),
    counter('kvorum_slow_requests_total', 'Requests slow to answer.', metrics.slowRequests),
    counter(
      'kvorum_refused_requests_total',
      'Requests refused since too many waited.',
      metrics.rejectedRequests,
    ),
    gauge('kvorum_apply_backlog', 'Committed entries that wait to be applied.', applier.backlog),
    gauge('kvorum_reads_waiting', 'Reads that wait for a read index.', reads.count),
    gauge('kvorum_reads_under_way', 'Reads that take several turns.', readServer.longReadCount),
    histogram(
      'kvorum_event_loop_delay_seconds',
      'By how much the loop is woken late.',
      LOOP_SECONDS_BOUNDS,
      [metrics.loopDelays.sample()],
    ),
    histogram(
      'kvorum_request_duration_seconds',
      'From a request to its answer, within the node.',
      REQUEST_SECONDS_BOUNDS,
      REQUEST_NAMES.map(([type, name]) => metrics.requests.of(type)!.sample([['type', name]])),
    ),
  ];
}
