/** Describes the peers that a node's status reports as unreachable, to explain its failure. */

import type { NodeStatus } from '../../../include/node.ts';
import { formatEndpoint } from './endpoint.ts';

/** Lists the offline peers, as in `node 1 at 127.0.0.1:7002 and node 2 at …`; empty if none. */
export function describeUnreachablePeers(status: NodeStatus): string {
  return status.peers
    .filter((peer) => !peer.isOnline)
    .map((peer) => `node ${peer.id} at ${formatEndpoint(peer.address, peer.port)}`)
    .join(' and ');
}
