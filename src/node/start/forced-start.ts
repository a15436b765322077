/** The steps of a start with `--force-new-cluster`, with or without `--bump-revision`. */

import type { Log } from '../../../include/log.ts';
import { type ClusterConfig, FaultKind, NodeFault } from '../../../include/node.ts';
import type { Store } from '../../kvstore/store.ts';
import { rosterOfNodes } from '../peers/roster.ts';
import type { Recovered } from '../wal/recover.ts';
import type { Wal } from '../wal/wal.ts';
import { bumpRevision, isBumped } from './bump-revision.ts';
import { forceNewCluster } from './force-new-cluster.ts';
import { checkClusterVersion, checkNotRemoved, type StartingNode } from './start-checks.ts';

/** The options of the node that a forced start uses. */
export type ForcedStartOptions = StartingNode & {
  readonly cluster: ClusterConfig;
  readonly bumpRevision?: number;
  readonly log: Log;
};

/**
 * Removes the other members, and bumps the revision or warns that it was not bumped.
 *
 * @returns the log's new content. Undefined after a bump: the WAL is then closed, and the caller
 * must reopen it and the store.
 * @throws NodeFault, StoreError, StoreCorruption (as rejection)
 */
export async function startForced(
  options: ForcedStartOptions,
  recovered: Recovered,
  wal: Wal,
  store: Store,
): Promise<Recovered | undefined> {
  const { id, cluster, log, dataDir, bumpRevision: count = 0 } = options;
  const survivor = { id, roster: rosterOfNodes(cluster.nodes) };
  if (count === 0 || isBumped(id, recovered, store, count)) {
    const forced = forceNewCluster(survivor, recovered, wal);
    if (count > 0) warnOfSkippedBump(log, count, store.compactRevision());
    else if (forced !== recovered) warnOfReuse(log);
    return forced;
  }
  checkNotRemoved(options, store);
  checkClusterVersion(options, store);
  const forced = forceNewCluster({ ...survivor, isAlwaysWritten: true }, recovered, wal);
  // Uncommitted entries may be applied only once the forced configuration is synced.
  await new Promise<void>((resolve) => wal.close(resolve));
  if (wal.pendingBytes > 0) {
    const where = { path: dataDir, remedy: 'check the disk, then start with the same flags' };
    throw new NodeFault(FaultKind.DirectoryUnusable, 'the WAL cannot be written', where);
  }
  await bumpRevision(forced, store, count);
  log.warn('new cluster forced, revision bumped', { by: count, revision: store.revision() });
  return undefined;
}

function warnOfReuse(log: Log): void {
  log.warn('new cluster forced, revisions may be reused', {
    risk: 'if this member lagged, watches miss events and fencing tokens go backwards',
    remedy: 'restart with --force-new-cluster --bump-revision 1000000000 --mark-compacted',
  });
}

function warnOfSkippedBump(log: Log, count: number, compactRevision: number): void {
  log.warn('revision not bumped again', {
    reason: `this is already the only member, and it is compacted to revision ${compactRevision}`,
    by: count,
    remedy: 'remove the flags, or bump by at least the compacted revision',
  });
}
