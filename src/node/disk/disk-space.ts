/**
 * Keeps a reserve of free space on a member's disk, so that a store that fills the disk can still
 * be cleaned up. Deleting and compacting need space before they free any: both are written to the
 * WAL, and LMDB copies every page that it changes.
 *
 * Spare space is the free space minus what the store may still need: for the entries that it has
 * not flushed, and for deleting and compacting everything that it holds.
 *
 *   spare < 4 margins   space is tight: the WAL is kept short, and flushes are frequent
 *   spare < 1 margin    the disk is low; maintenance/fitness.ts decides what follows
 *
 * A cleanup returns nothing to the file system until the store is defragmented. The threshold
 * therefore falls with the share of the file that can be reused, down to a quarter of the margin.
 *
 * A WAL on a disk of its own has the same two thresholds there, and all its free space is spare.
 */

import { FLUSH_MS, type Store, UNFLUSHED_BYTES_MAX } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import { DEADLINE_CHECK_MS, type LogIndex } from '../../../include/node.ts';
import type { Clock } from '../../base/clock.ts';
import { entryAt, lastIndexOf, sizeOf } from '../raft/log.ts';
import type { Raft } from '../raft/raft.ts';
import type { FreeSpace, SpaceSample } from './disk.ts';

const MIB = 1024 * 1024;

/** The margin is an eighth of the disk, up to this. It absorbs writes between two measurements. */
const MARGIN_BYTES_MAX = 64 * MIB;

/** Margins of spare space below which space is tight. */
const TIGHT_MARGINS = 4;

/** A flush is bounded, so the space that a cleanup needs stops growing with the store. */
const CLEANUP_BYTES_MAX = 1024 * MIB;

/** Removing one record copies at most a leaf page and three branch pages. */
const CLEANUP_BYTES_PER_RECORD = 16 * 1024;

/** A flush allocates three times its size in advance (lmdb/preallocate.ts), then keeps it once. */
export const FLUSH_FACTOR = 4;

/** With this much free space, unflushed entries cannot matter and are not counted. */
const AMPLE_BYTES = 8192 * MIB;

/** Milliseconds between measurements with ample space, and on an idle member that is not low. */
const AMPLE_POLL_MS = 1_000;
const IDLE_POLL_MS = 5_000;

/** A burst of writes makes a disk low only until its flush. A longer shortage is real. */
export const LOW_SETTLED_MS = 2 * FLUSH_MS;

/** Milliseconds for which a temporary copy may outlast its task, while it is freed. */
const COPY_LINGER_MS = 60_000;

/** What DiskSpace needs from its member. */
export type DiskSpaceOptions = {
  readonly raft: Pick<Raft, 'log'>;
  readonly store: Pick<
    Store,
    'size' | 'durableApplied' | 'keyCount' | 'storedChangeCount' | 'revision' | 'compactRevision'
  >;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  /** Measures the disk off the event loop; undefined for a disk of unlimited size. */
  readonly measure: (() => Promise<SpaceSample | undefined>) | undefined;
};

/** The store's size and space needs when a measurement began. */
type Demand = {
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  /** The records that a complete cleanup would remove. */
  readonly recordCount: number;
  /** The size of the log entries that are not yet in the store's file. */
  readonly unflushedBytes: number;
};

/** The bytes available for a temporary file. Negative if the disk is already fuller than that. */
export type AvailableSpace = {
  /** The free space, except for a quarter of the margin, which keeps the WAL going. */
  readonly usableBytes: number;
  /** What can be used without making the disk low. */
  readonly aboveReserveBytes: number;
};

