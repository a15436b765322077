/** The steps of a start with `--force-new-cluster`, with or without `--bump-revision`. */

import type { Log } from '../../../include/log.ts';
import {
  ANCESTORS_MAX,
  type ClusterConfig,
  type Configuration,
  FaultKind,
  type Incarnations,
  type LogIndex,
  NodeFault,
  type NodeId,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import type { Random } from '../../base/random.ts';
import type { Store } from '../../kvstore/store.ts';
import { rosterOfNodes } from '../peers/roster.ts';
import { createConfigurations, latestConfiguration } from '../raft/configurations.ts';
import { generateIncarnation } from '../standing/own-incarnation.ts';
import type { Recovered } from '../wal/recover.ts';
import type { Wal } from '../wal/wal.ts';
import { bumpRevision, isBumped } from './bump-revision.ts';
import type { DataDirectory } from './data-directory.ts';
import { checkForceable } from './force-checks.ts';
import { type ForcedPlace, forceNewCluster, type Survivor } from './force-new-cluster.ts';
import type { StartingNode } from './start-checks.ts';

/** The options of the node that a forced start uses. */
export type ForcedStartOptions = StartingNode & {
  readonly cluster: ClusterConfig;
  readonly bumpRevision?: number;
  readonly acceptsDataLoss?: boolean;
  readonly forcedPlace?: ForcedPlace | undefined;
  readonly log: Log;
};

/** The open files of the directory that is forced. */
export type ForcedFiles = {
  readonly directory: DataDirectory;
  readonly recovered: Recovered;
  readonly wal: Wal;
  readonly store: Store;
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
  files: ForcedFiles,
  random: Random,
): Promise<Recovered | undefined> {
  const { id, log, dataDir, bumpRevision: count = 0 } = options;
  const { recovered, wal, store } = files;
  const survivor = checkSurvivor(options, files, random);
  const { listedId } = options.forcedPlace ?? {};
  // Later starts have the new member list but not the flag, and would refuse the directory.
  if (listedId !== undefined) files.directory.saveBornId(listedId);
  if (count === 0 || isBumped(id, recovered, store, count)) {
    const forced = forceNewCluster(survivor, recovered, wal);
    if (count > 0) warnOfSkippedBump(log, count, store.compactRevision());
    else if (forced !== recovered) warnOfReuse(log);
    return forced;
  }
  const forced = forceNewCluster({ ...survivor, isAlwaysWritten: true }, recovered, wal);
  // Uncommitted entries may be applied only once the forced configuration is synced.
  await new Promise<void>((resolve) => wal.close(resolve));
  // Closing also completes if the write has failed.
  if (wal.pendingBytes > 0) {
    const where = { path: dataDir, remedy: 'check the disk, then start with the same flags' };
    throw new NodeFault(FaultKind.DirectoryUnusable, 'the WAL cannot be written', where);
  }
  await bumpRevision(forced, store, count);
  log.warn('new cluster forced, revision bumped', { by: count, revision: store.revision() });
  return undefined;
}

/** Returns the survivor to force. @throws NodeFault ForceRefused */
function checkSurvivor(
  { id, cluster, acceptsDataLoss = false, forcedPlace }: ForcedStartOptions,
  { directory, recovered: { snapshot, entries }, wal }: ForcedFiles,
  random: Random,
): Survivor {
  const placed = createConfigurations(snapshot.index, snapshot.configuration, entries);
  const { configuration } = latestConfiguration(placed);
  const own = directory.incarnation();
  const conflict = directory.conflict();
  const facts = { id, lastIndex: wal.lastIndex, configuration, own, conflict };
  checkForceable(facts, directory.path, acceptsDataLoss);
  return {
    id,
    roster: rosterOfNodes(cluster.nodes),
    place: forcedPlace,
    // Only a new history ends these two states, so even a member that is alone needs the entry.
    isAlwaysWritten: own?.isRejoining === true || conflict !== undefined,
    beginHistory: (old, lastIndex) => beginHistory(id, directory, random, old, lastIndex),
  };
}

/**
 * Records in the directory that it leaves its history, and returns the identity of the new one. If
 * the forced entry is then lost in a crash, the directory is an unadmitted member of the old.
 */
function beginHistory(
  id: NodeId,
  directory: DataDirectory,
  random: Random,
  { incarnations: old }: Configuration,
  index: LogIndex,
): Incarnations | undefined {
  const own = directory.incarnation();
  if (own === undefined) return undefined;
  assert(index > 0 || !own.isRejoining, 'a directory that was emptied is not forced', id);
  const incarnation = generateIncarnation(random);
  if (old !== undefined) {
    // A force that is repeated after a crash must not record its ancestor twice.
    const earlier = directory.ancestors().filter(({ history }) => history !== old.cluster);
    directory.saveAncestors([...earlier, { history: old.cluster, index }].slice(-ANCESTORS_MAX));
  }
  directory.saveIncarnation({ incarnation, isRejoining: false, isUpgraded: own.isUpgraded });
  // Last, so that a crash cannot leave the old incarnation free to vote in the old history.
  directory.saveConflict(undefined);
  directory.saveMismatch(undefined);
  const members = [{ id, incarnation, isAdmitted: true }];
  return old && { cluster: generateIncarnation(random), isUpgraded: old.isUpgraded, members };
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
