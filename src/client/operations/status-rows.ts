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
  /** Entries committed on any node that this node has not applied. */
  readonly lag: number | undefined;
  readonly peersOnline: number | undefined;
  readonly peers: number | undefined;
  readonly version: string;
  /** The node's newest supported protocol version, and the cluster version that it reports. */
  readonly protocolVersion: number | undefined;
  readonly clusterVersion: number | undefined;
  readonly error: string;
};

/** Returns one status row per node. */
export function statusRows(nodes: readonly DiscoveredNode[]): StatusRow[] {
  const commitIndex = Math.max(0, ...nodes.map((node) => node.status?.commitIndex ?? 0));
  return nodes.map(({ nodeId, endpoint, status, error }) => ({
    id: nodeId,
    address: endpoint,
    role: status === undefined ? 'unreachable' : roleName(status),
    leader: status === undefined || status.leader === NO_NODE ? undefined : status.leader,
    term: status?.term,
    applied: status?.appliedIndex,
    lag: status === undefined ? undefined : commitIndex - status.appliedIndex,
    peersOnline: status?.peers.filter((peer) => peer.isOnline).length,
    peers: status?.peers.length,
    version: status?.version ?? '',
    protocolVersion: status?.protocolVersion,
    clusterVersion: status?.clusterVersion,
    error,
  }));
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
