/**
 * The steps of a start with `--force-new-cluster`.
 *
 * The flag is easily left in a service file. A second force would then remove the members that have
 * joined since, and drop the writes that only they have. So the directory records that the flag has
 * acted, before any member can join, and only a start without the flag removes that record.
 *
 * Only the forced member itself may ignore the flag. A copy of its directory has the record too,
 * and would run as that member and write into its cluster. A restore of several members leaves such
 * a record as well, because the flag would split them. Both starts are refused. A
 * directory that lists no other member can harm none, so at another address it is forced again.
 */

import { join } from 'node:path';
import { BUMP_BY_CLOCK } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import {
  type ClusterConfig,
  type Configuration,
  FaultKind,
  type Incarnations,
  type LogIndex,
  NodeFault,
  type NodeId,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { Store } from '../../kvstore/store.ts';
import { withAncestor } from '../../model/ancestors.ts';
import { isAlone } from '../../model/configuration.ts';
import { remoteName } from '../../rpc/connections/remote-name.ts';
import { nodeOf } from '../peers/nodes-conf.ts';
import { type PeerAddress, recordOf, rosterOfNodes } from '../peers/roster.ts';
import { createConfigurations, latestConfiguration } from '../raft/configurations.ts';
import { generateIncarnation } from '../standing/own-incarnation.ts';
import type { Recovered } from '../wal/recover.ts';
import type { Wal } from '../wal/wal.ts';
import { bumpRevision } from './bump-revision.ts';
import type { DataDirectory } from './data-directory.ts';
import { checkForceable } from './force-checks.ts';
import { type ForcedPlace, forceNewCluster, movedTo, type Survivor } from './force-new-cluster.ts';
import { FORCE_USED_NAME } from './standing-files.ts';
import type { StartingNode } from './start-checks.ts';

/** The options of the node that a forced start uses. */
export type ForcedStartOptions = StartingNode & {
  readonly cluster: ClusterConfig;
  readonly place?: PeerAddress | undefined;
  readonly forcesNewCluster?: boolean;
  readonly bumpRevision?: number;
  readonly acceptsDataLoss?: boolean;
  readonly forcedPlace?: ForcedPlace | undefined;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly log: Log;
};

/** The open files of the directory that is forced. */
export type ForcedFiles = {
  readonly directory: DataDirectory;
  readonly recovered: Recovered;
  readonly wal: Wal;
  readonly store: Store;
};

/** Returns whether this start forces the directory. Call it once per start, before any check. */
export function isForceDue(
  { forcesNewCluster }: Pick<ForcedStartOptions, 'forcesNewCluster'>,
  directory: DataDirectory,
): boolean {
  if (directory.forceUse() === undefined) return forcesNewCluster === true;
  if (forcesNewCluster !== true) directory.saveForceUse(undefined);
  return false;
}

/**
 * Checks a start whose flag is set, but not due.
 *
 * @returns whether to force the directory after all, because a sole member has another address
 * @throws NodeFault ForceRefused if it has other members, unless it is the forced one in its place
 */
export function checkLeftoverFlag(options: ForcedStartOptions, files: ForcedFiles): boolean {
  const { path } = files.directory;
  const use = files.directory.forceUse();
  const rearm = `remove the file ${join(path, FORCE_USED_NAME)}`;
  if (use?.kind === 'restored') {
    const what =
      'this data directory was restored for several members, and --force-new-cluster would ' +
      'make each of them a cluster of its own';
    const remedy = `start without the flag; or, to go on with this member alone, ${rearm}`;
    throw new NodeFault(FaultKind.ForceRefused, what, { path, remedy });
  }
  if (!isAtForcedAddress(options, files, use?.address)) {
    if (isAlone(configurationOf(files.recovered), options.id)) return true;
    const what =
      '--force-new-cluster has already acted on this data directory at another address than ' +
      `${addressOf(options)}, so it may be a copy of a member that still runs`;
    const remedy =
      `to force it into a cluster of its own here, ${rearm}; ` +
      'or, if the member itself has moved, start without the flag';
    throw new NodeFault(FaultKind.ForceRefused, what, { path, remedy });
  }
  options.log.warn('new cluster not forced again', {
    remedy: 'remove --force-new-cluster; it acts again only after a start without it',
  });
  return false;
}

function isAtForcedAddress(
  options: ForcedStartOptions,
  { recovered }: ForcedFiles,
  address: string | undefined,
): boolean {
  if (address !== undefined) return address === addressOf(options);
  // After a force by release 0.10, only the member's record has the address.
  const { roster } = configurationOf(recovered);
  const self = roster && recordOf(roster, options.id);
  return self === undefined || movedTo(self, options.forcedPlace) === self;
}

/** Returns the peer address that the settings of this start give the member. */
function addressOf({ id, cluster, place, forcedPlace }: ForcedStartOptions): string {
  const { address, port } = forcedPlace ?? place ?? nodeOf(cluster, id);
  return remoteName(address, port).toLowerCase();
}

/**
 * Removes the other members, and raises the revision. It closes the WAL, so the caller must reopen
 * that and the store.
 *
 * @throws NodeFault, StoreError, StoreCorruption (as rejection)
 */
export async function startForced(
  options: ForcedStartOptions,
  files: ForcedFiles,
  random: Random,
): Promise<void> {
  const { log, clock, dataDir } = options;
  const { directory, recovered, wal, store } = files;
  const survivor = checkSurvivor(options, files, random);
  const { listedId } = options.forcedPlace ?? {};
  // Later starts have the new member list but not the flag, and would refuse the directory.
  if (listedId !== undefined) directory.saveBornId(listedId);
  const count = bumpOf(options, files);
  // Only a new history ends some states, so even a member that is alone may need the entry.
  const isAlwaysWritten = count !== 0 || needsNewHistory(directory);
  const forced = forceNewCluster({ ...survivor, isAlwaysWritten }, recovered, wal);
  // Uncommitted entries may be applied only once the forced configuration is synced.
  await new Promise<void>((resolve) => wal.close(resolve));
  // Closing also completes if the write has failed.
  if (wal.pendingBytes > 0) {
    const where = { path: dataDir, remedy: 'check the disk, then start with the same flags' };
    throw new NodeFault(FaultKind.DirectoryUnusable, 'the WAL cannot be written', where);
  }
  if (count !== 0) await bumpRevision(forced, store, count, clock.wallMs());
  // Last, so that a start that was interrupted can be repeated.
  directory.saveForceUse({ kind: 'forced', address: addressOf(options) });
  if (count !== 0) log.warn('new cluster forced, revision bumped', { revision: store.revision() });
  else if (forced !== recovered) log.warn('new cluster forced, revisions kept');
}

/** Returns the amount to add to the revision, or BUMP_BY_CLOCK. */
function bumpOf(
  { bumpRevision: count = 0 }: ForcedStartOptions,
  { wal, store }: ForcedFiles,
): number {
  // A first start has lost nothing, and a migration's copy has the revisions of its source.
  const keepsRevisions = wal.lastIndex === 0 || store.copy.isFollowing();
  return count === BUMP_BY_CLOCK && keepsRevisions ? 0 : count;
}

function needsNewHistory(directory: DataDirectory): boolean {
  return directory.incarnation()?.isRejoining === true || directory.conflict() !== undefined;
}

function configurationOf({ snapshot, entries }: Recovered): Configuration {
  const placed = createConfigurations(snapshot.index, snapshot.configuration, entries);
  return latestConfiguration(placed).configuration;
}

/** Returns the survivor to force. @throws NodeFault ForceRefused */
function checkSurvivor(
  { id, cluster, acceptsDataLoss = false, forcedPlace }: ForcedStartOptions,
  { directory, recovered, wal }: ForcedFiles,
  random: Random,
): Survivor {
  const configuration = configurationOf(recovered);
  const own = directory.incarnation();
  const conflict = directory.conflict();
  const facts = { id, lastIndex: wal.lastIndex, configuration, own, conflict };
  checkForceable(facts, directory.path, acceptsDataLoss);
  return {
    id,
    roster: rosterOfNodes(cluster.nodes),
    place: forcedPlace,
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
  // A restore that has never had a leader has no history of its own, and keeps its ancestors.
  const known = directory.ancestors();
  const ancestors = old ? withAncestor(known, { history: old.cluster, index }) : known;
  directory.saveHistory({ origin: 'forced', ageMs: 0 }, ancestors);
  directory.saveManual();
  directory.saveIncarnation({ incarnation, isRejoining: false, isUpgraded: own.isUpgraded });
  // Last, so that a crash cannot leave the old incarnation free to vote in the old history.
  directory.saveConflict(undefined);
  directory.saveMismatch(undefined);
  const members = [{ id, incarnation, isAdmitted: true }];
  return old && { cluster: generateIncarnation(random), isUpgraded: old.isUpgraded, members };
}
