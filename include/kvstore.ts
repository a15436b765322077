/**
 * The key-value store: the interface of the replicated state machine.
 *
 * The data model is etcd v3's: a flat, ordered, binary key space. Every write transaction creates
 * one revision, which stays readable until it is compacted. The store is independent of Raft and
 * networking: it applies requests deterministically in the order given, and serves reads.
 */

import type { AlarmRequest, AlarmResult, StoredAlarm } from './alarms.ts';
import type { Auth, AuthResult, KeySpan } from './auth.ts';
import type { ByteMap, DefragmentControl, ScrubStep, StoreSize, TableSize } from './byte-map.ts';
import type { CopyResult, StoreCopy } from './copy.ts';
import type { Deletions, PendingDeletion } from './deletion.ts';
import type { DowngradeRequest, DowngradeResult } from './downgrade.ts';
import type { ErrorCode } from './errors.ts';
import type {
  CompactRequest,
  CompactResult,
  DeleteRangeRequest,
  DeleteRangeResult,
  LongRead,
  PairSink,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  TxnRequest,
  TxnResult,
} from './key-values.ts';
import type {
  ExpireRequest,
  Lease,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseGrantResult,
  LeaseList,
  LeaseRevokeRequest,
  LeaseRevokeResult,
} from './lease.ts';
import type { PassPosition, PassProgress } from './progress.ts';
import type { Quotas } from './quotas.ts';
import type { Configuration, LogIndex, Term } from './raft.ts';
import type { TimesRequest, TimesResult } from './revision-times.ts';
import type { HistoryStep } from './room.ts';
import type {
  Session,
  SessionEndRequest,
  SessionEndResult,
  SessionHeader,
  SessionListResult,
  SessionOpenRequest,
  SessionOpenResult,
} from './session.ts';
import type { Ancestor } from './standing.ts';
import type { StoreCorruption } from './store-corruption.ts';
import type { UsagePage, UsageRequest } from './usage.ts';
import type { V2Result, V2Tree } from './v2.ts';
import type { WatchHub } from './watch.ts';

export * from './alarms.ts';
export * from './auth.ts';
export * from './byte-map.ts';
export * from './copy.ts';
export * from './deletion.ts';
export * from './downgrade.ts';
export * from './key-values.ts';
export * from './lease.ts';
export * from './progress.ts';
export * from './quotas.ts';
export * from './revision-times.ts';
export * from './session.ts';
export * from './store-corruption.ts';
export * from './usage.ts';
export * from './v2.ts';
export * from './watch.ts';

/** The log position of the state. It is stored with the state, so the two cannot disagree. */
export type AppliedPosition = {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
};

/** The compact revision of a store that was never compacted. Even revision 0 is above it. */
export const NEVER_COMPACTED = -1;

/**
 * The store's disk failed, or its data is unusable. Fatal to the node. The message names the path
 * and the remedy.
 */
export class StoreError extends Error {
  override readonly name = 'StoreError';
  /** The affected file or directory. */
  readonly path: string;

  constructor(message: string, path: string, options?: ErrorOptions) {
    super(message, options);
    this.path = path;
  }
}

/** The store's file is so corrupt that it cannot be opened. */
export class CorruptStoreError extends StoreError {}

/**
 * Unflushed bytes that trigger a flush at the latest: about 40,000 writes of 256 bytes. Larger
 * flushes write fewer bytes per key (see docs/internals/storage.md#layers), but leave more for the
 * first scan to process.
 */
export const FLUSH_BYTES = 16 * 1024 * 1024;

/**
 * Milliseconds that a flush should take under sustained load. A member sizes its flushes for this.
 * Longer flushes delay WAL syncs for longer, and shorter ones write more pages per key.
 */
export const FLUSH_TARGET_MS = 1_500;

/**
 * The smallest size that a member limits its flushes to. On a disk with slow syncs, smaller flushes
 * would be no faster.
 */
export const FLUSH_BUDGET_BYTES_MIN = 2 * 1024 * 1024;

/**
 * The smallest size that a member limits its flushes to while they are fast, so that a burst after
 * a quiet period is not slowed down.
 */
export const FLUSH_BUDGET_BYTES_START = 8 * 1024 * 1024;

