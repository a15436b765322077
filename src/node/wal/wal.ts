/**
 * The write-ahead log (WAL) of a running node.
 *
 * Group commit: at most one write is in flight, and records appended meanwhile are batched into the
 * next one. No promise, closure or object is allocated per entry or append.
 *
 * Invariants: the disk has exclusive use of the group in flight; `#written` is what the disk is
 * known to hold and `#appended` is what callers have appended; groups are written in order. After a
 * failed write, nothing more is written: the owner is notified once and stops the node.
 * Limits: ENTRY_DATA_BYTES_MAX per entry. The caller limits the backlog, using pendingBytes.
 */

import { dirname } from 'node:path';
import {
  type Entry,
  FaultKind,
  type HardState,
  type LogIndex,
  NO_NODE,
  NodeFault,
  type SnapshotMeta,
  WAL_BLOCK_BYTES,
  WAL_GROUP_BYTES_MAX,
  WAL_SEGMENT_BYTES,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import type { Disk, FileId } from '../disk/disk.ts';
import { type CreatedSegment, createSegment } from './create-segment.ts';
import {
  addEntry,
  addMarker,
  allocatedAfter,
  createGroup,
  finalizeGroup,
  type Group,
  resetGroup,
} from './group.ts';
import { GroupFlag, groupBytes } from './group-header.ts';
import { MarkerKind } from './records.ts';
import {
  type LogEnd,
  type Recovered,
  type RecoverOptions,
  recoverLog,
  SALT_BOUND,
} from './recover.ts';
import type { SegmentHeader } from './segment-header.ts';
import { removableSegment, type Segment, updateLastIndexes } from './segments.ts';
import { decodeSpan, type Spans } from './spans.ts';

/** The options of openWal. */
export type WalOptions = RecoverOptions & {
  /** Called when all appends up to this ticket are on disk. Never called from within append. */
  readonly onSynced: (ticket: number) => void;
  /** Called if an obsolete segment could not be removed. The next marker causes another attempt. */
  readonly onRemovalFailed?: (path: string, cause: Error) => void;
  /** Called once if the disk fails. Nothing more will be synced, and the node must stop. */
  readonly onFatal: (fault: NodeFault) => void;
};

/** The state of the log, either as written or as appended. */
type Contents = { hardState: HardState; base: SnapshotMeta; lastIndex: LogIndex };

/**
 * The lifecycle of a Wal. A failure in Closing or Finishing leads straight to Closed.
 *
 *   Open --close--> Closing --> Finishing --> Closed
 *   Open --disk error--> Failed --close--> Closed
 */
const WalState = {
  Open: 0,
  /** The disk failed. Appends are accepted, but never written. */
  Failed: 1,
  /** The pending groups are being written. */
  Closing: 2,
  /** The clean-shutdown group has been started. It, or a segment removal, is still in flight. */
  Finishing: 3,
  Closed: 4,
} as const;
type WalState = (typeof WalState)[keyof typeof WalState];

/** Written groups kept for reuse: one is filled while the other is in flight. */
const SPARE_GROUPS_MAX = 2;

/**
 * Recovers or creates the log in a directory. Synchronous, for use at start-up.
 *
 * @throws NodeFault LogMissing, LogCorrupt, LogForeign, LogNewer, DiskFailed
 */
export function openWal(options: WalOptions): { wal: Wal; recovered: Recovered } {
  const { recovered, end } = recoverLog(options);
  const wal = new Wal(options, recovered, end);
  // Recovery read only a tail. The marker records its start, so that the unread segments can go.
  if (recovered.snapshot.index > end.marker.index) wal.markCompacted(recovered.snapshot);
  return { wal, recovered };
}

/** The write-ahead log. Use openWal to create one. */
export class Wal {
  readonly #options: WalOptions;
  readonly #disk: Disk;
  #segmentBytes: number;
  readonly #segments: Segment[];
  readonly #spans: Spans;
  /** The index after which the recovered log starts. */
  readonly #startIndex: LogIndex;
  #file: FileId;
  #salt: number;
  #offset: number;
  #allocatedBytes: number;
  #nextGroup: number;
  readonly #written: Contents;
  readonly #appended: Contents;
  #openGroup: Group = createGroup();
  readonly #full: Group[] = [];
  readonly #spare: Group[] = [];
  #inFlight: Group | undefined;
  #ticket = 0;
  #syncedTicket = 0;
  #syncedIndex: LogIndex;
  #pendingBytes = 0;
  /** The segment whose deletion is in flight. */
  #removing: Segment | undefined;
  /** The marker at which a deletion failed. */
  #failedRemovalBase: SnapshotMeta | undefined;
  #state: WalState = WalState.Open;
  #onClosed: (() => void) | undefined;
  readonly #onWritten = (error: Error | null): void => this.#groupWritten(error);

  constructor(options: WalOptions, recovered: Recovered, end: LogEnd) {
    const { hardState, snapshot, entries } = recovered;
    const contents = { hardState, base: end.marker, lastIndex: snapshot.index + entries.length };
    const { lastIndex } = contents;
    assert(
      end.marker.index <= snapshot.index,
      'the log starts at or after its marker',
      snapshot.index,
    );
    assert((entries.at(-1)?.index ?? lastIndex) === lastIndex, 'recovery leaves no gap', lastIndex);
    assert(hardState.commit >= snapshot.index, 'a marker is committed', hardState.commit);
    assert(hardState.commit <= lastIndex, 'the log holds its committed entries', hardState.commit);
    this.#options = options;
    this.#disk = options.disk;
    this.#segmentBytes = options.segmentBytes ?? WAL_SEGMENT_BYTES;
    this.#segments = end.segments;
    this.#spans = end.spans;
    this.#startIndex = snapshot.index;
    this.#file = end.file;
    this.#salt = end.salt;
    this.#offset = end.offset;
    this.#allocatedBytes = end.allocatedBytes;
    this.#nextGroup = end.nextGroup;
    this.#syncedIndex = hardState.commit;
    this.#written = { ...contents };
    this.#appended = { ...contents };
    this.#removeSegments();
  }

  /** Bytes appended and not yet synced. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** The last index appended, synced or not. */
  get lastIndex(): LogIndex {
    return this.#appended.lastIndex;
  }

  /** The last entry that is on disk and recorded there as committed. The log never loses it. */
  get syncedIndex(): LogIndex {
    return this.#syncedIndex;
  }

  /** The index after which the log starts. */
  get baseIndex(): LogIndex {
    return this.#appended.base.index;
  }

  /** How many segments the log has on disk. */
  get segmentCount(): number {
    return this.#segments.length;
  }

  /** Returns the lowest index after which the synced entries take at most `bytesMax` on disk. */
  startWithin(bytesMax: number): LogIndex {
    return this.#spans.startWithin(bytesMax);
  }

  /**
   * Reads a synced, committed entry and about 1 MiB of those after it. The later ones may since
   * have been overwritten, unless they are committed too.
   *
   * @param done gets no entries if the log was compacted past `from` meanwhile, and an error if the
   *   disk failed or a checksum does not match
   */
  read(from: LogIndex, done: (result: Entry[] | Error) => void): void {
    const span = this.#spans.find(from);
    assert(from > this.baseIndex && span !== undefined, 'the WAL holds the entry', from);
    const bytes = Buffer.allocUnsafeSlow(span.end - span.offset);
    this.#disk.read(span.path, bytes, span.offset, (error) => {
      // The segment may have been deleted during the read, which is no disk failure.
      if (from <= this.baseIndex) return done([]);
      let result: Entry[] | Error;
      try {
        result = error ?? decodeSpan(span, bytes, from);
      } catch (cause) {
        if (!(cause instanceof NodeFault)) throw cause;
        result = cause;
      }
      done(result);
    });
  }

  /**
   * Lowers the size at which a new segment begins, so that trimming frees disk space sooner.
   *
   * @param bytesMax infinity restores the configured size
   */
  limitSegments(bytesMax: number): void {
    this.#segmentBytes = Math.min(bytesMax, this.#options.segmentBytes ?? WAL_SEGMENT_BYTES);
  }

  /**
   * Appends the hard state and entries of a Ready. The entries may overwrite a suffix of the log.
   *
   * @param hardState its commit index must not cover an entry that this call overwrites
   * @param entries consecutive; retained until they are synced
   * @param mustSync false if only the commit index changed; it is then written, and its ticket
   *   confirmed, with the next group
   * @returns a ticket; the data is durable once onSynced reports this or a higher number
   */
  append(hardState: HardState | undefined, entries: readonly Entry[], mustSync: boolean): number {
    assert(!this.#isCloseRequested, 'a closed WAL is not written to');
    const appended = this.#appended;
    const { term, vote, commit } = appended.hardState;
    if (hardState !== undefined) {
      assert(hardState.term >= term, 'terms never decrease', hardState.term);
      const keepsVote = hardState.term > term || vote === NO_NODE || hardState.vote === vote;
      assert(keepsVote, 'a vote is never changed within its term', vote, hardState.vote);
      appended.hardState = hardState;
    }
    const first = entries[0];
    if (first !== undefined) {
      assert(first.index > appended.base.index, 'a marker is never overwritten', first.index);
      assert(first.index <= appended.lastIndex + 1, 'the log has no gap', first.index);
      const isKept = first.index > Math.min(commit, appended.lastIndex);
      assert(isKept, 'a committed entry is never overwritten', first.index, commit);
      const overwrites = first.index <= appended.lastIndex;
      this.#addEntries(entries, first.index);
      if (overwrites) this.#pinHardState();
    }
    return this.#issueTicket(mustSync);
  }

  /** Like append, but the term may decrease. Used to force a new single-member cluster. */
  appendForced(hardState: HardState, entries: readonly Entry[]): number {
    this.#openGroup.flags = GroupFlag.Forced;
    this.#appended.hardState = hardState;
    return this.append(hardState, entries, true);
  }

  /**
   * Restarts the log after a snapshot from the leader, discarding all entries. The store must
   * already hold the snapshot. Segments that are no longer needed are deleted.
   *
   * @returns a ticket, as append does
   */
  saveSnapshot(meta: SnapshotMeta): number {
    assert(!this.#isCloseRequested, 'a closed WAL is not written to');
    assert(meta.index >= this.#appended.base.index, 'marker indexes never decrease', meta.index);
    this.#addMarker(MarkerKind.Snapshot, meta);
    this.#appended.lastIndex = meta.index;
    this.#pinHardState();
    return this.#issueTicket(true);
  }

  /**
   * Compacts the log up to `meta.index`, which the store must have flushed. Later entries remain.
   * Once the marker is synced, obsolete segments are deleted, but never the current one.
   *
   * @param meta the term of the entry at `index`, and the configuration as of it
   * @returns a ticket, as append does
   */
  markCompacted(meta: SnapshotMeta): number {
    assert(!this.#isCloseRequested, 'a closed WAL is not written to');
    assert(meta.index >= this.#appended.base.index, 'marker indexes never decrease', meta.index);
    assert(
      meta.index <= this.#appended.lastIndex,
      'a compaction marker is within the log',
      meta.index,
    );
    if (meta.index > this.#appended.base.index) this.#addMarker(MarkerKind.Compaction, meta);
    return this.#issueTicket(true);
  }

  /** Syncs pending records, writes a clean-shutdown group, closes the file, then calls back. */
  close(onClosed: () => void): void {
    assert(!this.#isCloseRequested, 'the WAL is closed only once');
    this.#onClosed = onClosed;
    if (this.#state === WalState.Failed) {
      this.#finishClosing();
      return;
    }
    this.#state = WalState.Closing;
    this.#pump();
  }

  get #isCloseRequested(): boolean {
    return this.#state !== WalState.Open && this.#state !== WalState.Failed;
  }

  get #mayUseDisk(): boolean {
    return this.#state !== WalState.Failed && this.#state !== WalState.Closed;
  }

  #addEntries(entries: readonly Entry[], firstIndex: LogIndex): void {
    let group = this.#openGroup;
    let sizeBytes = group.payloadBytes;
    for (let slot = 0; slot < entries.length; slot += 1) {
      const entry = entries[slot]!;
      assert(entry.index === firstIndex + slot, 'entries have no gap', entry.index);
      if (group.payloadBytes >= WAL_GROUP_BYTES_MAX) {
        this.#pendingBytes += group.payloadBytes - sizeBytes;
        group = this.#rotateGroup();
        sizeBytes = 0;
      }
      addEntry(group, entry);
    }
    this.#pendingBytes += group.payloadBytes - sizeBytes;
    this.#appended.lastIndex = firstIndex + entries.length - 1;
  }

  /**
   * Keeps later hard states out of the groups ahead of an overwrite or a snapshot. A later commit
   * index may cover the new entries. A crash after such a group would leave it on disk with the old
   * entries, and the member would apply those.
   */
  #pinHardState(): void {
    const { hardState } = this.#appended;
    // The group in flight has no header yet if it waits for a new segment.
    if (this.#inFlight !== undefined) this.#inFlight.hardState ??= hardState;
    for (const group of this.#full) group.hardState ??= hardState;
  }

  #addMarker(kind: MarkerKind, meta: SnapshotMeta): void {
    const group =
      this.#openGroup.payloadBytes >= WAL_GROUP_BYTES_MAX ? this.#rotateGroup() : this.#openGroup;
    const sizeBytes = group.payloadBytes;
    addMarker(group, kind, meta);
    this.#pendingBytes += group.payloadBytes - sizeBytes;
    this.#appended.base = meta;
  }

  #issueTicket(mustSync: boolean): number {
    this.#ticket += 1;
    // Only the last group of a split append has the ticket, so no part is confirmed early.
    this.#openGroup.ticket = this.#ticket;
    if (mustSync) {
      this.#openGroup.mustSync = true;
      this.#pump();
    }
    return this.#ticket;
  }

  #rotateGroup(): Group {
    this.#openGroup.mustSync = true;
    this.#full.push(this.#openGroup);
    this.#openGroup = this.#spare.pop() ?? createGroup();
    return this.#openGroup;
  }

  /** Starts the next write, if there is something to write and no write is in flight. */
  #pump(): void {
    if (this.#inFlight !== undefined || !this.#mayUseDisk) return;
    if (this.#full.length === 0 && this.#openGroup.mustSync) this.#rotateGroup();
    const group = this.#full.shift();
    if (group !== undefined) {
      this.#start(group, group.flags);
    } else if (this.#state === WalState.Closing) {
      this.#state = WalState.Finishing;
      this.#rotateGroup();
      // With a valid group after it, corruption of the last real group cannot pass for a torn
      // write.
      this.#start(this.#full.pop()!, GroupFlag.CleanShutdown);
    } else if (this.#state === WalState.Finishing && this.#removing === undefined) {
      assert(this.#syncedTicket === this.#ticket, 'a clean shutdown syncs every append');
      this.#finishClosing();
    }
  }

  #start(group: Group, flags: number): void {
    assert(this.#inFlight === undefined, 'one group is written at a time');
    assert(group !== this.#openGroup, 'nothing is appended to a group in flight');
    this.#inFlight = group;
    const endRecordBytes = WAL_BLOCK_BYTES;
    const fits =
      this.#offset + groupBytes(group.payloadBytes) + endRecordBytes <= this.#segmentBytes;
    // A new segment repeats the latest marker, which may precede the tail that recovery has read.
    // The marker that openWal adds therefore goes into the current segment, even if that is full.
    const isMarkerPending = this.#written.base.index < this.#startIndex;
    if (fits || isMarkerPending) this.#write(group, flags);
    else this.#rollOver(group, flags);
  }

  #write(group: Group, flags: number): void {
    assert(this.#offset % WAL_BLOCK_BYTES === 0, 'a write touches no synced block', this.#offset);
    assert(this.#offset <= this.#allocatedBytes, 'a segment has no hole', this.#offset);
    const hardState = group.hardState ?? this.#appended.hardState;
    const pieces = finalizeGroup(group, {
      group: this.#nextGroup,
      flags,
      hardState,
      offset: this.#offset,
      salt: this.#salt,
      allocatedBytes: this.#allocatedBytes,
    });
    this.#written.hardState = hardState;
    this.#disk.write(this.#file, pieces, this.#offset, this.#onWritten);
  }

  #groupWritten(error: Error | null): void {
    const group = this.#inFlight;
    assert(group !== undefined, 'a completed write has a group in flight');
    if (error !== null) {
      this.#fail(error, 'a write to the WAL failed', this.#offset);
      return;
    }
    const offset = this.#offset;
    this.#offset += groupBytes(group.payloadBytes);
    this.#allocatedBytes = allocatedAfter(this.#offset, this.#allocatedBytes);
    this.#nextGroup += 1;
    this.#pendingBytes -= group.payloadBytes;
    if (group.lastIndex >= 0) this.#written.lastIndex = group.lastIndex;
    this.#syncedIndex = Math.min(this.#written.hardState.commit, this.#written.lastIndex);
    updateLastIndexes(this.#segments, group.supersedesFrom, group.lastIndex);
    if (group.base !== undefined) this.#written.base = group.base;
    const { path } = this.#segments.at(-1)!;
    this.#spans.add(path, this.#salt, offset, this.#offset, group, this.#written.base.index);
    const { ticket } = group;
    this.#checkWritten(ticket);
    resetGroup(group);
    if (this.#spare.length < SPARE_GROUPS_MAX) this.#spare.push(group);
    this.#inFlight = undefined;

    this.#removeSegments();
    // Start the next write first, so that it runs while the owner handles this completion.
    this.#pump();
    if (ticket > 0) this.#options.onSynced(ticket);
  }

  /** Checks what a completed write has made durable, before the owner relies on it. */
  #checkWritten(ticket: number): void {
    const { base, lastIndex } = this.#written;
    assert(ticket === 0 || ticket > this.#syncedTicket, 'tickets are synced in order', ticket);
    this.#syncedTicket = Math.max(this.#syncedTicket, ticket);
    assert(base.index <= lastIndex, 'a marker is written after its entries', base.index, lastIndex);
    const hasMore = this.#full.length > 0 || this.#openGroup.payloadBytes > 0;
    assert(hasMore ? this.#pendingBytes >= 0 : this.#pendingBytes === 0, 'pending bytes add up');
    assert(hasMore || lastIndex === this.#appended.lastIndex, 'no entry is left out', lastIndex);
  }

  /**
   * Creates the next segment and writes `group` to it. The old segment gets its end-of-segment
   * record only after the new one has its final name, so that record without a successor means
   * corruption.
   */
  #rollOver(group: Group, flags: number): void {
    const { clusterId, nodeId, directory, randomBelow } = this.#options;
    const newest = this.#segments.at(-1);
    assert(newest !== undefined, 'the WAL has a segment');
    const head: SegmentHeader = {
      clusterId,
      nodeId,
      salt: randomBelow(SALT_BOUND),
      sequence: newest.sequence + 1,
      firstIndex: this.#written.lastIndex + 1,
      firstGroup: this.#nextGroup,
    };
    // The opening group repeats what is written, not what is appended: recovery checks it against
    // the end of the previous segment.
    createSegment(this.#disk, directory, head, this.#written, (error, created) => {
      if (error !== null) return this.#fail(error, 'a WAL segment could not be created');
      this.#writeEndRecord(() => {
        this.#switchSegment(created);
        this.#write(group, flags);
      });
    });
  }

  /** Writes the end-of-segment record to the current segment. */
  #writeEndRecord(then: () => void): void {
    const endRecord = createGroup();
    const pieces = finalizeGroup(endRecord, {
      group: this.#nextGroup,
      flags: GroupFlag.EndOfSegment,
      hardState: this.#written.hardState,
      offset: this.#offset,
      salt: this.#salt,
      allocatedBytes: this.#allocatedBytes,
    });
    this.#disk.write(this.#file, pieces, this.#offset, (error) => {
      if (error === null) then();
      else this.#fail(error, 'a WAL segment could not be closed', this.#offset);
    });
  }

  #switchSegment({ head, path, file, initialContent }: CreatedSegment): void {
    assert(head.sequence === this.#segments.at(-1)!.sequence + 1, 'segments are consecutive', path);
    assert(head.firstGroup === this.#nextGroup, 'groups are consecutive across segments', path);
    this.#disk.closeNow(this.#file);
    this.#segments.push({ sequence: head.sequence, path, lastIndex: 0 });
    this.#file = file;
    this.#salt = head.salt;
    this.#offset = initialContent.end;
    this.#allocatedBytes = initialContent.allocatedBytes;
    this.#nextGroup = head.firstGroup + 1;
  }

  /** Deletes obsolete segments one at a time, oldest first, so that a crash leaves no gap. */
  #removeSegments(): void {
    if (this.#removing !== undefined || !this.#mayUseDisk) return;
    // Only a synced marker counts. After a crash, an unsynced one would not explain the missing
    // entries, and the WAL would be corrupt.
    const { base } = this.#written;
    const segment = removableSegment(this.#segments, base);
    // A failed deletion waits for the next marker, or it would be repeated in a tight loop.
    if (segment === undefined || base === this.#failedRemovalBase) return;
    this.#removing = segment;
    this.#segments.shift();
    assert(this.#segments.length > 0, 'the open segment is never removed', segment.path);
    this.#disk.remove(segment.path, (error) => {
      this.#removing = undefined;
      // The directory is no longer the member's, so its next write would go astray too.
      if (error instanceof NodeFault)
        return this.#fail(error, 'a WAL segment could not be removed');
      if (error !== null) {
        this.#segments.unshift(segment);
        this.#failedRemovalBase = base;
        this.#options.onRemovalFailed?.(segment.path, error);
      }
      this.#removeSegments();
      if (this.#isCloseRequested) this.#pump();
    });
  }

  #fail(cause: Error, what: string, offset?: number): void {
    if (!this.#mayUseDisk) return;
    const wasClosing = this.#isCloseRequested;
    this.#state = wasClosing ? WalState.Closed : WalState.Failed;
    const path = this.#segments.at(-1)?.path ?? dirname(this.#options.directory);
    const remedy = 'free disk space or fix the disk, then restart the node';
    const where = { path, remedy, cause, ...(offset === undefined ? {} : { offset }) };
    const failure = new NodeFault(FaultKind.DiskFailed, `${what}: ${cause.message}`, where);
    // Report first: closing a file on a failed disk may throw, and the owner would never learn.
    this.#options.onFatal(cause instanceof NodeFault ? cause : failure);
    if (wasClosing) this.#finishClosing();
  }

  #finishClosing(): void {
    this.#state = WalState.Closed;
    this.#disk.closeNow(this.#file);
    this.#onClosed?.();
  }
}
