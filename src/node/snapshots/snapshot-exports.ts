/**
 * Exports a member's state: to a peer that needs a snapshot, and to clients that take a backup.
 *
 * A backup uses the time that requests leave. After each chunk, it pauses for as long as they keep
 * arriving, up to PAUSE_FACTOR times the time spent reading it. A large backup pauses less in order
 * to finish within TARGET_DURATION_MS, because LMDB reuses no page until then and a busy store's
 * file grows. A backup waits while the client has SNAPSHOT_QUEUED_BYTES unread. Once the file grows
 * beyond the quota, it pauses as little as possible and may be aborted (snapshot-views.ts).
 */

import {
  type BackupOrigin,
  type PassProgress,
  StoreCorruption,
  type TableSize,
} from '../../../include/kvstore.ts';
import {
  ErrorCode,
  KvorumError,
  SNAPSHOT_QUEUED_BYTES,
  SNAPSHOT_STREAMS_MAX,
  type SnapshotTotals,
} from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import type { MemoryPressure } from '../maintenance/memory-pressure.ts';
import type { Throttle } from '../maintenance/throttle.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import { type PassHost, PassRunner } from '../read/pass-runner.ts';
import {
  BACKUP_LIMITS,
  type SnapshotView,
  SnapshotViews,
  type ViewLimits,
} from './snapshot-views.ts';

/** Most milliseconds of pause per millisecond spent reading a chunk. */
const PAUSE_FACTOR = 25;

/** The minimum pause factor, which leaves half of the event loop to other work. */
const PAUSE_FACTOR_MIN = 1;

/** Target duration of a backup in milliseconds, whatever its size. */
const TARGET_DURATION_MS = 300_000;

/** Milliseconds between polls of a client that has too much unread output. */
const FULL_PAUSE_MS = 5;

/** Milliseconds between checks whether the deletions that a snapshot waits for have ended. */
const DELETION_PAUSE_MS = 10;

/** The destination of a client's backup. */
export type SnapshotSink = {
  readonly isClosed: () => boolean;
  /** Returns the bytes that the client has not read yet. */
  readonly queuedBytes: () => number;
  /** Receives the table sizes, after any preview and before the other chunks. */
  readonly sizes: (sizes: readonly TableSize[]) => void;
  /** Receives a chunk and copies it before returning. */
  readonly chunk: (chunk: Buffer) => void;
  /** Called after the last chunk. */
  readonly end: (totals: SnapshotTotals, revision: number) => void;
};

/** What SnapshotExports needs from its member. */
export type SnapshotExportsOptions = PassHost & {
  readonly store: Store;
  readonly clock: Clock;
  readonly throttle: Throttle;
  readonly pressure: Pick<MemoryPressure, 'runLargeTask'>;
  readonly metrics: NodeMetrics;
  readonly quotaBytes: number;
  readonly origin: () => BackupOrigin;
  readonly onFatal: (cause: unknown) => void;
};