/**
 * Unflushed bytes at which the caller pauses applying until the flush in progress completes. This
 * happens when the store's disk cannot keep up with the log.
 */
export const UNFLUSHED_BYTES_MAX = 2 * FLUSH_BYTES;

/**
 * Maximum size of the cache of values that range reads returned recently: about 25,000 objects. A
 * quiet server empties it.
 */
export const RECENT_BYTES_MAX = 32 * 1024 * 1024;

/** Milliseconds after which unflushed writes are flushed, unless more keep arriving. */
export const FLUSH_MS = 500;

/** Replaces FLUSH_MS while many writes keep arriving, so that more of them share each page. */
export const FLUSH_BUSY_MS = 2_000;

/** Replaces FLUSH_MS while writes keep arriving and add up to less than FLUSH_BUDGET_BYTES_MIN. */
export const FLUSH_TRICKLE_MS = 15_000;

/**
 * How many more revisions a flush may remove than it writes. Compaction thus outruns any writes.
 * A removal takes a few unflushed bytes, but may dirty a whole page, and LMDB keeps the memory of
 * its largest transaction. This many pages take 32 MiB.
 */
export const FLUSH_REMOVALS_MAX = 8_192;

/** Maximum revisions visited per compaction step, which takes 1 to 2 ms. */
export const COMPACT_STEP_REVISIONS_MAX = 250;

/**
 * Bytes of revisions after which a compaction step stops early. Values may be large and may have to
 * be read from disk.
 */
export const COMPACT_STEP_BYTES_MAX = 256 * 1024;

/** Maximum bytes of one chunk of a snapshot stream. */
export const SNAPSHOT_CHUNK_BYTES = 256 * 1024;

/**
 * A snapshot being exported. Writes continue meanwhile. It pins space in the store's file until it
 * is closed.
 */
export type SnapshotReader = {
  /** The last log entry included in the snapshot. */
  readonly applied: AppliedPosition;
  /** The store's revision at that entry. */
  readonly revision: number;
  /** The size of each table. */
  readonly sizes: readonly TableSize[];
  /** Returns where `next` continues, if it has more to read. */
  readonly position: () => PassPosition | undefined;
  /**
   * Returns the next chunk of up to SNAPSHOT_CHUNK_BYTES, or undefined at the end. The caller owns
   * the buffer, and may supply one of that size. Takes about 1 ms.
   */
  readonly next: (buffer?: Buffer) => Buffer | undefined;
  /** Returns the CRC-32 of the chunks that `next` has returned since the start or `rewind`. */
  readonly checksum: () => number;
  /** Returns how much `next` has read. */
  readonly progress: () => PassProgress;
  /** Makes `next` start again at the first chunk. */
  readonly rewind: () => void;
  /** Releases the snapshot, whether or not it was read to the end. */
  readonly close: () => void;
};

/** What a backup records of its member, besides the store. */
export type BackupOrigin = {
  /** The histories from which the member's own was forced or restored, oldest first. */
  readonly ancestors: readonly Ancestor[];
};

/** A summary of a snapshot's contents. */
export type SnapshotInfo = {
  /** The last log entry included in the snapshot. */
  readonly applied: AppliedPosition;
  readonly revision: number;
  /** The oldest readable revision; NEVER_COMPACTED if there was no compaction. */
  readonly compactRevision: number;
  readonly keyCount: number;
  /** CRC-32 of keys, revisions, deletions and leases, in order. */
  readonly hash: number;
};

/**
 * In place of an amount to add to the revision: only skip ahead by the clock, and keep the history
 * (src/kvstore/writes/skip-revisions.ts). It is the default of a restore and of a force. They also
 * skip after adding an amount, which is thus a minimum. Only the amount 0 keeps the revisions.
 */
export const BUMP_BY_CLOCK = -1;

/** Changes to make when a store is restored from a snapshot. */
export type SnapshotChanges = {
  readonly configuration: Configuration;
  /** The amount to add to the snapshot's revision, or BUMP_BY_CLOCK. */
  readonly bumpRevision: number;
  /** Mark all earlier revisions as compacted, so that watches on them are cancelled. */
  readonly marksCompacted: boolean;
  /** The new cluster is a copy (copy.ts). Otherwise it is writable, whatever the snapshot was. */
  readonly isCopy?: boolean;
};

