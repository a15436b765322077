/**
 * The state of a member on its way out: to a peer that needs a snapshot, and to clients that make a
 * backup.
 *
 * A client's snapshot is throttled: while others are served it rests after each chunk for
 * REST_FACTOR times as long as reading it took, so that the node serves on nearly as before. Of a
 * large one it rests less, to be through in AIM_MS: until then LMDB reuses no page, and the file of
 * a busy store grows. It waits while the client has SNAPSHOT_QUEUED_BYTES to read. Once the file
 * grows beyond the quota it rests as little as possible, and may be aborted (snapshot-views.ts).
 */

import { crc32 } from 'node:zlib';
import { SHARED_DELETIONS_VERSION, StoreDamage, type TableSize } from '../../../include/kvstore.ts';
import {
  ErrorCode,
  KvorumError,
  SNAPSHOT_QUEUED_BYTES,
  SNAPSHOT_STREAMS_MAX,
  type SnapshotTotals,
} from '../../../include/rpc.ts';
import type { Clock } from '../../clock.ts';
import type { Store } from '../../kvstore/store.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import {
  BACKUP_LIMITS,
  type SnapshotView,
  SnapshotViews,
  type ViewLimits,
} from './snapshot-views.ts';
import type { Throttle } from './throttle.ts';

/** Milliseconds of rest for each that reading a chunk took, while others are served. */
const REST_FACTOR = 25;

/** The rest there is at least: others have half of the event loop. */
const REST_FACTOR_MIN = 1;

/** Milliseconds in which a snapshot is to be read out, however large. */
const AIM_MS = 300_000;

/** Milliseconds until a client that has too much to read is looked at again. */
const FULL_PAUSE_MS = 5;

/** Milliseconds between checks whether the deletions that a snapshot waits for have ended. */
const DELETION_PAUSE_MS = 10;

/** Where a client's snapshot goes. */
export type SnapshotSink = {
  readonly isClosed: () => boolean;
  /** Bytes that the client has not taken yet. */
  readonly queuedBytes: () => number;
  /** What the tables come to, before the first chunk. */
  readonly sizes: (sizes: readonly TableSize[]) => void;
  /** The bytes are copied at once. */
  readonly chunk: (chunk: Buffer) => void;
  /** All was sent. */
  readonly end: (totals: SnapshotTotals, revision: number) => void;
};

/** What exports are made with. */
export type SnapshotExportsOptions = {
  readonly store: Store;
  readonly clock: Clock;
  readonly throttle: Throttle;
  readonly metrics: NodeMetrics;
  readonly quotaBytes: number;
  /** Whether the store may be used now. */
  readonly isOpen: () => boolean;
  readonly onFatal: (cause: unknown) => void;
};

/** The snapshots that a member reads out. */
export class SnapshotExports {
  readonly #options: SnapshotExportsOptions;
  readonly #views: SnapshotViews;
  #streamCount = 0;

  constructor(options: SnapshotExportsOptions) {
    this.#options = options;
    this.#views = new SnapshotViews(options.store, options.clock, options.quotaBytes);
  }

  /** Aborts snapshots that make the store's file grow too far. Call it on every tick. */
  tick(): void {
    if (this.#options.isOpen()) this.#views.check();
  }

  /** Opens a view of the state. The store flushes first: a flush that fails is fatal here too. */
  async open(limits: ViewLimits): Promise<SnapshotView> {
    const { store, isOpen, onFatal } = this.#options;
    try {
      return this.#views.add(await store.exportSnapshot(() => this.#awaitDeletions()), limits);
    } catch (cause) {
      if (isOpen() && !(cause instanceof StoreDamage)) onFatal(cause);
      throw cause;
    }
  }

  /**
   * Streams the state to a client.
   *
   * @throws KvorumError (as rejection) TooManyRequests, and SnapshotFailed when the store was
   * replaced meanwhile or its file grew too far
   */
  async stream(sink: SnapshotSink): Promise<void> {
    if (this.#streamCount >= SNAPSHOT_STREAMS_MAX) {
      const why = `kvorum: ${SNAPSHOT_STREAMS_MAX} snapshots are being sent: ask again later`;
      throw new KvorumError(ErrorCode.TooManyRequests, why);
    }
    this.#streamCount += 1;
    try {
      const reader = await this.open(BACKUP_LIMITS);
      try {
        await this.#send(reader, sink);
      } finally {
        reader.close();
      }
    } finally {
      this.#streamCount -= 1;
    }
  }

  /**
   * Returns a promise to wait for while the state cannot be exported. The watches of an older
   * member would miss events if it received the deletions of a transaction half done. A
   * half-removed v2 directory is never exported.
   */
  #awaitDeletions(): Promise<void> | undefined {
    const { store, clock, isOpen } = this.#options;
    const hasOlderMembers = store.clusterVersion() < SHARED_DELETIONS_VERSION;
    const isTxnHalfDone = hasOlderMembers && store.deletions.sharesRevision();
    if (store.isHalted() || !(isTxnHalfDone || store.v2.isRemoving())) return undefined;
    return new Promise<void>((resolve, reject) => {
      clock.after(DELETION_PAUSE_MS, () => (isOpen() ? resolve() : reject(storeClosed())));
    });
  }

  async #send(reader: SnapshotView, sink: SnapshotSink): Promise<void> {
    const { clock, throttle, metrics } = this.#options;
    const beganMs = clock.nowMs();
    let bytes = 0;
    let checksum = 0;
    const bytesMax = reader.sizes.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    sink.sizes(reader.sizes);
    while (!sink.isClosed()) {
      reader.throwIfAborted();
      if (sink.queuedBytes() >= SNAPSHOT_QUEUED_BYTES) {
        await new Promise<void>((resolve) => void clock.after(FULL_PAUSE_MS, resolve));
        continue;
      }
      const startMs = clock.nowMs();
      const chunk = this.#next(reader);
      if (chunk === undefined) {
        metrics.backups.observe((clock.nowMs() - beganMs) / 1_000);
        return sink.end({ bytes, crc32: checksum }, reader.revision);
      }
      bytes += chunk.length;
      checksum = crc32(chunk, checksum);
      sink.chunk(chunk);
      const nowMs = clock.nowMs();
      const tookMs = nowMs - startMs;
      const dueMs = beganMs + AIM_MS * (bytes / bytesMax);
      const untilDueMs = reader.isUnderPressure ? 0 : dueMs - nowMs;
      const restMs = Math.max(REST_FACTOR_MIN * tookMs, Math.min(REST_FACTOR * tookMs, untilDueMs));
      await new Promise<void>((resolve) => throttle.after(restMs, resolve));
    }
  }

  #next(reader: SnapshotView): Buffer | undefined {
    if (!this.#options.isOpen()) throw storeClosed();
    return reader.next();
  }
}

function storeClosed(): KvorumError {
  const why = 'kvorum: the state is being replaced, or the node stops: ask again';
  return new KvorumError(ErrorCode.SnapshotFailed, why);
}