/** The outgoing snapshots and backups of a member. */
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

  /**
   * Opens a view of the state. The store flushes first: a flush that fails is fatal here too.
   * @param backup set for a backup. Only a peer needs the cluster secret
   */
  async open(
    limits: ViewLimits,
    omitsIndexes = false,
    backup?: BackupOrigin,
  ): Promise<SnapshotView> {
    const { store, isOpen, onFatal } = this.#options;
    const waitFor = (): Promise<void> | undefined => this.#awaitDeletions();
    try {
      const reader = await store.exportSnapshot(waitFor, omitsIndexes, backup);
      return this.#views.add(reader, limits);
    } catch (cause) {
      if (isOpen() && !(cause instanceof StoreCorruption)) onFatal(cause);
      throw cause;
    }
  }

  /**
   * Streams the state to a client, without the cluster secret.
   *
   * @param hasPreview for a conversion: send the chunks before the sizes too, and omit the indexes
   * @throws KvorumError (as rejection) TooManyRequests, and SnapshotFailed when the store was
   * replaced meanwhile or its file grew too far
   */
  async stream(sink: SnapshotSink, hasPreview = false): Promise<void> {
    if (this.#streamCount >= SNAPSHOT_STREAMS_MAX) {
      const reason =
        `kvorum: ${SNAPSHOT_STREAMS_MAX} snapshots are already being sent, which is the ` +
        'limit; retry later';
      throw new KvorumError(ErrorCode.TooManyRequests, reason);
    }
    this.#streamCount += 1;
    try {
      await this.#options.pressure.runLargeTask(async () => {
        if (sink.isClosed()) return;
        if (!this.#options.isOpen()) throw storeClosed();
        const reader = await this.open(BACKUP_LIMITS, hasPreview, this.#options.origin());
        await this.#send(reader, sink, hasPreview).finally(() => reader.close());
      });
    } finally {
      this.#streamCount -= 1;
    }
  }

  /** Returns a promise to wait for while a v2 directory is being removed. */
  #awaitDeletions(): Promise<void> | undefined {
    const { store, clock, isOpen } = this.#options;
    if (store.isHalted() || !store.v2.isRemoving()) return undefined;
    return new Promise<void>((resolve, reject) => {
      clock.after(DELETION_PAUSE_MS, () => (isOpen() ? resolve() : reject(storeClosed())));
    });
  }

  async #send(reader: SnapshotView, sink: SnapshotSink, hasPreview: boolean): Promise<void> {
    const { clock, metrics, throttle } = this.#options;
    const beganMs = clock.nowMs();
    const passCount = hasPreview ? 2 : 1;
    let passesDone = 0;
    const progress = (): PassProgress => {
      const { doneBytes, totalBytes } = reader.progress();
      return { doneBytes: passesDone * totalBytes + doneBytes, totalBytes: passCount * totalBytes };
    };
    const whenRead = (next: () => void): void => {
      const isFull = sink.queuedBytes() >= SNAPSHOT_QUEUED_BYTES;
      if (!isFull || sink.isClosed() || reader.isClosed) next();
      else clock.after(FULL_PAUSE_MS, () => whenRead(next));
    };
    const pause = (next: () => void, stepMs?: number): void => {
      if (stepMs === undefined) return whenRead(next);
      const { doneBytes, totalBytes } = progress();
      const dueMs = beganMs + (TARGET_DURATION_MS * doneBytes) / Math.max(1, totalBytes);
      const untilDueMs = reader.isUnderPressure ? 0 : dueMs - clock.nowMs();
      const pauseMs = Math.min(PAUSE_FACTOR * stepMs, untilDueMs);
      throttle.whileBusy(Math.max(PAUSE_FACTOR_MIN * stepMs, pauseMs), () => whenRead(next));
    };
    const runner = new PassRunner(this.#options, { kind: 'backup', progress, pause });
    try {
      if (hasPreview) {
        if ((await sendChunks(runner, reader, sink, true)) === undefined) return;
        passesDone = 1;
      }
      sink.sizes(reader.sizes);
      const bytes = await sendChunks(runner, reader, sink, false);
      if (bytes === undefined) return;
      metrics.backups.observe((clock.nowMs() - beganMs) / 1_000);
      sink.end({ bytes, crc32: reader.checksum() }, reader.revision);
    } finally {
      runner.end();
    }
  }
}

/** Sends all chunks once. Returns their size, or undefined if the client has gone. */
async function sendChunks(
  runner: PassRunner,
  reader: SnapshotView,
  sink: SnapshotSink,
  isPreview: boolean,
): Promise<number | undefined> {
  let sentBytes = 0;
  const send = (): boolean => {
    const chunk = sink.isClosed() ? undefined : reader.next(isPreview);
    if (chunk === undefined) return false;
    sentBytes += chunk.length;
    sink.chunk(chunk);
    return true;
  };
  while (await runner.step(reader.position(), send, failSnapshot));
  return sink.isClosed() ? undefined : sentBytes;
}

/** Fails a snapshot whose store is closed. */
export function failSnapshot(): never {
  throw storeClosed();
}

function storeClosed(): KvorumError {
  const reason = 'kvorum: the store is being replaced or the node is stopping; retry the request';
  return new KvorumError(ErrorCode.SnapshotFailed, reason);
}
