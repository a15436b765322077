/**
 * Limits how far open snapshots make the store's file grow.
 *
 * A snapshot is read from an LMDB read transaction. While that is open LMDB reuses no page that was
 * freed after it began, so every flush can extend the file. The quota does not catch this, because
 * it counts pages in use.
 *
 * A snapshot may take any time while the file is within the quota or does not grow. Beyond that it
 * is under pressure, and is aborted according to its receiver's ViewLimits.
 */

import {
  SNAPSHOT_CHUNK_BYTES,
  type SnapshotReader,
  type Store,
  type StoreSize,
} from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';

/** When a snapshot under pressure is aborted. */
export type ViewLimits = {
  /** Milliseconds for which the receiver may take no chunk. */
  readonly stallMsMax: number;
  /** Whether it is aborted despite progress once the file's unused space exceeds the quota. */
  readonly isGrowthCapped: boolean;
};

/** A backup can be repeated later or on another member. */
export const BACKUP_LIMITS: ViewLimits = { stallMsMax: 5_000, isGrowthCapped: true };

/** A peer cannot catch up without its snapshot, and a new attempt would hold as many pages. */
export const PEER_SNAPSHOT_LIMITS: ViewLimits = { stallMsMax: 15_000, isGrowthCapped: false };

/** Unused bytes that are tolerated however small the quota is: a few flushes leave that much. */
const UNUSED_BYTES_MIN = 64 * 1024 * 1024;

/** The open snapshots of a member. */
export class SnapshotViews {
  readonly #store: Pick<Store, 'size'>;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #quotaBytes: number;
  readonly #open: Set<SnapshotView> = new Set();

  constructor(store: Pick<Store, 'size'>, clock: Pick<Clock, 'nowMs'>, quotaBytes: number) {
    this.#store = store;
    this.#clock = clock;
    this.#quotaBytes = quotaBytes;
  }

  /** Takes ownership of a reader that was just opened. */
  add(reader: SnapshotReader, limits: ViewLimits): SnapshotView {
    const view: SnapshotView = new SnapshotView(reader, limits, this.#clock, () =>
      this.#open.delete(view),
    );
    this.#open.add(view);
    return view;
  }

  /** Aborts the snapshots that are over their limits. The store must be open. */
  check(): void {
    for (const view of this.#open) view.check(this.#store.size(), this.#quotaBytes);
  }
}

/** A reader that releases its read transaction after the last chunk, or when it is aborted. */
export class SnapshotView {
  readonly applied: SnapshotReader['applied'];
  readonly revision: number;
  readonly sizes: SnapshotReader['sizes'];
  readonly position: SnapshotReader['position'];
  readonly progress: SnapshotReader['progress'];
  readonly checksum: SnapshotReader['checksum'];
  /** Whether the file has grown since the first check and exceeds the quota. */
  isUnderPressure = false;
  isClosed = false;
  readonly #reader: SnapshotReader;
  readonly #limits: ViewLimits;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #onClosed: () => void;
  #firstFileBytes: number | undefined;
  #progressMs: number;
  #abortError: KvorumError | undefined;
  /** Reused, because tens of megabytes of chunks would pile up before V8 frees any. */
  readonly #buffer: Buffer = Buffer.allocUnsafeSlow(SNAPSHOT_CHUNK_BYTES);

  constructor(
    reader: SnapshotReader,
    limits: ViewLimits,
    clock: Pick<Clock, 'nowMs'>,
    onClosed: () => void,
  ) {
    this.applied = reader.applied;
    this.revision = reader.revision;
    this.sizes = reader.sizes;
    this.position = reader.position;
    this.progress = reader.progress;
    this.checksum = reader.checksum;
    this.#reader = reader;
    this.#limits = limits;
    this.#clock = clock;
    this.#onClosed = onClosed;
    this.#progressMs = clock.nowMs();
  }

  /**
   * Returns the next chunk, which the next call overwrites, or undefined after the last.
   *
   * @param rewinds after the last chunk, stay open and start again
   * @throws KvorumError SnapshotFailed if the snapshot was aborted
   */
  next(rewinds = false): Buffer | undefined {
    if (this.#abortError !== undefined) throw this.#abortError;
    const chunk = this.#reader.next(this.#buffer);
    this.#progressMs = this.#clock.nowMs();
    if (chunk !== undefined) return chunk;
    if (rewinds) this.#reader.rewind();
    else this.close();
    return undefined;
  }

  /** Releases the read transaction. May be called more than once. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#reader.close();
    this.#onClosed();
  }

  /** Aborts the snapshot if it is over its limits. */
  check({ dbSizeBytes, dbSizeInUseBytes }: StoreSize, quotaBytes: number): void {
    this.#firstFileBytes ??= dbSizeBytes;
    this.isUnderPressure = dbSizeBytes > Math.max(this.#firstFileBytes, quotaBytes);
    if (!this.isUnderPressure) return;

    const { stallMsMax, isGrowthCapped } = this.#limits;
    const isStalled = this.#clock.nowMs() - this.#progressMs >= stallMsMax;
    const isTooLarge = dbSizeBytes - dbSizeInUseBytes > Math.max(quotaBytes, UNUSED_BYTES_MIN);
    if (!isStalled && !(isGrowthCapped && isTooLarge)) return;

    const cause = isStalled ? `the receiver stalled for ${stallMsMax} ms` : 'it took too long';
    const growth = `writes grew the store's file to ${dbSizeBytes} bytes (quota ${quotaBytes})`;
    const remedy = 'retry with a faster receiver or under less write load';
    const message = `kvorum: snapshot aborted: ${cause} while ${growth}; ${remedy}`;
    this.#abortError = new KvorumError(ErrorCode.SnapshotFailed, message);
    this.close();
  }
}