/** A snapshot being received while the current store keeps serving. */
export type SnapshotWriter = {
  /**
   * Writes the next chunk, of any size, and takes ownership of it. Resolves when the next chunk may
   * be written. Rejects if the data is corrupt.
   */
  readonly write: (chunk: Buffer) => Promise<void>;
  /** Returns the CRC-32 of the chunks, once the last one has been written. */
  readonly checksum: () => number;
  /** Returns how much has been written of a snapshot whose tables have these sizes. */
  readonly progress: (sizes: readonly TableSize[]) => PassProgress;
  /**
   * Verifies that the snapshot is complete, makes it durable and returns its log position.
   * Store.installSnapshot then swaps it in.
   */
  readonly finish: () => Promise<AppliedPosition>;
  /** Aborts the import and discards the received data. */
  readonly abort: () => Promise<void>;
};

/** The result of applying a write. */
export type WriteResult =
  | PutResult
  | DeleteRangeResult
  | PendingDeletion
  | CompactResult
  | TxnResult
  | LeaseGrantResult
  | LeaseRevokeResult
  | SessionOpenResult
  | SessionEndResult
  | AlarmResult
  | DowngradeResult
  | CopyResult
  | AuthResult
  | V2Result;

/** A checksum of the history of keys (etcd HashKV). */
export type HashResult = {
  /** The last revision included in the hash. */
  readonly revision: number;
  /** The compact revision; NEVER_COMPACTED if there was no compaction. */
  readonly compactRevision: number;
  /** 32 bits. */
  readonly hash: number;
};

/**
 * One member's store, which applies committed entries and serves reads. Methods are synchronous
 * unless they return a promise.
 *
 * A single caller applies writes in log order. A rejected write returns an error code, which is
 * part of the replicated result. After applying each entry, the caller calls setApplied in the same
 * event-loop iteration, so that state and log position are flushed together.
 *
 * Durability comes from the log, not the store. A restart replays the log from durableApplied(), so
 * the log may be truncated only up to that index.
 */
