/**
 * Tracks the WAL segments, oldest first, and which of them are still needed. A marker is the WAL
 * record of a snapshot or log compaction (records.ts).
 *
 * Invariant: a segment's `lastIndex` is at least the highest index among its entries that no later
 * entry or marker has superseded. A segment can be deleted when that is not above the latest marker
 * and all older segments are gone, so the remaining segments are always consecutive.
 */

import type { LogIndex, SnapshotMeta } from '../../../include/node.ts';

/** One segment. */
export type Segment = {
  readonly sequence: number;
  readonly path: string;
  lastIndex: LogIndex;
};

/**
 * Updates the segments' last indexes after a group (a batch of WAL records) is written.
 *
 * @param supersedesFrom the first index at which the group replaces entries; Infinity if none
 * @param lastIndex the log's last index after the group; -1 if unchanged
 */
export function updateLastIndexes(
  segments: readonly Segment[],
  supersedesFrom: LogIndex,
  lastIndex: LogIndex,
): void {
  // Overwritten entries must not keep a segment until the marker has passed their indexes.
  for (const segment of segments) {
    if (segment.lastIndex >= supersedesFrom) segment.lastIndex = Math.max(0, supersedesFrom - 1);
  }
  const newest = segments.at(-1);
  if (newest !== undefined && lastIndex > newest.lastIndex) newest.lastIndex = lastIndex;
}

/**
 * Returns the oldest segment if it is no longer needed and is not the only one.
 *
 * @param base the latest marker
 */
export function removableSegment(
  segments: readonly Segment[],
  base: SnapshotMeta,
): Segment | undefined {
  const oldest = segments[0];
  if (segments.length < 2 || oldest === undefined) return undefined;
  return oldest.lastIndex <= base.index ? oldest : undefined;
}
