/** Derives the state of continuous backup from the members' metrics. */

import type { BackupView } from '../../../include/dashboard.ts';
import type { MonitoredNode } from './cluster-monitor.ts';
import { labelsOf, numberOf } from './node-rates.ts';

const NOT_RUNNING = 'no member runs backups: the leader is unreachable or has no --backup-target';

/** Returns the state of backups, or undefined if none of the nodes has a backup target. */
export function backupViewOf(
  nodes: readonly Pick<MonitoredNode, 'status' | 'sample'>[],
): BackupView | undefined {
  let idle: BackupView | undefined;
  // A deposed leader may still report that it runs backups, so the newest term comes first.
  const newestFirst = nodes.toSorted((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0));
  for (const { status, sample } of newestFirst) {
    if (status === undefined || sample === undefined) continue;
    const [target] = labelsOf(sample, 'kvorum_backup_info', 'target');
    if (target === undefined) continue;
    if (numberOf(sample, 'kvorum_backup_active') !== 1) {
      idle = { target, error: NOT_RUNNING };
      continue;
    }
    const ageSeconds = numberOf(sample, 'kvorum_backup_age_seconds');
    const revision = numberOf(sample, 'kvorum_backup_revision');
    const snapshotAgeSeconds = numberOf(sample, 'kvorum_backup_snapshot_age_seconds');
    const [timeline] = labelsOf(sample, 'kvorum_backup_timeline_info', 'timeline');
    const [retentionError] = labelsOf(sample, 'kvorum_backup_retention_error_info', 'error');
    return {
      target,
      nodeId: status.nodeId,
      ...(ageSeconds === undefined ? {} : { ageSeconds }),
      ...(revision === undefined ? {} : { revision }),
      ...(snapshotAgeSeconds === undefined ? {} : { snapshotAgeSeconds }),
      ...(timeline === undefined ? {} : { timeline }),
      ...(retentionError === undefined ? {} : { retentionError }),
      error: labelsOf(sample, 'kvorum_backup_error_info', 'error')[0] ?? '',
    };
  }
  return idle;
}