/** Tracks the free disk space of one member. */
export class DiskSpace {
  /** The last measurement; undefined if there is none or it failed. */
  sample: SpaceSample | undefined;
  /** The bytes in use at which the disk would be low, as last measured. */
  storeBytesMax: number = Number.POSITIVE_INFINITY;
  /** The same, if a copy of the store must also fit before space is tight. */
  copiedStoreBytesMax: number = Number.POSITIVE_INFINITY;
  readonly #options: DiskSpaceOptions;
  #isLow = false;
  /** When a measurement first found the disk low; undefined while it is not. */
  #lowSinceMs: number | undefined;
  #isLowLogged = false;
  #isAmple = false;
  #logBytesMax = Number.POSITIVE_INFINITY;
  /** Spare bytes above the threshold, as last measured. */
  #headroomBytes = Number.POSITIVE_INFINITY;
  /** The same on the WAL's own disk, if it has one. */
  #walHeadroomBytes = Number.POSITIVE_INFINITY;
  /** Bytes needed by writes that were accepted since that measurement began. */
  #reservedBytes = 0;
  /** A temporary copy of the store, and the space that the store's file could take before it. */
  #copy = { sizeBytes: 0, capacityBytes: 0, untilMs: Number.NEGATIVE_INFINITY };
  #isMeasuring = false;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #measuredLastIndex: LogIndex = -1;
  #measuredDurableIndex: LogIndex = -1;

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
  }

  /** Whether only the reserve is left. */
  get isLow(): boolean {
    return this.#isLow;
  }

  /** Whether so much is free that unflushed entries cannot matter. */
  get isAmple(): boolean {
    return this.#isAmple;
  }

  /** Whether the disk is low, or nearly so. */
  get isTight(): boolean {
    return this.#isLow || this.#logBytesMax !== Number.POSITIVE_INFINITY;
  }

  /** Bytes of old entries, and of one segment, that the WAL may keep; usually unlimited. */
  get logBytesMax(): number {
    return this.#logBytesMax;
  }

  /** Counts a write that the leader accepts, so that a burst cannot outrun the measurements. */
  reserve(sizeBytes: number): void {
    this.#reservedBytes += (1 + FLUSH_FACTOR) * sizeBytes;
    if (this.#reservedBytes > this.#headroomBytes || this.#walLeftBytes() < 0) this.#isLow = true;
  }

  /** Notes that a copy of the store is being written. It does not lower `storeBytesMax`. */
  noteCopy(): void {
    const { store, clock } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs > this.#copy.untilMs) {
      const { freeBytes = 0, storeFileBytes = 0 } = this.sample ?? {};
      this.#copy = { sizeBytes: 0, capacityBytes: freeBytes + storeFileBytes, untilMs: 0 };
    }
    this.#copy.sizeBytes = Math.max(this.#copy.sizeBytes, store.size().dbSizeBytes);
    this.#copy.untilMs = nowMs + COPY_LINGER_MS;
  }

  /** Measures the disk now. The space of a disk that cannot be measured counts as unlimited. */
  async measureAvailable(): Promise<AvailableSpace> {
    const sample = await this.#options.measure?.();
    const usableBytes =
      sample === undefined ? Number.POSITIVE_INFINITY : sample.freeBytes - marginOf(sample) / 4;
    return { usableBytes, aboveReserveBytes: Math.min(usableBytes, this.#headroomBytes) };
  }

  /** Starts a measurement if one is due. Only one runs at a time, even if the disk hangs. */
  tick(): void {
    const { raft, store, clock, measure } = this.#options;
    if (measure === undefined || this.#isMeasuring) return;
    const nowMs = clock.nowMs();
    const lastIndex = lastIndexOf(raft.log);
    const durableIndex = store.durableApplied();
    const isBusy =
      lastIndex !== this.#measuredLastIndex || durableIndex !== this.#measuredDurableIndex;
    const isAmple = this.#isAmple && this.#walHeadroomBytes >= AMPLE_BYTES;
    const busyPollMs = isAmple ? AMPLE_POLL_MS : DEADLINE_CHECK_MS;
    const pollMs = this.#isLow ? DEADLINE_CHECK_MS : isBusy ? busyPollMs : IDLE_POLL_MS;
    if (nowMs - this.#measuredMs < pollMs) return;
    this.#measuredMs = nowMs;
    this.#measuredLastIndex = lastIndex;
    this.#measuredDurableIndex = durableIndex;
    this.#isMeasuring = true;
    const demand = this.#demand();
    const countedBytes = this.#reservedBytes;
    void measure().then((sample) => {
      this.#isMeasuring = false;
      this.sample = sample;
      this.#reservedBytes -= countedBytes;
      this.#evaluate(sample, demand);
    });
  }

  /** Returns the headroom on the WAL's own disk, where each accepted write takes its size once. */
  #walLeftBytes(): number {
    return this.#walHeadroomBytes - this.#reservedBytes / (1 + FLUSH_FACTOR);
  }

  #demand(): Demand {
    const { store } = this.#options;
    const { dbSizeBytes: sizeBytes, dbSizeInUseBytes: inUseBytes } = store.size();
    // The revisions that a restore or a force has skipped have no records.
    const revisionCount = store.revision() - Math.max(0, store.compactRevision());
    const recordCount = store.keyCount() + Math.min(revisionCount, store.storedChangeCount());
    const unflushedBytes = this.#isAmple ? 0 : this.#unflushedBytes();
    return { sizeBytes, inUseBytes, recordCount, unflushedBytes };
  }

  /** Returns the size of the log entries that are not yet in the store's file. */
  #unflushedBytes(): number {
    const { raft, store } = this.#options;
    const { log } = raft;
    const durableIndex = Math.max(store.durableApplied(), log.startIndex);
    let sizeBytes = 0;
    for (let index = lastIndexOf(log); index > durableIndex; index -= 1) {
      sizeBytes += sizeOf(entryAt(log, index));
    }
    return sizeBytes;
  }

  #evaluate(sample: SpaceSample | undefined, demand: Demand): void {
    if (sample === undefined) {
      // Without a measurement, only a write that fails shows that the disk is full.
      this.#isLow = false;
      this.storeBytesMax = Number.POSITIVE_INFINITY;
      this.copiedStoreBytesMax = Number.POSITIVE_INFINITY;
      this.#headroomBytes = Number.POSITIVE_INFINITY;
      this.#walHeadroomBytes = Number.POSITIVE_INFINITY;
      return;
    }
    const { freeBytes, wal } = sample;
    const spareBytes = spareBytesOf(sample, demand);
    const hysteresisBytes = this.#isLow ? marginOf(sample) / 16 : 0;
    this.#headroomBytes = spareBytes - thresholdOf(sample, demand);
    const [disk, flushed] = [this.#withoutCopy(sample), { ...demand, unflushedBytes: 0 }];
    this.storeBytesMax = storeBytesMaxOf(disk, flushed, thresholdOf);
    // The file's free pages count as room, because a defragmentation returns them.
    const emptied = { ...disk, freeBytes: disk.freeBytes + disk.storeFileBytes, storeFileBytes: 0 };
    this.copiedStoreBytesMax = storeBytesMaxOf(
      emptied,
      { ...flushed, sizeBytes: 0 },
      copyThresholdOf,
    );
    this.#walHeadroomBytes = wal ? wal.freeBytes - marginOf(wal) : Number.POSITIVE_INFINITY;
    const isWalLow = wal && this.#walLeftBytes() < (this.#isLow ? marginOf(wal) / 16 : 0);
    this.#isLow = isWalLow || this.#headroomBytes - this.#reservedBytes < hysteresisBytes;
    this.#isAmple = freeBytes >= AMPLE_BYTES;
    this.#logBytesMax = Math.min(
      logBytesMaxOf(sample, spareBytes),
      wal ? logBytesMaxOf(wal, wal.freeBytes) : Number.POSITIVE_INFINITY,
    );
    const reserveBytes = Math.ceil(freeBytes - this.#headroomBytes + this.#reservedBytes);
    if (isWalLow)
      this.#logChange(wal.freeBytes, marginOf(wal), 'free space on the disk of --wal-dir');
    else this.#logChange(freeBytes, reserveBytes, 'free disk space, or delete keys and compact');
  }

  #withoutCopy(sample: SpaceSample): SpaceSample {
    const { sizeBytes, capacityBytes, untilMs } = this.#copy;
    if (this.#options.clock.nowMs() > untilMs) return sample;
    const takenBytes = Math.max(0, capacityBytes - sample.freeBytes - sample.storeFileBytes);
    return { ...sample, freeBytes: sample.freeBytes + Math.min(sizeBytes, takenBytes) };
  }

  #logChange(freeBytes: number, reserveBytes: number, remedy: string): void {
    const { log, clock } = this.#options;
    const nowMs = clock.nowMs();
    this.#lowSinceMs = this.#isLow ? (this.#lowSinceMs ?? nowMs) : undefined;
    const isSettled = nowMs - (this.#lowSinceMs ?? nowMs) >= LOW_SETTLED_MS;
    if (isSettled === this.#isLowLogged) return;
    this.#isLowLogged = isSettled;
    if (isSettled) log.warn('disk space low', { freeBytes, reserveBytes, remedy });
    else log.info('disk space sufficient', { freeBytes });
  }
}

/** Returns the free space minus what the store needs for its next flush and a complete cleanup. */
function spareBytesOf({ freeBytes, storeFileBytes }: SpaceSample, demand: Demand): number {
  const { sizeBytes, inUseBytes, recordCount, unflushedBytes } = demand;
  // Deleting copies the pages in use, and compacting copies them again. Their flushes also need
  // space in advance, for records that can be as large as those that they remove.
  const advanceBytes = Math.min(3 * inUseBytes, FLUSH_FACTOR * UNFLUSHED_BYTES_MAX);
  const cleanupBytes = Math.min(
    2 * inUseBytes + advanceBytes,
    CLEANUP_BYTES_PER_RECORD * recordCount,
    CLEANUP_BYTES_MAX,
  );
  const growthBytes =
    Math.max(0, inUseBytes - sizeBytes) + cleanupBytes + FLUSH_FACTOR * unflushedBytes;
  // The file is longer than the store by what earlier flushes allocated in advance.
  const allocatedBytes = Math.max(0, storeFileBytes - sizeBytes);
  return freeBytes - Math.max(0, growthBytes - allocatedBytes);
}

function thresholdOf(disk: FreeSpace, { sizeBytes, inUseBytes }: Demand): number {
  const inUseShare = Math.min(1, inUseBytes / Math.max(1, sizeBytes));
  return (marginOf(disk) * (1 + 3 * inUseShare)) / 4;
}

function copyThresholdOf(disk: FreeSpace, { inUseBytes }: Demand): number {
  return TIGHT_MARGINS * marginOf(disk) + inUseBytes;
}

/** Bisects for the largest store, with records like today's, that leaves enough spare space. */
function storeBytesMaxOf(disk: SpaceSample, now: Demand, neededOf: typeof thresholdOf): number {
  const recordsPerByte = now.recordCount / Math.max(1, now.inUseBytes);
  let [low, high] = [0, disk.totalBytes];
  while (high - low > 1) {
    const inUseBytes = Math.floor((low + high) / 2);
    const demand = { ...now, inUseBytes, recordCount: recordsPerByte * inUseBytes };
    if (spareBytesOf(disk, demand) >= neededOf(disk, demand)) low = inUseBytes;
    else high = inUseBytes;
  }
  return low;
}

function logBytesMaxOf(disk: FreeSpace, spareBytes: number): number {
  const isTight = spareBytes < TIGHT_MARGINS * marginOf(disk);
  return isTight ? Math.ceil(marginOf(disk) / 8) : Number.POSITIVE_INFINITY;
}

function marginOf({ totalBytes }: FreeSpace): number {
  return Math.min(MARGIN_BYTES_MAX, totalBytes / 8);
}
