/**
 * The metrics of continuous backup. `kvorum status` and the web UI read them too, with the labels
 * that /metrics leaves out (gateway/monitoring/public-labels.ts).
 */

import type { BackupProgress } from '../../../include/backup.ts';
import type { MetricFamily } from '../../../include/metrics.ts';
import { counter, gauge } from '../../base/metrics.ts';

/** A longer error is truncated in its label. The log has all of it. */
const ERROR_LENGTH_MAX = 600;

/** The state of backups on one member. */
export type BackupState = {
  readonly target: string;
  readonly isActive: boolean;
  readonly progress: BackupProgress | undefined;
  /** Empty while backups work. */
  readonly error: string;
  /** Empty while expired files can be removed. */
  readonly retentionError: string;
  readonly failureCount: number;
};

/** Returns the metrics of a member that has a backup target. @param nowMs monotonic */
export function backupFamilies(state: BackupState, nowMs: number): MetricFamily[] {
  const { target, isActive, progress, error, retentionError, failureCount } = state;
  const ageOf = (timeMs: number | undefined) =>
    timeMs === undefined ? [] : Math.max(0, nowMs - timeMs) / 1_000;
  const errorSamples = (text: string) =>
    text === ''
      ? []
      : [{ labels: [['error', text.slice(0, ERROR_LENGTH_MAX)] as const], value: 1 }];
  return [
    gauge('kvorum_backup_info', 'Always 1 on a member that has a backup target.', [
      { labels: [['target', target]], value: 1 },
    ]),
    gauge('kvorum_backup_active', 'Whether this member runs the backups.', isActive),
    gauge('kvorum_backup_failing', 'Whether backups on this member are failing.', error !== ''),
    gauge(
      'kvorum_backup_error_info',
      'Present while backups are failing. `kvorum status` shows the error.',
      errorSamples(error),
    ),
    gauge(
      'kvorum_backup_retention_failing',
      'Whether this member fails to remove expired backups.',
      retentionError !== '',
    ),
    gauge(
      'kvorum_backup_retention_error_info',
      'Present while expired backups cannot be removed. `kvorum status` shows the error.',
      errorSamples(retentionError),
    ),
    gauge(
      'kvorum_backup_timeline_info',
      'Present once there is a backup; the label is the timeline that this member writes.',
      progress === undefined ? [] : [{ labels: [['timeline', progress.timeline]], value: 1 }],
    ),
    counter('kvorum_backup_failures_total', 'Failed backup attempts.', failureCount),
    gauge(
      'kvorum_backup_age_seconds',
      'Age of the last good backup: writes of this many seconds cannot be restored yet.',
      ageOf(progress?.currentMs),
    ),
    gauge(
      'kvorum_backup_snapshot_age_seconds',
      'Time for which backups have run since the newest full snapshot.',
      ageOf(progress?.snapshotMs),
    ),
    gauge(
      'kvorum_backup_check_age_seconds',
      'Time since the last check that the backup target still has the newest snapshot.',
      ageOf(progress?.checkedMs),
    ),
    gauge('kvorum_backup_revision', 'Newest revision in the backup.', progress?.revision ?? []),
    gauge('kvorum_backup_log_index', 'Newest log entry in the backup.', progress?.index ?? []),
  ];
}
