/** The steps of a node's start and stop that concern its incarnation. */

import {
  type ClusterConfig,
  FaultKind,
  INCARNATIONS_VERSION,
  NodeFault,
  type NodeId,
} from '../../../include/node.ts';
import type { Random } from '../../base/random.ts';
import type { Store } from '../../kvstore/store.ts';
import { generateIncarnation } from '../incarnation/own-incarnation.ts';
import { firstConfiguration } from '../peers/roster.ts';
import { majorityOf } from '../raft/quorum.ts';
import type { Raft } from '../raft/raft.ts';
import type { Wal } from '../wal/wal.ts';
import type { DataDirectory } from './data-directory.ts';

/** Faults of the log from which a member recovers by rejoining without its data. */
const LOST_LOG: readonly FaultKind[] = [FaultKind.LogCorrupt, FaultKind.LogMissing];

/** The options of a node that affect its incarnation. */
export type IncarnationOptions = {
  readonly forcesNewCluster?: boolean;
  readonly hasRunBefore?: boolean;
};

/**
 * Gives a directory an incarnation if it has none or has lost its data.
 *
 * @throws NodeFault DirectoryUnusable
 */
export function ensureIncarnation(
  directory: DataDirectory,
  random: Random,
  { forcesNewCluster = false, hasRunBefore = false }: IncarnationOptions,
): void {
  const own = directory.incarnation();
  const isReplacement = own?.isRejoining === true || (directory.isNew && hasRunBefore);
  const isRejoining = isReplacement && !forcesNewCluster;
  if (own === undefined || directory.isNew) {
    const incarnation = generateIncarnation(random);
    directory.saveIncarnation({ incarnation, isRejoining, isUpgraded: !directory.isNew });
  } else if (isRejoining !== own.isRejoining) {
    directory.saveIncarnation({ ...own, isRejoining });
  }
}

/** An older release that created a directory but stored no entry has tied it to no cluster. */
export function forgetEmptyUpgrade(directory: DataDirectory, wal: Wal): void {
  const own = directory.incarnation();
  if (own?.isUpgraded && wal.lastIndex === 0)
    directory.saveIncarnation({ ...own, isUpgraded: false });
}

/** Returns whether a start failed on a corrupt or missing WAL that other members can replace. */
export function isReplaceable(
  cause: unknown,
  { id, cluster }: { readonly id: NodeId; readonly cluster: ClusterConfig },
  directory: DataDirectory,
  store: Store,
): cause is NodeFault {
  if (!(cause instanceof NodeFault) || !LOST_LOG.includes(cause.kind)) return false;
  // The store is flushed after the WAL, so in a young cluster it may not know the members yet.
  const { index, configuration } = store.applied();
  const { voters } = index > 0 ? configuration : firstConfiguration(cluster.nodes);
  const hasMajority = voters.filter((voter) => voter !== id).length >= majorityOf(voters.length);
  return hasMajority && (directory.holdsIncarnations || configuration.incarnations !== undefined);
}

/**
 * Truncates all incarnations out of the log after a downgrade, so that the older release can open
 * it. The store must be flushed before the log is closed.
 *
 * @returns a function to call between the two, or undefined if the log must keep its incarnations
 */
export function planRollback(raft: Raft, store: Store, wal: Wal): (() => void) | undefined {
  if (store.clusterVersion() >= INCARNATIONS_VERSION) return undefined;
  const applied = store.applied();
  const found = raft.configurations.filter(({ configuration }) => configuration.incarnations);
  if (found.length === 0) return () => {};
  const areAllApplied = found.every(({ index }) => index <= applied.index);
  if (!areAllApplied || applied.index < wal.baseIndex || applied.index > wal.lastIndex)
    return undefined;
  return () => void wal.markCompacted(applied);
}
