/** Formats zones, leader priorities and round-trip times for `member` and `status`. */

import type { Placement } from '../../../include/placement.ts';
import { fullPlacement } from '../../base/placement.ts';
import type { DiscoveredNode } from '../../client/operations/discovery.ts';
import { roundTripsOf } from '../../client/operations/status-rows.ts';
import { hexId } from './printer.ts';
import { drawTable } from './table.ts';

/** The headers of `placementCells`. */
export const PLACEMENT_HEADERS = ['zone', 'priority'];

/** Returns a member's zone and priority as table cells. */
export function placementCells(member: Placement): string[] {
  const { zone, leaderPriority } = fullPlacement(member);
  return [zone, String(leaderPriority)];
}

/** Draws the round-trip time from each node that responded to each of its peers. */
export function drawRoundTrips(nodes: readonly DiscoveredNode[]): string {
  const ids = nodes.flatMap(({ nodeId }) => nodeId ?? []);
  const rows = nodes.flatMap(({ status }) => {
    if (status === undefined) return [];
    const times = roundTripsOf(status);
    const cells = ids.map((id) => (id === status.nodeId ? '' : (times[id]?.toFixed(1) ?? '-')));
    return [[`from ${hexId(status.nodeId)}`, ...cells]];
  });
  return drawTable(['round trip, ms', ...ids.map((id) => `to ${hexId(id)}`)], rows);
}

/** Formats one line per warning. */
export function formatWarnings(warnings: readonly string[]): string {
  return warnings.map((warning) => `Warning: ${warning}\n`).join('');
}
