/** Summarizes the status of each node, including nodes that did not respond. */

import { NO_NODE, Role } from '../../../include/node.ts';
import type { StatusReply } from '../../../include/rpc.ts';
import type { DiscoveredNode } from './discovery.ts';

const ROLE_NAMES: ReadonlyMap<Role, string> = new Map([
  [Role.Follower, 'follower'],
  [Role.PreCandidate, 'pre-candidate'],
  [Role.Candidate, 'candidate'],
  [Role.Leader, 'leader'],
]);

/** The displayed fields of one node. Unknown values are empty strings or undefined. */
export type StatusRow = {
  readonly id: number | undefined;
  readonly address: string;
  readonly role: string;
  readonly leader: number | undefined;
  readonly term: number | undefined;
  readonly applied: number | undefined;
  /** Entries committed in this node's history that it has not applied. */
  readonly lag: number | undefined;
  readonly peersOnline: number | undefined;
  readonly peers: number | undefined;
  readonly version: string;
  /** The node's newest supported protocol version, and the cluster version that it reports. */
  readonly protocolVersion: number | undefined;
  readonly clusterVersion: number | undefined;
  readonly error: string;
};

/** A node's status and history. A new node has none yet. */
type NodeLog = StatusReply & { readonly history: number | undefined };

/**
 * Returns one status row per node.
 *
 * @param histories the nodes' history numbers, in their order, as far as they are known
 */
export function statusRows(
  nodes: readonly DiscoveredNode[],
  histories: readonly (number | undefined)[] = [],
): StatusRow[] {
  const logs = nodes.map(({ status }, slot) => status && { ...status, history: histories[slot] });
  const known = logs.filter((log) => log !== undefined);
  return nodes.map(({ nodeId, endpoint, status, error }, slot) => ({
    id: nodeId,
    address: endpoint,
    role: status === undefined ? 'unreachable' : roleName(status),
    leader: status === undefined || status.leader === NO_NODE ? undefined : status.leader,
    term: status?.term,
    applied: status?.appliedIndex,
    lag: logs[slot] && lagOf(logs[slot], known),
    peersOnline: status?.peers.filter((peer) => peer.isOnline).length,
    peers: status?.peers.length,
    version: status?.version ?? '',
    protocolVersion: status?.protocolVersion,
    clusterVersion: status?.clusterVersion,
    error,
  }));
}

/**
 * The indexes of different histories cannot be compared. If there are several, a history without a
 * leader has no lag, because it would look current.
 */
function lagOf(own: NodeLog, all: readonly NodeLog[]): number | undefined {
  const related = all.filter(
    ({ clusterId, history }) =>
      clusterId === own.clusterId && (!history || !own.history || history === own.history),
  );
  const isLed = related.some(({ leader }) => leader !== NO_NODE);
  if (related.length < all.length && !isLed) return undefined;
  return Math.max(...related.map(({ commitIndex }) => commitIndex)) - own.appliedIndex;
}

/** Returns the role to show for a node. */
export function roleName(status: StatusReply): string {
  const role = ROLE_NAMES.get(status.role) ?? 'unknown';
  return status.isLearner && status.role === Role.Follower ? 'learner' : role;
}

/** Returns the milliseconds of a node's last ping to each online peer, by node ID. */
export function roundTripsOf({ peers }: StatusReply): Readonly<Record<number, number>> {
  const measured = peers.filter(({ isOnline, roundTripMicros }) => isOnline && roundTripMicros > 0);
  return Object.fromEntries(
    measured.map(({ id, roundTripMicros }) => [id, roundTripMicros / 1_000]),
  );
}
