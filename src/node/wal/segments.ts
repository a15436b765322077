/**
 * Tracks the segments of the log, oldest first, and which of them are still needed.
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

/** Updates the segments' last indexes after a group is written. The arguments are as in Group. */
export function updateLastIndexes(
  segments: readonly Segment[],
  supersedesFrom: LogIndex,
  lastIndex: LogIndex,
): void {
  for (const segment of segments) {
    if (segment.lastIndex >= supersedesFrom) segment.lastIndex = Math.max(0, supersedesFrom - 1);
  }
  const newest = segments.at(-1);
  if (newest !== undefined && lastIndex > newest.lastIndex) newest.lastIndex = lastIndex;
}

/** Returns the oldest segment if it is no longer needed and is not the only one. */
export function removableSegment(
  segments: readonly Segment[],
  base: SnapshotMeta,
): Segment | undefined {
  const oldest = segments[0];
  if (segments.length < 2 || oldest === undefined) return undefined;
  return oldest.lastIndex <= base.index ? oldest : undefined;
}
