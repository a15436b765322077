/**
 * Builds a group (one batch of WAL records) in memory. Records are encoded into chunks that are
 * passed to a single write without further copying.
 *
 * Invariants: after finalizeGroup, the disk owns the group until the write completes, and only then
 * is it reset. Data is copied once, into a chunk. Large data is passed to the write by reference
 * instead, which is safe because entry data is immutable.
 */

import {
  ENTRY_DATA_BYTES_MAX,
  ENTRY_OVERHEAD_BYTES,
  type Entry,
  type HardState,
  type LogIndex,
  type SnapshotMeta,
  WAL_BLOCK_BYTES,
  WAL_EXTEND_BYTES,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { crc32 } from '../../base/crc32.ts';
import { writeCounter } from './counter.ts';
import { encodeGroupHeader, GROUP_HEADER_BYTES, GroupFlag, groupBytes } from './group-header.ts';
import { encodeMarker, MarkerKind } from './records.ts';
import { countBlankSectors } from './sectors.ts';

/** A batch of WAL records that is being filled, being written, or waiting for reuse. */
export type Group = {
  /** The finished parts of the group, in order: slices of chunks, or large data by reference. */
  readonly pieces: Buffer[];
  /** The first chunk, which starts with the header and is reused after a reset. */
  readonly firstChunk: Buffer;
  readonly firstChunkView: DataView;
  /** The chunk being filled, from `sliceStart` (not yet in `pieces`) to `used`. */
  chunk: Buffer;
  view: DataView;
  sliceStart: number;
  used: number;
  payloadBytes: number;
  /** The GroupFlag bits to write with this group. */
  flags: number;
  /** The latest ticket whose records are all in this group or earlier ones. */
  ticket: number;
  /** Whether a caller is waiting for this group to be synced. */
  mustSync: boolean;
  /** This group supersedes earlier groups' entries from this index on; Infinity if none. */
  supersedesFrom: LogIndex;
  /** The log's last index after this group, or -1 if the group does not change it. */
  lastIndex: LogIndex;
  /** The latest marker in this group. */
  base: SnapshotMeta | undefined;
  /** The hard state to write with this group; undefined for the latest one. */
  hardState: HardState | undefined;
};

/** The position and header fields with which a group is written. */
export type GroupPlacement = {
  readonly group: number;
  readonly flags: number;
  readonly hardState: HardState;
  readonly offset: number;
  readonly salt: number;
  /** How many bytes of the segment have been written, as groups or as zero fill. */
  readonly allocatedBytes: number;
};

/** The unit of memory allocation. A typical group fits in one chunk. */
const CHUNK_BYTES = 1024 * 1024;

/** Data of at least this size is written by reference instead of being copied. */
const BY_REFERENCE_BYTES = 32 * 1024;

/** Zeros for padding and for extending a segment. */
const ZEROS = Buffer.alloc(WAL_EXTEND_BYTES);

/** Creates an empty group. */
export function createGroup(): Group {
  const firstChunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
  const view = new DataView(firstChunk.buffer, firstChunk.byteOffset, firstChunk.length);
  const group: Group = {
    pieces: [],
    firstChunk,
    firstChunkView: view,
    chunk: firstChunk,
    view,
    sliceStart: 0,
    used: 0,
    payloadBytes: 0,
    flags: GroupFlag.None,
    ticket: 0,
    mustSync: false,
    supersedesFrom: Number.POSITIVE_INFINITY,
    lastIndex: -1,
    base: undefined,
    hardState: undefined,
  };
  resetGroup(group);
  return group;
}

/** Empties a group for reuse after it has been written. */
export function resetGroup(group: Group): void {
  group.pieces.length = 0;
  group.chunk = group.firstChunk;
  group.view = group.firstChunkView;
  group.sliceStart = 0;
  group.used = GROUP_HEADER_BYTES;
  group.payloadBytes = 0;
  group.flags = GroupFlag.None;
  group.ticket = 0;
  group.mustSync = false;
  group.supersedesFrom = Number.POSITIVE_INFINITY;
  group.lastIndex = -1;
  group.base = undefined;
  group.hardState = undefined;
}

/** Adds an entry. Large data is held by reference until the group is written. */
export function addEntry(group: Group, entry: Entry): void {
  const { data, index } = entry;
  const sizeBytes = data.length;
  assert(sizeBytes <= ENTRY_DATA_BYTES_MAX, 'an entry is within its size limit', sizeBytes);
  const byReference = sizeBytes >= BY_REFERENCE_BYTES;
  const needed = byReference ? ENTRY_OVERHEAD_BYTES : ENTRY_OVERHEAD_BYTES + sizeBytes;
  if (group.chunk.length - group.used < needed) allocateChunk(group);

  const { view, used } = group;
  view.setUint8(used, entry.type);
  view.setUint32(used + 1, sizeBytes);
  writeCounter(view, used + 5, entry.term);
  writeCounter(view, used + 13, index);
  if (!byReference) group.chunk.set(data, used + ENTRY_OVERHEAD_BYTES);
  group.used = used + needed;
  if (byReference) {
    endSlice(group);
    group.pieces.push(data);
  }
  group.payloadBytes += ENTRY_OVERHEAD_BYTES + sizeBytes;
  if (index < group.supersedesFrom) group.supersedesFrom = index;
  group.lastIndex = index;
}

/** Adds a snapshot or compaction marker. */
export function addMarker(group: Group, kind: MarkerKind, meta: SnapshotMeta): void {
  const bytes = encodeMarker(kind, meta);
  if (group.chunk.length - group.used < bytes.length) allocateChunk(group);
  group.chunk.set(bytes, group.used);
  group.used += bytes.length;
  group.payloadBytes += bytes.length;
  group.base = meta;
  if (kind === MarkerKind.Snapshot) {
    group.supersedesFrom = 0;
    group.lastIndex = meta.index;
  }
}

/**
 * Finalizes a group for writing at `placement`: adds the header, checksums and padding, plus zero
 * fill that extends the segment if the group ends past the allocated size.
 *
 * @returns the buffers to write; they belong to the group and are valid until it is reset
 */
export function finalizeGroup(group: Group, placement: GroupPlacement): readonly Buffer[] {
  endSlice(group);
  const { pieces } = group;
  const first = pieces[0];
  assert(first !== undefined, 'a group starts with its header');
  let payloadCrc = crc32(first.subarray(GROUP_HEADER_BYTES));
  for (let slot = 1; slot < pieces.length; slot += 1) payloadCrc = crc32(pieces[slot]!, payloadCrc);
  encodeGroupHeader(
    first,
    group.firstChunkView,
    {
      group: placement.group,
      payloadBytes: group.payloadBytes,
      payloadCrc,
      flags: placement.flags,
      hardState: placement.hardState,
      blankSectors: countBlankSectors(pieces),
    },
    placement.offset,
    placement.salt,
  );
  const groupEnd = placement.offset + groupBytes(group.payloadBytes);
  const allocated = allocatedAfter(groupEnd, placement.allocatedBytes);
  const writeEnd = allocated > placement.allocatedBytes ? allocated : groupEnd;
  addZeros(group, writeEnd - placement.offset - GROUP_HEADER_BYTES - group.payloadBytes);
  return pieces;
}

/** Returns a segment's allocated size after a write that ends at `end`. */
export function allocatedAfter(end: number, allocatedBytes: number): number {
  if (end <= allocatedBytes) return allocatedBytes;
  return Math.ceil(end / WAL_EXTEND_BYTES) * WAL_EXTEND_BYTES;
}

/** Returns `sizeBytes` of zeros. The buffers are shared and must not be modified. */
export function zeroPieces(sizeBytes: number): Buffer[] {
  const pieces: Buffer[] = [];
  for (let left = sizeBytes; left > 0; left -= ZEROS.length) {
    pieces.push(ZEROS.subarray(0, Math.min(left, ZEROS.length)));
  }
  return pieces;
}

function addZeros(group: Group, zeroBytes: number): void {
  // Short padding fits after the only slice. Writing one buffer is cheaper than writev.
  if (
    group.pieces.length === 1 &&
    zeroBytes <= Math.min(WAL_BLOCK_BYTES, CHUNK_BYTES - group.used)
  ) {
    group.firstChunk.fill(0, group.used, group.used + zeroBytes);
    group.pieces[0] = group.firstChunk.subarray(0, group.used + zeroBytes);
    return;
  }
  group.pieces.push(...zeroPieces(zeroBytes));
}

function endSlice(group: Group): void {
  if (group.used === group.sliceStart) return;
  group.pieces.push(group.chunk.subarray(group.sliceStart, group.used));
  group.sliceStart = group.used;
}

function allocateChunk(group: Group): void {
  endSlice(group);
  group.chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
  group.view = new DataView(group.chunk.buffer, group.chunk.byteOffset, CHUNK_BYTES);
  group.sliceStart = 0;
  group.used = 0;
}
