/** The steps of a node's start that concern its incarnation. */

import { type ClusterConfig, FaultKind, NodeFault, type NodeId } from '../../../include/node.ts';
import type { Random } from '../../base/random.ts';
import type { Store } from '../../kvstore/store.ts';
import { firstConfiguration } from '../peers/roster.ts';
import { majorityOf } from '../raft/quorum.ts';
import { generateIncarnation } from '../standing/own-incarnation.ts';
import type { Wal } from '../wal/wal.ts';
import type { DataDirectory } from './data-directory.ts';

/** Faults of the log from which a member recovers by rejoining with only its store. */
const LOST_LOG: readonly FaultKind[] = [FaultKind.LogCorrupt, FaultKind.LogMissing];

/**
 * Gives a directory an incarnation if it has none or has lost its data. An emptied directory also
 * forgets what it knew about the history of that data.
 *
 * @param hasRunBefore the cluster reports that this member has run
 * @throws NodeFault DirectoryUnusable
 */
export function ensureIncarnation(
  directory: DataDirectory,
  random: Random,
  hasRunBefore: boolean,
): void {
  const own = directory.incarnation();
  if (own !== undefined && !directory.isNew) return;
  // A member that has run may have voted, so its new directory must not vote before its admission.
  const isRejoining = own?.isRejoining === true || (directory.isNew && hasRunBefore);
  const incarnation = generateIncarnation(random);
  // Data without an incarnation is taken to come from a release that had none.
  directory.saveIncarnation({ incarnation, isRejoining, isUpgraded: !directory.isNew });
  if (directory.isNew) directory.forgetData();
}

/**
 * Gives a directory that was opened before, but stored no entry, a new incarnation. It belongs to
 * no history, and may be an early copy of a directory that has since joined one.
 */
export function renewIfEmpty(directory: DataDirectory, random: Random, wal: Wal): void {
  const own = directory.incarnation();
  if (own === undefined || directory.isNew || wal.lastIndex > 0) return;
  const incarnation = generateIncarnation(random);
  directory.saveIncarnation({ incarnation, isRejoining: own.isRejoining, isUpgraded: false });
}

/** Returns whether a start failed on a corrupt or missing WAL. */
export function isLostLog(cause: unknown): cause is NodeFault {
  return cause instanceof NodeFault && LOST_LOG.includes(cause.kind);
}

/** Returns whether the other members can readmit a member that has lost its WAL. */
export function isReplaceable(
  { id, cluster }: { readonly id: NodeId; readonly cluster: Pick<ClusterConfig, 'nodes'> },
  directory: Pick<DataDirectory, 'holdsIncarnations'>,
  store: Store,
): boolean {
  // The store is flushed after the WAL, so in a young cluster it may not know the members yet.
  const { index, configuration } = store.applied();
  const { voters } = index > 0 ? configuration : firstConfiguration(cluster.nodes);
  const hasMajority = voters.filter((voter) => voter !== id).length >= majorityOf(voters.length);
  // A cluster that records no incarnations would count the votes of a member that forgot its own.
  return hasMajority && (directory.holdsIncarnations || configuration.incarnations !== undefined);
}
