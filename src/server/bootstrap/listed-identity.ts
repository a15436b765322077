/**
 * Decides the cluster id and node id of a member that starts from a member list: nodes.conf, or
 * etcd's `--initial-cluster`. The cluster id is computed from the list, so a list with another
 * address implies another id.
 *
 * Normally both ids come from the list, and the node refuses a data directory that has others. That
 * catches a directory of another cluster. But in two cases the right directory has another cluster
 * id, and the member takes the id from the directory:
 *
 * - A restore computes a new cluster id, while the operator keeps the same list.
 * - `--force-new-cluster` at a new address keeps the cluster id, while the list changes.
 *
 * In both cases the directory's identity file also records the cluster id that the list implies, as
 * `bornId`. By that, later starts recognize that the directory and the list belong together.
 */

import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import type { ServerConfig } from '../../../include/server.ts';
import { readIdentity } from '../../node/start/identity-file.ts';
import type { MemberIdentity } from './join.ts';

/**
 * Returns the ids with which the member opens its data directory.
 *
 * @param listed the member list, with the cluster id that it implies, and this member's id in it
 * @throws NodeFault if the directory's identity file cannot be read
 */
export function listedIdentity(
  { forceNewCluster }: Pick<ServerConfig, 'forceNewCluster'>,
  listed: { readonly id: NodeId; readonly cluster: ClusterConfig },
  dataDir: string,
): MemberIdentity {
  const { id, cluster } = listed;
  const stored = readIdentity(dataDir);
  // A first start, or an ordinary restart.
  if (stored === undefined || stored.clusterId === cluster.clusterId) return { id, cluster };

  const belongsToList = stored.bornId === cluster.clusterId;
  // At the first start with `--force-new-cluster` at a new address, `bornId` does not match the new
  // list yet. That start records it.
  const isForcedToNewAddress = forceNewCluster?.isAddressGiven === true;
  // The node will refuse the directory, with an error that names both clusters.
  if (!belongsToList && !isForcedToNewAddress) return { id, cluster };

  const { clusterId, nodeId } = stored;
  // A list of several members names this member's id, so only the cluster id changes.
  if (cluster.nodes.length > 1) return { id, cluster: { ...cluster, clusterId } };
  // A list of one member implies a default id, but a forced member keeps the id that it had in its
  // old cluster.
  const nodes = cluster.nodes.map((node) => ({ ...node, id: nodeId }));
  return { id: nodeId, cluster: { ...cluster, clusterId, nodes } };
}
