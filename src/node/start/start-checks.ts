/** Checks that refuse to start a node from a directory that is intact but must not be used. */

import {
  FaultKind,
  NodeFault,
  type NodeId,
  TERM_USABLE_MAX,
  type Term,
} from '../../../include/node.ts';
import { PROTOCOL_VERSION } from '../../../include/rpc.ts';
import type { Store } from '../../kvstore/store.ts';
import { wasRemoved } from '../peers/roster.ts';
import type { Recovered } from '../wal/recover.ts';

/** The node that is about to start. */
export type StartingNode = {
  readonly id: NodeId;
  readonly dataDir: string;
  readonly protocolVersion?: number;
};

/** @throws NodeFault if the applied configuration shows that the node was removed */
export function checkNotRemoved(options: StartingNode, store: Store): void {
  if (wasRemoved(store.applied().configuration, options.id)) throw removedFault(options);
}

/** @throws NodeFault if the cluster version is newer than the node's protocol version */
export function checkClusterVersion(
  { protocolVersion = PROTOCOL_VERSION, dataDir }: StartingNode,
  store: Store,
): void {
  const version = store.clusterVersion();
  if (version <= protocolVersion) return;
  const what =
    `the cluster uses protocol version ${version}, but this node supports up to ` +
    `version ${protocolVersion}`;
  const remedy = 'run the release that last used this data directory, or a newer one';
  throw new NodeFault(FaultKind.DirectoryNewer, what, { path: dataDir, remedy });
}

/**
 * Returns the fault for a removed member, used both at start-up and while it runs.
 *
 * @param reason set if the member was not removed by its own history
 */
export function removedFault({ id, dataDir }: StartingNode, reason?: string): NodeFault {
  const removed = `node ${id} was removed from the cluster`;
  const what = reason === undefined ? removed : `${removed}: ${reason}`;
  return new NodeFault(FaultKind.MemberRemoved, what, {
    path: dataDir,
    remedy:
      'keep the directory until kvorum diagnose shows that the cluster has its data; to bring ' +
      'the machine back, move the directory away and join as a new member',
  });
}

/** Returns the term of the last entry in a log. */
export function lastTermOf({ entries, snapshot }: Recovered): Term {
  return entries.at(-1)?.term ?? snapshot.term;
}

/**
 * Refuses a log whose term is too close to the maximum for further elections. Elections alone never
 * get there, but a non-member that connected to an older release may have caused it.
 *
 * @throws NodeFault TermExhausted
 */
export function checkTermUsable(recovered: Recovered, path: string): void {
  const term = Math.max(recovered.hardState.term, lastTermOf(recovered));
  if (term <= TERM_USABLE_MAX) return;
  const what = `term ${term} is too close to the maximum for further elections`;
  const alone = 'start the surviving member that has the longest log with --force-new-cluster';
  const remedy =
    `if the other members are running, remove this member and add it again; ` +
    `otherwise, ${alone}`;
  throw new NodeFault(FaultKind.TermExhausted, what, { path, remedy });
}
