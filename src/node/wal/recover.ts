/**
 * WAL recovery at start-up: reads the segments, distinguishes a torn write from corruption,
 * discards a torn last group, and makes the recovered state durable.
 *
 * Rules (read-segment.ts explains how a torn write is recognized):
 * - Segment numbers are consecutive, and group numbers are consecutive across segments.
 *   A crash neither deletes nor shortens a file, so a gap is corruption.
 * - All segments but the newest were fully synced, so an invalid group in them is corruption.
 * - In the newest, a torn last group is discarded; a valid group after an invalid one is
 *   corruption.
 * - A corrupt log is never modified or skipped: it may hold an acknowledged entry or a vote.
 * - Data that was read may exist only in the page cache, so the last group is rewritten before the
 *   node relies on it.
 * - Entries that the store has durably applied are needed only by lagging followers. Recovery reads
 *   only a tail of them, and the log is then compacted up to that tail.
 */

import { join } from 'node:path';
import {
  type Entry,
  EntryType,
  FaultKind,
  type HardState,
  NO_NODE,
  NodeFault,
  type SnapshotMeta,
  WAL_BLOCK_BYTES,
  WAL_EXTEND_BYTES,
  WAL_SEGMENT_BYTES,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import type { Disk, FileId } from '../disk/disk.ts';
import { createSegmentSync } from './create-segment.ts';
import { zeroPieces } from './group.ts';
import { GROUP_HEADER_BYTES, groupBytes } from './group-header.ts';
import { type LogSuffix, type SuffixOptions, suffixesToTry, WHOLE_LOG } from './log-suffix.ts';
import {
  checkTail,
  findGroup,
  findTrailingData,
  type GroupStart,
  type GroupVisitor,
  readGroups,
  type SegmentExtent,
} from './read-segment.ts';
import { createReplay, type Replay, replayGroup } from './replay.ts';
import {
  decodeSegmentHeader,
  LOST_LOG_REMEDY,
  type LogOwner,
  logCorruptFault,
  SEGMENT_TEMP_NAME,
  type SegmentHeader,
  segmentFirstIndex,
  segmentSequence,
} from './segment-header.ts';
import { type Segment, updateLastIndexes } from './segments.ts';
import { Spans } from './spans.ts';

/** What a data directory knows about its log. */
export type ExpectedLog = LogOwner & {
  /** A committed entry that the log has had on disk (Wal.syncedIndex). */
  readonly syncedIndex?: number;
};

/** The options of recoverLog. */
export type RecoverOptions = ExpectedLog &
  SuffixOptions & {
    /** The WAL directory, which must exist. */
    readonly directory: string;
    /** Whether an empty directory is a new log rather than a lost one. */
    readonly mayCreate: boolean;
    /** The marker that a new log starts from: index 0 and the initial configuration. */
    readonly initial: SnapshotMeta;
    /** Returns a random integer in [0, bound); used for segment salts. */
    readonly randomBelow: (bound: number) => number;
    /** Default WAL_SEGMENT_BYTES; smaller in tests. */
    readonly segmentBytes?: number;
  };

/** The options that reading a log needs. */
type ReadOptions = Omit<RecoverOptions, 'mayCreate' | 'randomBelow'>;

/** A log that was read, and the step that prepares its files for appending. */
type ReadLog = { readonly recovered: Recovered; readonly repair: () => LogEnd };

/** A torn group that recovery discarded, for the node to log. */
export type TornTail = {
  readonly path: string;
  readonly offset: number;
  /** 0 if only the file's length revealed the crash. */
  readonly droppedBytes: number;
};

/** The recovered contents of the log. */
export type Recovered = {
  readonly isNew: boolean;
  readonly hardState: HardState;
  /** What the log starts after: the latest marker, or the first entry of the tail that was read. */
  readonly snapshot: SnapshotMeta;
  /** The consecutive entries after `snapshot`. The caller owns the array. */
  readonly entries: Entry[];
  readonly torn: TornTail | undefined;
  readonly segmentCount: number;
};

/** The state needed to continue appending to the log. */
export type LogEnd = {
  readonly segments: Segment[];
  /** Where the entries that were read are. */
  readonly spans: Spans;
  /** The latest marker on disk. */
  readonly marker: SnapshotMeta;
  readonly file: FileId;
  readonly salt: number;
  readonly offset: number;
  readonly allocatedBytes: number;
  readonly nextGroup: number;
};

/** Where the entries are on disk. Reading the log fills it in. */
type Places = Pick<LogEnd, 'segments' | 'spans'>;

/** The segment read last. Reading the next segment overwrites its bytes. */
type LastSegment = {
  head: SegmentHeader;
  path: string;
  bytes: Buffer;
  extent: SegmentExtent;
  /**
   * The offset of non-zero data after its end, or -1. Corruption if the segment has a successor.
   */
  trailingDataOffset: number;
};

/** The exclusive upper bound of a salt. */
export const SALT_BOUND = 0x1_0000_0000;

const EMPTY_HARD_STATE: HardState = { term: 0, vote: NO_NODE, commit: 0 };

/**
 * Recovers the log in a directory, or creates a new one.
 *
 * @throws NodeFault LogMissing, LogCorrupt, LogForeign, LogNewer, DiskFailed
 */
export function recoverLog(options: RecoverOptions): { recovered: Recovered; end: LogEnd } {
  const { disk, directory } = options;
  try {
    const names = disk.listNow(directory);
    // A segment gets entries only after its rename, so a draft holds nothing acknowledged.
    if (names.includes(SEGMENT_TEMP_NAME)) disk.removeNow(join(directory, SEGMENT_TEMP_NAME));
    const segmentNames = names.filter((name) => segmentSequence(name) > 0).sort();
    if (segmentNames.length > 0) {
      const { recovered, repair } = readShortestLog(options, segmentNames);
      return { recovered, end: repair() };
    }
    // With a new log, a member that has run before would forget its vote and its entries.
    if (options.mayCreate) return createLog(options);
  } catch (error) {
    if (error instanceof NodeFault) throw error;
    throw new NodeFault(FaultKind.DiskFailed, 'the WAL cannot be read or written', {
      path: directory,
      remedy: 'fix the disk or its permissions, then restart the node',
      cause: error,
    });
  }
  throw new NodeFault(FaultKind.LogMissing, 'this member has run before, but its WAL is missing', {
    path: directory,
    remedy: LOST_LOG_REMEDY,
  });
}

function createLog(options: RecoverOptions): { recovered: Recovered; end: LogEnd } {
  const { disk, directory, initial } = options;
  const head: SegmentHeader = {
    clusterId: options.clusterId,
    nodeId: options.nodeId,
    salt: options.randomBelow(SALT_BOUND),
    sequence: 1,
    firstIndex: initial.index + 1,
    firstGroup: 1,
  };
  const hardState: HardState = { ...EMPTY_HARD_STATE, commit: initial.index };
  const state = { hardState, base: initial, lastIndex: initial.index };
  const { path, file, initialContent } = createSegmentSync(disk, directory, head, state);
  return {
    recovered: {
      isNew: true,
      hardState,
      snapshot: initial,
      entries: [],
      torn: undefined,
      segmentCount: 1,
    },
    end: {
      segments: [{ sequence: 1, path, lastIndex: 0 }],
      spans: new Spans(options.segmentBytes ?? WAL_SEGMENT_BYTES),
      marker: initial,
      file,
      salt: head.salt,
      offset: initialContent.end,
      allocatedBytes: initialContent.allocatedBytes,
      nextGroup: 2,
    },
  };
}

/**
 * Reads as much of a log as recovery needs, and writes nothing.
 *
 * @param names the segments' file names, in order; at least one
 * @throws NodeFault LogCorrupt, LogForeign, LogMissing, LogNewer; system errors
 */
export function readShortestLog(options: ReadOptions, names: readonly string[]): ReadLog {
  const log = readSuffix(options, names);
  const { snapshot, entries } = log.recovered;
  const lastIndex = snapshot.index + entries.length;
  // The store may be ahead of an intact log, so only the record shows that entries are gone. The
  // record alone may be of data that the previous release has since replaced.
  const syncedIndex = Math.min(options.syncedIndex ?? 0, options.applied?.index ?? 0);
  if (lastIndex >= syncedIndex) return log;
  const what = `the WAL is an older copy: it ends at entry ${lastIndex} instead of ${syncedIndex}`;
  const where = { path: options.directory, remedy: LOST_LOG_REMEDY };
  throw new NodeFault(FaultKind.LogMissing, what, where);
}

function readSuffix(options: ReadOptions, names: readonly string[]): ReadLog {
  for (const suffix of suffixesToTry(options, names)) {
    const log = readLog(options, names, suffix);
    if (log !== undefined) return log;
  }
  return readLog(options, names, WHOLE_LOG)!;
}

/** Reads a suffix of the log. Returns undefined if it is too short to establish the log's start. */
function readLog(
  options: ReadOptions,
  names: readonly string[],
  suffix: LogSuffix,
): ReadLog | undefined {
  const { from, offset } = suffix;
  const segments = unreadSegments(options, names.slice(0, from + 1));
  const replay = createReplay(EMPTY_HARD_STATE, options.initial, offset > 0);
  const spans = new Spans(options.segmentBytes ?? WAL_SEGMENT_BYTES);
  const last = readSegments(options, names.slice(from), { segments, spans }, replay, offset);
  if (last === undefined || (replay.isTail && replay.lastIndex < 0)) return undefined;
  // Without this check, the loss of the newest segment would look like an intact, shorter log.
  if (last.extent.hasEndRecord) {
    throw logCorruptFault(
      last.path,
      last.extent.end,
      `the next segment, ${last.head.sequence + 1}, is missing`,
    );
  }
  const marker = replay.base;
  // A gap after the marker is harmless in a suffix, if the store has applied those entries. In the
  // whole log, it means that a segment was lost.
  if (replay.firstIndex > marker.index + 1) {
    if (suffix !== WHOLE_LOG && !startAtFirst(replay, options.applied!)) return undefined;
    if (suffix === WHOLE_LOG) {
      const lost = `${marker.index + 1} to ${replay.firstIndex - 1}`;
      throw logCorruptFault(
        segments[0]!.path,
        undefined,
        `entries ${lost} before this segment are missing`,
      );
    }
  }
  const tail = checkTail(last.bytes, last.head, last.path, last.extent);
  const isTorn = tail.droppedBytes > 0 || tail.hasPartialLength;
  return {
    recovered: {
      isNew: false,
      hardState: clampedHardState(replay),
      snapshot: replay.base,
      entries: replay.entries,
      torn: isTorn
        ? { path: last.path, offset: last.extent.end, droppedBytes: tail.droppedBytes }
        : undefined,
      segmentCount: segments.length,
    },
    repair: () => repairTail(options.disk, options.directory, { segments, spans }, marker, last),
  };
}

/**
 * Makes the log start after the earliest entry whose configuration is the store's. That entry
 * supplies the starting term.
 *
 * @returns false if the entries do not include the last one that the store has applied
 */
function startAtFirst(replay: Replay, applied: SnapshotMeta): boolean {
  const { entries, firstIndex } = replay;
  const at = entries[applied.index - firstIndex];
  // A store with another term did not come from this log, and cannot replace its unread part.
  if (at === undefined || at.term !== applied.term) return false;
  // The store knows only its latest configuration. Starting before that change would record it for
  // an index at which it did not hold yet.
  const known = entries.slice(0, applied.index - firstIndex + 1);
  const { index, term } =
    known.findLast(({ type }) => type === EntryType.Configuration) ?? known[0]!;
  replay.base = { index, term, configuration: applied.configuration };
  replay.entries = entries.slice(index - firstIndex + 1);
  replay.firstIndex = index + 1;
  return true;
}

/** Describes all named segments but the last without reading them. A later start may read them. */
function unreadSegments({ directory }: ReadOptions, names: readonly string[]): Segment[] {
  return names.slice(0, -1).map((name, slot) => ({
    sequence: segmentSequence(name),
    path: join(directory, name),
    lastIndex: segmentFirstIndex(names[slot + 1]!) - 1,
  }));
}

/**
 * Reads and replays segments in order.
 *
 * @param offset where to start in the first segment
 * @returns the newest segment, or undefined if no valid group starts at or after `offset`
 */
function readSegments(
  options: ReadOptions,
  names: readonly string[],
  places: Places,
  replay: Replay,
  offset: number,
): LastSegment | undefined {
  const { segments } = places;
  let last: LastSegment | undefined;
  let scratch: Buffer = Buffer.alloc(0);
  for (const name of names) {
    const path = join(options.directory, name);
    const sequence = segmentSequence(name);
    const before = segments.at(-1);
    if (before !== undefined && sequence !== before.sequence + 1) {
      throw logCorruptFault(
        path,
        undefined,
        `the previous segment, ${before.sequence + 1}, is missing`,
      );
    }
    const from = last === undefined ? offset : 0;
    const bytes = readFile(options.disk, path, scratch, from);
    scratch = bytes.length > scratch.length ? bytes : scratch;
    const head = decodeSegmentHeader(bytes, path, name, options);
    if (last !== undefined) requireCompleteSegment(last, head);
    const start = from === 0 ? undefined : findGroup(bytes, from, head.salt);
    if (from > 0 && start === undefined) return undefined;
    // The unread part of the segment may hold entries up to the next segment's first index.
    const isUnread = from > 0 && names[1] !== undefined;
    segments.push({ sequence, path, lastIndex: isUnread ? segmentFirstIndex(names[1]!) - 1 : 0 });
    const extent = replaySegment(replay, places, { head, path, bytes, start });
    // The first group found is invalid, perhaps torn. Only a longer suffix can tell where the log
    // ends.
    if (extent.nextGroup === start?.group) return undefined;
    last = { head, path, bytes, extent, trailingDataOffset: findTrailingData(bytes, extent) };
  }
  assert(last !== undefined, 'a recovered WAL has a segment');
  return last;
}

/** Throws unless a segment holds all groups before its successor's first, and nothing else. */
function requireCompleteSegment(
  { path, extent, trailingDataOffset }: LastSegment,
  successor: SegmentHeader,
): void {
  if (successor.firstGroup !== extent.nextGroup) {
    const found = `group ${successor.firstGroup} follows in segment ${successor.sequence}`;
    throw logCorruptFault(
      path,
      extent.end,
      `group ${extent.nextGroup} is incomplete, but ${found}`,
    );
  }
  if (trailingDataOffset >= 0)
    throw logCorruptFault(path, trailingDataOffset, 'unexpected data after the last group');
}

function replaySegment(
  replay: Replay,
  { segments, spans }: Places,
  read: Pick<LastSegment, 'head' | 'path' | 'bytes'> & { readonly start: GroupStart | undefined },
): SegmentExtent {
  const { head, path, bytes, start } = read;
  const visit: GroupVisitor = (header, payload, offset) => {
    const fault = replayGroup(replay, header, payload, head.firstIndex);
    if (fault !== undefined) {
      throw logCorruptFault(path, offset + GROUP_HEADER_BYTES + fault.offset, fault.reason);
    }
    updateLastIndexes(segments, replay.supersedesFrom, replay.groupLastIndex);
    const effect = { supersedesFrom: replay.supersedesFrom, lastIndex: replay.groupLastIndex };
    const end = offset + groupBytes(header.payloadBytes);
    spans.add(path, head.salt, offset, end, effect, replay.base.index);
  };
  return readGroups(bytes, head, path, visit, start);
}

/** Clamps the commit index to the log, because it may be written before the entries it covers. */
function clampedHardState(replay: Replay): HardState {
  const { term, vote, commit } = replay.hardState;
  const known = Math.max(replay.base.index, Math.min(commit, replay.lastIndex));
  return { term, vote, commit: known };
}

/**
 * Prepares the newest segment for appending: makes its name, last group and length durable, and
 * zeroes the rest. The data is rewritten because, after a failed sync, the kernel may have marked
 * unwritten pages clean, so a sync alone guarantees nothing. The zero fill written with the last
 * group may also exist only in the page cache, and the length on disk covers only synced data.
 */
function repairTail(
  disk: Disk,
  directory: string,
  places: Places,
  marker: SnapshotMeta,
  last: LastSegment,
): LogEnd {
  const { end, lastOffset, nextGroup } = last.extent;
  const { length } = last.bytes;
  const allocatedBytes = Math.ceil(Math.max(end, length) / WAL_EXTEND_BYTES) * WAL_EXTEND_BYTES;
  const zeroFrom = Math.min(end, length);

  // The last run may have died between a rename and its sync. A power failure would then take the
  // segment's name, and all that is appended to it from now on.
  disk.syncDirectoryNow(directory);
  const file = disk.openNow(last.path);
  const lastGroup = last.bytes.subarray(lastOffset, zeroFrom);
  disk.writeNow(file, [lastGroup, ...zeroPieces(allocatedBytes - zeroFrom)], lastOffset);
  return {
    ...places,
    marker,
    file,
    salt: last.head.salt,
    offset: end,
    allocatedBytes,
    nextGroup,
  };
}

/**
 * Reads a segment, reusing `scratch` if it is large enough, since allocating costs more than
 * reading. The bytes between the segment header and `from` are unspecified.
 */
function readFile(disk: Disk, path: string, scratch: Buffer, from: number): Buffer {
  const file = disk.openNow(path);
  try {
    const sizeBytes = disk.sizeNow(file);
    const target = scratch.length < sizeBytes ? Buffer.allocUnsafe(sizeBytes) : scratch;
    if (from > 0) disk.readNow(file, target.subarray(0, WAL_BLOCK_BYTES), 0);
    const readBytes = disk.readNow(file, target.subarray(from, sizeBytes), from);
    return target.subarray(0, from + readBytes);
  } finally {
    disk.closeNow(file);
  }
}
