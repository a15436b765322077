/**
 * Rebuilds the contents of the log by replaying its groups.
 *
 * Invariant: `entries` holds the consecutive entries from `firstIndex` to `lastIndex`. During the
 * replay, `firstIndex` may be past the marker because the oldest segments were deleted. A later
 * marker must then show that they were not needed.
 *
 * A replay may start mid-segment. It then starts at the first entry that it meets, and earlier
 * markers are unknown.
 */

import type { Entry, HardState, LogIndex, SnapshotMeta } from '../../../include/node.ts';
import { GroupFlag, type GroupHeader } from './group-header.ts';
import { decodeRecords, MarkerKind, type RecordFault, type RecordVisitor } from './records.ts';

/** The state of the log as replayed so far. */
export type Replay = {
  /** True if the replay started mid-segment. */
  readonly isTail: boolean;
  hardState: HardState;
  base: SnapshotMeta;
  firstIndex: LogIndex;
  lastIndex: LogIndex;
  entries: Entry[];
  /** The last group's effect, as in Group; used to track each segment's last index. */
  supersedesFrom: LogIndex;
  groupLastIndex: LogIndex;
};

/** Creates the initial replay state. The oldest segment's opening group fills it in. */
export function createReplay(hardState: HardState, base: SnapshotMeta, isTail = false): Replay {
  return {
    isTail,
    hardState,
    base,
    firstIndex: 0,
    lastIndex: -1,
    entries: [],
    supersedesFrom: Number.POSITIVE_INFINITY,
    groupLastIndex: -1,
  };
}

/**
 * Replays one group.
 *
 * @param firstIndex the first index in the segment's header
 * @returns the first invalid record's fault and payload offset, or undefined if all are valid
 */
export function replayGroup(
  replay: Replay,
  header: GroupHeader,
  payload: Buffer,
  firstIndex: LogIndex,
): RecordFault | undefined {
  const { hardState } = header;
  const isForced = (header.flags & GroupFlag.Forced) !== 0;
  if (hardState.term < replay.hardState.term && !isForced) {
    return {
      offset: 0,
      reason: `the term decreases from ${replay.hardState.term} to ${hardState.term}`,
    };
  }
  replay.hardState = hardState;
  replay.supersedesFrom = Number.POSITIVE_INFINITY;
  replay.groupLastIndex = -1;
  const isOpening = (header.flags & GroupFlag.Opening) !== 0;
  return decodeRecords(
    payload,
    isOpening ? openingGroupVisitor(replay, firstIndex) : regularGroupVisitor(replay),
  );
}

/** Replays an opening group, whose marker and first index must match the previous segment. */
function openingGroupVisitor(replay: Replay, firstIndex: LogIndex): RecordVisitor {
  return {
    entry: () => 'an opening group contains an entry',
    marker: (_kind, meta) => {
      if (replay.lastIndex < 0) {
        replay.base = meta;
        replay.firstIndex = firstIndex;
        replay.lastIndex = firstIndex - 1;
        return undefined;
      }
      if (firstIndex !== replay.lastIndex + 1) {
        return `a segment starts at index ${firstIndex}, but the log ends at ${replay.lastIndex}`;
      }
      // Releases up to 0.5 wrote 0 here if they had read only a tail without a marker.
      if (meta.index === 0) return undefined;
      // A tail may have begun after the latest marker, so it has none to compare with.
      if (replay.isTail) return replayCompactionMarker(replay, meta);
      if (meta.index === replay.base.index && meta.term === replay.base.term) return undefined;
      return (
        `a segment's opening marker has index ${meta.index}, but the log's marker has ` +
        `index ${replay.base.index}`
      );
    },
  };
}

function regularGroupVisitor(replay: Replay): RecordVisitor {
  return {
    entry: (entry) => replayEntry(replay, entry),
    marker: (kind, meta) =>
      kind === MarkerKind.Snapshot
        ? replaySnapshotMarker(replay, meta)
        : replayCompactionMarker(replay, meta),
  };
}

function replayEntry(replay: Replay, entry: Entry): string | undefined {
  const { index } = entry;
  if (index <= replay.base.index)
    return `entry ${index} is not after the marker at index ${replay.base.index}`;
  if (replay.isTail && replay.lastIndex < 0) replay.firstIndex = index;
  else if (index > replay.lastIndex + 1)
    return `there is a gap between entry ${replay.lastIndex} and entry ${index}`;
  // An overwrite may reach back before the first entry read, into a deleted or unread segment.
  if (index <= replay.firstIndex) {
    replay.entries.length = 0;
    replay.firstIndex = index;
  } else if (index <= replay.lastIndex) {
    replay.entries.length = index - replay.firstIndex;
  }
  replay.entries.push(entry);
  replay.lastIndex = index;
  replay.supersedesFrom = Math.min(replay.supersedesFrom, index);
  replay.groupLastIndex = index;
  return undefined;
}

function replaySnapshotMarker(replay: Replay, meta: SnapshotMeta): string | undefined {
  if (meta.index < replay.base.index)
    return `a marker at index ${meta.index} is below the previous one at ${replay.base.index}`;
  replay.base = meta;
  replay.entries = [];
  replay.firstIndex = meta.index + 1;
  replay.lastIndex = meta.index;
  replay.supersedesFrom = 0;
  replay.groupLastIndex = meta.index;
  return undefined;
}

function replayCompactionMarker(replay: Replay, meta: SnapshotMeta): string | undefined {
  const isFirst = replay.isTail && replay.lastIndex < 0;
  if (isFirst && meta.index >= replay.base.index) {
    replay.base = meta;
    return undefined;
  }
  if (meta.index < replay.base.index || meta.index > replay.lastIndex) {
    return (
      `a marker at index ${meta.index} is outside the log's range, ` +
      `${replay.base.index} to ${replay.lastIndex}`
    );
  }
  const last = replay.entries[meta.index - replay.firstIndex];
  if (last !== undefined) {
    if (last.term !== meta.term)
      return `a marker has term ${meta.term}, but its entry has term ${last.term}`;
    replay.entries = replay.entries.slice(meta.index - replay.firstIndex + 1);
    replay.firstIndex = meta.index + 1;
  }
  replay.base = meta;
  return undefined;
}
