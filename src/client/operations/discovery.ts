/**
 * Discovers a cluster's nodes and their status: queries every endpoint, then every peer that those
 * report.
 */

import type { Client } from '../../../include/client.ts';
import type { NodeId } from '../../../include/node.ts';
import { ErrorCode, KvorumError, type StatusReply } from '../../../include/rpc.ts';
import { formatEndpoint } from '../routing/endpoint.ts';

/** Errors with which a running node rejects the client's credentials. */
export const LOGIN_ERRORS: readonly ErrorCode[] = [
  ErrorCode.UserEmpty,
  ErrorCode.AuthFailed,
  ErrorCode.NoPasswordUser,
  ErrorCode.InvalidAuthToken,
  ErrorCode.PermissionDenied,
];

/** What the survey found out about one node. */
export type DiscoveredNode = {
  /** The endpoint that was queried. */
  readonly endpoint: string;
  /** Undefined if neither the node nor a peer reported it. */
  readonly nodeId: NodeId | undefined;
  /** Undefined if the node did not respond. */
  readonly status: StatusReply | undefined;
  /** Why the node did not respond; empty if it did. */
  readonly error: string;
};

/**
 * Maximum number of nodes queried. It exceeds any real cluster, and stops a node that reports false
 * peers from prolonging the survey.
 */
export const DISCOVERED_MAX = 512;

/**
 * Queries the status of every discoverable node, at most once each.
 *
 * @returns the nodes in ascending ID order, with unknown IDs last
 */
export async function discoverNodes(
  client: Pick<Client, 'endpoints' | 'status'>,
): Promise<readonly DiscoveredNode[]> {
  const found: DiscoveredNode[] = [];
  const queried = new Set<string>();
  const idOf = new Map<string, NodeId>();
  let wave = [...client.endpoints];
  while (wave.length > 0) {
    for (const endpoint of wave) queried.add(endpoint);
    const results = await Promise.all(wave.map((endpoint) => queryStatus(client, endpoint)));
    const next = new Set<string>();
    for (const result of results) {
      found.push(result);
      for (const peer of result.status?.peers ?? []) {
        const endpoint = formatEndpoint(peer.address, peer.port);
        idOf.set(endpoint, peer.id);
        if (!queried.has(endpoint) && !isKnown(found, peer.id)) next.add(endpoint);
      }
    }
    const capacity = DISCOVERED_MAX - queried.size;
    wave = [...next].filter((each) => !isKnown(found, idOf.get(each))).slice(0, capacity);
  }

  const named = found.map((node) => ({ ...node, nodeId: node.nodeId ?? idOf.get(node.endpoint) }));
  return withoutDuplicates(named).sort(
    (a, b) => (a.nodeId ?? Number.MAX_VALUE) - (b.nodeId ?? Number.MAX_VALUE),
  );
}

async function queryStatus(
  client: Pick<Client, 'status'>,
  endpoint: string,
): Promise<DiscoveredNode> {
  try {
    const status = await client.status({ endpoint });
    return { endpoint, nodeId: status.nodeId, status, error: '' };
  } catch (failure) {
    if (!(failure instanceof KvorumError)) throw failure;
    return { endpoint, nodeId: undefined, status: undefined, error: failure.message };
  }
}

/** Returns true if a node with this ID has responded. */
function isKnown(nodes: readonly DiscoveredNode[], nodeId: NodeId | undefined): boolean {
  return nodeId !== undefined && nodes.some((node) => node.nodeId === nodeId);
}

/** Keeps one entry per node, because two endpoints may refer to the same node. */
function withoutDuplicates(nodes: readonly DiscoveredNode[]): DiscoveredNode[] {
  const responded = new Set<NodeId>();
  for (const node of nodes) if (node.status !== undefined) responded.add(node.status.nodeId);

  const taken = new Set<NodeId>();
  return nodes.filter((node) => {
    if (node.nodeId === undefined) return true;
    if (node.status === undefined && responded.has(node.nodeId)) return false;
    if (taken.has(node.nodeId)) return false;
    taken.add(node.nodeId);
    return true;
  });
}
