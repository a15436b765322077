/**
 * Reports etcd's database if a takeover could not move it aside, as when `member/snap/` is a mount
 * point. kvorum never writes to it, so a job that copies it keeps succeeding, with old data.
 */

import { existsSync } from 'node:fs';
import type { Log } from '../../../include/log.ts';
import type { MetricFamily } from '../../../include/metrics.ts';
import { gauge } from '../../base/metrics.ts';
import { databaseOf, dataDirAround } from './layout.ts';

/** The metric from which `kvorum status` learns of the file. */
export const STALE_DATABASE_METRIC = 'kvorum_stale_etcd_database';

/** What an operator must do about the file. */
export const STALE_DATABASE_REMEDY =
  'back up with `etcdctl snapshot save` instead of copying it, and move member/snap/ away';

/**
 * Logs a warning if the file exists, and returns its path.
 *
 * @param dataDir the data directory as configured
 * @param nodeDir the directory that the node runs in
 */
export function reportStaleDatabase(
  dataDir: string,
  nodeDir: string,
  log: Log,
): string | undefined {
  const path = databaseOf(dataDirAround(nodeDir) ?? dataDir);
  if (!existsSync(path)) return undefined;
  log.warn("etcd's database is no longer updated", { path, remedy: STALE_DATABASE_REMEDY });
  return path;
}

/** Returns the metric. @param path the file, if it existed at the start */
export function staleDatabaseFamily(path: string | undefined): MetricFamily {
  const help =
    "Whether etcd's member/snap/db, which kvorum does not update, is in the data directory.";
  return gauge(STALE_DATABASE_METRIC, help, path !== undefined && existsSync(path));
}
