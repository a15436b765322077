/** Maps node IDs to etcd member IDs, which are 64-bit, nonzero and stable for a node's life. */

import { NO_NODE, type NodeId } from '../../../include/node.ts';
import { nodeCrypto } from '../../tls/node-tls.ts';

const cache: Map<string, bigint> = new Map();

/** Returns the etcd member ID of a node, or 0n for NO_NODE. */
export function memberIdOf(clusterId: bigint, nodeId: NodeId): bigint {
  if (nodeId === NO_NODE) return 0n;
  const name = `${clusterId} ${nodeId}`;
  const known = cache.get(name);
  if (known !== undefined) return known;
  const id = nodeCrypto().createHash('sha1').update(name).digest().readBigUInt64BE(0) || 1n;
  cache.set(name, id);
  return id;
}