export type Store = {
  /** Applies a put that passed checkRequest. */
  readonly put: (request: PutRequest) => PutResult | ErrorCode;
  /** Applies a deletion that passed checkRequest: all keys in one revision. */
  readonly deleteRange: (
    request: DeleteRangeRequest,
  ) => DeleteRangeResult | PendingDeletion | ErrorCode;
  /** Applies a compaction. Reads of older revisions fail from now on; compactStep removes them. */
  readonly compact: (request: CompactRequest) => CompactResult | ErrorCode;
  /**
   * Does a few milliseconds of the reading that the next entry's transaction needs, and changes
   * nothing. Call it with the same object until it returns true; `txn` then takes bounded time.
   */
  readonly prepareTxn: (request: TxnRequest) => boolean;
  /**
   * Applies a transaction that passed checkRequest, atomically and in one revision. It may leave
   * deletions in progress.
   */
  readonly txn: (request: TxnRequest) => TxnResult | ErrorCode;
  /** Applies a lease grant. The id must not be 0n. */
  readonly leaseGrant: (request: LeaseGrantRequest) => LeaseGrantResult | ErrorCode;
  /** Applies a lease revocation, deleting all attached keys in one revision. */
  readonly leaseRevoke: (request: LeaseRevokeRequest) => LeaseRevokeResult | ErrorCode;
  /** Applies a lease checkpoint, skipping leases that no longer exist. */
  readonly leaseCheckpoint: (request: LeaseCheckpointRequest) => void;
  /** Raises the cluster version. A version below the current one has no effect. */
  readonly raiseClusterVersion: (version: number) => void;
  /** Returns the cluster version: the protocol version that all members support. */
  readonly clusterVersion: () => number;
  /** Validates, enables or cancels a downgrade of the cluster version. */
  readonly downgrade: (request: DowngradeRequest) => DowngradeResult | ErrorCode;
  /** Returns true if a downgrade is in progress, as far as this member knows. */
  readonly isDowngrading: () => boolean;
  /** The state of a migration into this cluster. */
  readonly copy: StoreCopy;
  /** Applies the expiry of leases and sessions. */
  readonly expire: (request: ExpireRequest) => void;
  /** Raises or disarms an alarm. Raising one for a non-member returns MemberNotFound. */
  readonly setAlarm: (request: AlarmRequest) => AlarmResult | ErrorCode;
  /** Opens a session, whose id is the index of the entry being applied. */
  readonly sessionOpen: (request: SessionOpenRequest) => SessionOpenResult | ErrorCode;
  /** Ends a session if it exists. */
  readonly sessionEnd: (request: SessionEndRequest) => SessionEndResult;
  /**
   * Applies a session write at most once. A duplicate returns the cached result of the first
   * attempt, even if that was an error.
   */
  readonly once: (
    sessionHeader: SessionHeader,
    apply: () => WriteResult | ErrorCode,
  ) => WriteResult | ErrorCode;
  /**
   * Reads a range synchronously. The returned buffers may be retained but must not be modified.
   * @param bytesMax maximum bytes of keys and values; a larger result fails with ReplyTooLarge
   */
  readonly range: (request: RangeRequest, bytesMax?: number) => RangeResult | ErrorCode;
  /**
   * Like `range`, but does only one event-loop iteration's worth of work. If more remains, returns
   * a LongRead for the caller to continue.
   * @param parts ordered, disjoint subranges; keys outside them are treated as nonexistent (see
   *   Auth.readableParts)
   * @param sink receives the pairs of a key range, in place of the result's `kvs`
   */
  readonly beginRange: (
    request: RangeRequest,
    bytesMax?: number,
    parts?: readonly KeySpan[],
    sink?: PairSink,
  ) => RangeResult | ErrorCode | LongRead<RangeResult>;
  /**
   * Runs a read-only transaction: all its operations, including nested ones, are ranges. Returns a
   * LongRead if it needs more than one event-loop iteration.
   */
  readonly beginReadTxn: (
    request: TxnRequest,
    bytesMax?: number,
  ) => TxnResult | ErrorCode | LongRead<TxnResult>;
  /**
   * Hashes the key history up to a revision (0 for the current one). Members with the same compact
   * revision get the same hash.
   * @param hasQuotas with revision 0, also hash the quotas, their counters and the rate limits.
   *   This cancels an earlier hash of them
   */
  readonly beginHash: (
    revision: number,
    hasQuotas?: boolean,
  ) => HashResult | ErrorCode | LongRead<HashResult>;
  /** Returns the active alarms, sorted by member and then by kind. */
  readonly alarms: () => readonly StoredAlarm[];
  /** Returns the lease with this id, or undefined if there is none. */
  readonly lease: (id: bigint) => Lease | undefined;
  /**
   * Visits leases in unsigned id order, starting at `from` (default: the first), until `visit`
   * returns false. A thousand leases take 1 to 2 ms.
   */
  readonly visitLeases: (visit: (lease: Lease) => unknown, from?: bigint) => void;
  /** Returns how many of the first leases have at most `keysMax` keys in total. */
  readonly countLeasesWithin: (ids: readonly bigint[], keysMax: number) => number;
  /** Returns the keys attached to a lease, in key order. */
  readonly leaseKeys: (id: bigint) => readonly Buffer[];
  /** Like `leaseKeys`, in steps. Fails with ReplyTooLarge or PermissionDenied. */
  readonly beginLeaseKeys: (
    id: bigint,
    bytesMax: number,
    isReadable: (key: Buffer) => boolean,
  ) => Buffer[] | ErrorCode | LongRead<Buffer[]>;
  /** Lists the leases in steps. @param isReadable leaves out those with a key that it rejects */
  readonly beginLeaseList: (
    isReadable?: (key: Buffer) => boolean,
  ) => LeaseList | ErrorCode | LongRead<LeaseList>;
  /** Returns the session with this id, or undefined if there is none. */
  readonly session: (id: number) => Session | undefined;
  /** Returns the highest number that a session has applied or acknowledged; 0 if there is none. */
  readonly lastSequence: (session: number) => number;
  /** Returns the number of a session's cached responses; 0 if there is no such session. */
  readonly responseCount: (session: number) => number;
  /** Returns the ids of the sessions in ascending order. The iterator sees later changes. */
  readonly sessionIds: () => IteratorObject<number, undefined>;
  /** Returns the memory of all sessions and their cached responses, in bytes. */
  readonly sessionsBytes: () => number;
  /** Returns the part of `sessionsBytes` that is the encodings of the cached responses. */
  readonly sessionPayloadBytes: () => number;
  /** Returns the number of open sessions. */
  readonly sessionCount: () => number;
  /** Lists up to SESSION_LIST_MAX sessions, starting at id `from`. */
  readonly listSessions: (from: number) => SessionListResult;
  /** The incremental deletions in progress. */
  readonly deletions: Deletions;
  /** Applies a stamp, in Unix milliseconds. Does nothing unless the cluster supports stamps. */
  readonly stamp: (timeMs: number) => void;
  /** Returns the times of revisions, and the revision at a time. */
  readonly times: (request: TimesRequest) => TimesResult | ErrorCode;
  /** Scans one page of usage by prefix. */
  readonly beginUsage: (request: UsageRequest) => UsagePage | ErrorCode | LongRead<UsagePage>;
  /** Prefix quotas and rate limits. */
  readonly quotas: Quotas;
  /** Users, roles and permissions. */
  readonly auth: Auth;
  /** The files and directories of etcd's v2 API. */
  readonly v2: V2Tree;
  /** The watches on this store. */
  readonly watches: WatchHub;
  /**
   * Marks an entry as applied. Call it for every entry, including empty and configuration entries.
   * The index must increase by one.
   */
  readonly setApplied: (position: AppliedPosition) => void;
  /** Returns the position of the last applied entry. */
  readonly applied: () => AppliedPosition;
  /** Returns the index of the last entry covered by a completed flush. */
  readonly durableApplied: () => LogIndex;
  /** Returns the current revision, which is 1 for an empty store. */
  readonly revision: () => number;
  /** Returns the oldest readable revision, or NEVER_COMPACTED if no compaction was applied. */
  readonly compactRevision: () => number;
  /** Returns where the next compactStep continues. */
  readonly sweepPosition: () => PassPosition;
  readonly readAhead: ByteMap['readAhead'];
  /** Reads the records of these keys from disk on another thread. Never rejects. */
  readonly prefetchKeys: (keys: readonly Buffer[]) => Promise<void>;
  /** The same for the first keys and values of ranges. */
  readonly prefetchRanges: (ranges: readonly RangeRequest[]) => Promise<void>;
  /** The same for leases and their keys. */
  readonly prefetchLeases: (ids: readonly bigint[]) => Promise<void>;
  /** Returns whether recent lookups had to wait for the disk, so that prefetching pays. */
  readonly isReadingFromDisk: () => boolean;
  /**
   * Removes some compacted revisions, for a few milliseconds at most. Returns true if more remain.
   * While a deletion is in progress, it removes nothing and returns false.
   */
  readonly compactStep: () => boolean;
  /**
   * Returns true if the next flush has its share of compacted revisions (FLUSH_REMOVALS_MAX). That
   * flush is then due, and the caller pauses compactStep until it has begun.
   */
  readonly isFlushFullOfRemovals: () => boolean;
  /** Returns the number of revisions that compaction has removed since the store was opened. */
  readonly compactedCount: () => number;
  /** Returns the bytes of the revisions that compaction has visited. Only differences count. */
  readonly sweptBytes: () => number;
  /**
   * Returns the revision of the last compaction that is physically complete. It equals
   * compactRevision() when no compaction is in progress.
   */
  readonly compactedPhysically: () => number;
  /** Returns what compactedPhysically was when the last completed flush began. */
  readonly durableCompacted: () => number;
  /**
   * Takes one step of measuring the history, up to a revision.
   * @param cursor the `next` of the previous step; empty for the first
   * @param bytesMax the bytes of revisions after which the step ends
   */
  readonly scanHistory: (
    cursor: Buffer,
    revisionMax: number,
    bytesMax: number,
  ) => HistoryStep | ErrorCode;
  /** Returns true if the rest of the removal waits for a response that is read in pages. */
  readonly isSweepHeld: () => boolean;
  /** Ends the holds (RangeHold) that have delayed the removal too much. Call it regularly. */
  readonly expireHolds: (nowMs: number, quotaBytes: number) => void;
  /** Returns true if a physical compaction, a hash or a downgrade is waiting for the removal. */
  readonly isCompactionAwaited: () => boolean;
  /** Makes `isCompactionAwaited` true until the revisions compacted so far are removed. */
  readonly hurryCompaction: () => void;
  /**
   * Starts a flush if `dueBytes`, `dueMs` or FLUSH_REMOVALS_MAX is reached and none is in progress.
   * Call it after each batch and each tick. Returns the new flush's promise, or undefined if none
   * was started. A rejection is fatal.
   * @param nowMs monotonic milliseconds
   * @param dueBytes unflushed bytes that start a flush; FLUSH_BYTES by default
   * @param dueMs the age of the oldest unflushed write that starts a flush; FLUSH_MS by default
   */
  readonly flushIfDue: (
    nowMs: number,
    dueBytes?: number,
    dueMs?: number,
  ) => Promise<void> | undefined;
  /** Makes everything applied so far durable. A rejection is fatal. */
  readonly flush: () => Promise<void>;
  /**
   * Returns the applied bytes that no flush has picked up yet. The caller pauses applying at
   * UNFLUSHED_BYTES_MAX.
   */
  readonly unflushedBytes: () => number;
  /**
   * Adds to the revision and compacts up to the result. No log entry does this: see
   * src/node/start/bump-revision.ts. Reopen the store before serving from it.
   */
  readonly bumpRevision: (count: number) => void;
  /** Like `bumpRevision`, but skips ahead by a time in Unix milliseconds, and compacts nothing. */
  readonly skipRevisions: (timeMs: number) => void;
  /** Whether the store was restored, and will skip ahead at the next stamp. */
  readonly isSkipPending: () => boolean;
  /**
   * Flushes, then opens a view of the whole store to be sent to another member.
   * @param waitFor delays the view: it is taken at a moment when this returns undefined
   * @param omitsIndexes for a conversion to another format. No store can import the result
   * @param backup makes it a backup, which must not hold the cluster secret
   */
  readonly exportSnapshot: (
    waitFor?: () => Promise<void> | undefined,
    omitsIndexes?: boolean,
    backup?: BackupOrigin,
  ) => Promise<SnapshotReader>;
  /** Starts receiving a snapshot, discarding any earlier import. */
  readonly importSnapshot: () => Promise<SnapshotWriter>;
  /** Swaps in the finished snapshot. The store must not be used until this resolves. */
  readonly installSnapshot: () => Promise<void>;
  /**
   * Returns the first corruption found in the store's file, or undefined. Installing a snapshot
   * replaces the file and so clears it.
   */
  readonly corruption: () => StoreCorruption | undefined;
  /**
   * Returns true if corruption was found at the opening, or in the middle of an apply or a removal.
   * A halted store applies, removes and flushes nothing until a snapshot is installed.
   */
  readonly isHalted: () => boolean;
  /** As ByteMap.scrub. */
  readonly scrub: (bytesMax: number) => Promise<ScrubStep>;
  /** As ByteMap.isVerified. */
  readonly isVerified: () => boolean;
  readonly size: () => StoreSize;
  /** Returns the number of changes that the file holds. */
  readonly storedChangeCount: () => number;
  /** Returns the size of the value cache (RECENT_BYTES_MAX). */
  readonly cachedBytes: () => number;
  /** As ByteMap.lastCommitMs. */
  readonly lastCommitMs: () => number;
  /** As ByteMap.defragment. Installing a snapshot cancels it. */
  readonly defragment: (control: DefragmentControl) => Promise<void>;
  /** Returns the current number of keys. */
  readonly keyCount: () => number;
  /**
   * Returns a checksum of the logical content, equal on all members at the same log position. It
   * finishes all deletions in progress and scans the whole store.
   */
  readonly hash: () => number;
  /** Flushes and closes. */
  readonly close: () => Promise<void>;
};

/** The advice for a store that cannot be opened. Its directory may be the last copy. */
export const UNUSABLE_STORE_REMEDY: string =
  'run kvorum diagnose, then move the data away and rejoin the cluster, or restore a backup';
