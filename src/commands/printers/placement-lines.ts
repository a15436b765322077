import type { DiscoveredNode } from '../../client/operations/discovery.ts';
import { roundTripsOf } from '../../client/operations/status-rows.ts';
import { hexId } from './printer.ts';
import { drawTable } from './table.ts';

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
