/**
 * Creates a WAL segment with its initial content: the segment header, an opening group that repeats
 * the state from older segments, and zero fill. This makes each segment self-contained, so that
 * older ones can be deleted.
 */

import { join } from 'node:path';
import {
  type HardState,
  type LogIndex,
  type SnapshotMeta,
  WAL_BLOCK_BYTES,
} from '../../../include/node.ts';
import type { Disk, FileId } from '../disk/disk.ts';
import { addMarker, allocatedAfter, createGroup, finalizeGroup } from './group.ts';
import { GroupFlag, groupBytes } from './group-header.ts';
import { MarkerKind } from './records.ts';
import {
  encodeSegmentHeader,
  SEGMENT_TEMP_NAME,
  type SegmentHeader,
  segmentName,
} from './segment-header.ts';

/** The state of the log at the start of a segment. */
export type LogState = {
  readonly hardState: HardState;
  readonly base: SnapshotMeta;
  readonly lastIndex: LogIndex;
};

/** The initial bytes of a segment and their extent. */
export type InitialContent = {
  readonly pieces: readonly Buffer[];
  /** The file offset of the next group. */
  readonly end: number;
  readonly allocatedBytes: number;
};

/** A segment whose initial content is synced and that has its final name. */
export type CreatedSegment = {
  readonly head: SegmentHeader;
  readonly path: string;
  readonly file: FileId;
  readonly initialContent: InitialContent;
};

/** Creates a segment asynchronously: writes a temporary file, then renames it. */
export function createSegment(
  disk: Disk,
  directory: string,
  head: SegmentHeader,
  state: LogState,
  done: (error: Error | null, created: CreatedSegment) => void,
): void {
  const initialContent = encodeInitialContent(head, state);
  const path = join(directory, segmentName(head.sequence, head.firstIndex));
  const tempPath = join(directory, SEGMENT_TEMP_NAME);
  // Under its final name, a torn header would be corruption and stop the next start.
  disk.create(tempPath, (createError, file) => {
    const created: CreatedSegment = { head, path, file, initialContent };
    if (createError !== null) return done(createError, created);
    disk.write(file, initialContent.pieces, 0, (writeError) => {
      if (writeError !== null) return done(writeError, created);
      disk.rename(tempPath, path, (renameError) => done(renameError, created));
    });
  });
}

/** Creates the first segment of a log at start-up. The synchronous version of createSegment. */
export function createSegmentSync(
  disk: Disk,
  directory: string,
  head: SegmentHeader,
  state: LogState,
): CreatedSegment {
  const initialContent = encodeInitialContent(head, state);
  const path = join(directory, segmentName(head.sequence, head.firstIndex));
  const tempPath = join(directory, SEGMENT_TEMP_NAME);
  const file = disk.createNow(tempPath);
  disk.writeNow(file, initialContent.pieces, 0);
  disk.renameNow(tempPath, path);
  return { head, path, file, initialContent };
}

function encodeInitialContent(head: SegmentHeader, state: LogState): InitialContent {
  const group = createGroup();
  addMarker(group, MarkerKind.Compaction, state.base);
  const end = WAL_BLOCK_BYTES + groupBytes(group.payloadBytes);
  const pieces = finalizeGroup(group, {
    group: head.firstGroup,
    flags: GroupFlag.Opening,
    hardState: state.hardState,
    offset: WAL_BLOCK_BYTES,
    salt: head.salt,
    allocatedBytes: 0,
  });
  return {
    pieces: [encodeSegmentHeader(head), ...pieces],
    end,
    allocatedBytes: allocatedAfter(end, 0),
  };
}
