/** Matches a member list with a data directory whose cluster id may not come from that list. */

import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import type { ServerConfig } from '../../../include/server.ts';
import { readIdentity } from '../../node/start/data-directory.ts';
import type { MemberIdentity } from './join.ts';

/**
 * Returns the identity of a member that starts from a member list. The directory's cluster id
 * counts if it was restored for that list, or is being forced or was forced at that list's address.
 * Any other mismatch is left for the node to reject.
 *
 * @throws NodeFault
 */
export function listedIdentity(
  { followsRestore, forceNewCluster }: Pick<ServerConfig, 'followsRestore' | 'forceNewCluster'>,
  { id, cluster }: { readonly id: NodeId; readonly cluster: ClusterConfig },
  dataDir: string,
): MemberIdentity {
  const known = readIdentity(dataDir);
  if (!followsRestore || known === undefined || known.clusterId === cluster.clusterId) {
    return { id, cluster };
  }
  const isMoving = forceNewCluster?.isAddressGiven === true;
  if (!isMoving && known.bornId !== cluster.clusterId) return { id, cluster };
  const { clusterId, nodeId } = known;
  if (cluster.nodes.length > 1) return { id, cluster: { ...cluster, clusterId } };
  // A single node has no `--id`, and a forced member keeps its own.
  const nodes = cluster.nodes.map((node) => ({ ...node, id: nodeId }));
  return { id: nodeId, cluster: { ...cluster, clusterId, nodes } };
}
