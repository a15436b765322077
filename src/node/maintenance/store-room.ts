/**
 * Measures how much room a member's store has left (include/room.ts), and warns before it is full.
 * It also explains and logs the writes that are rejected for lack of space.
 */

import { AlarmKind, type Store } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import type { MaintenanceSettings } from '../../../include/node.ts';
import {
  ROOM_MEASURED_SHARE,
  ROOM_WARNING_SHARES,
  type RoomWarning,
} from '../../../include/room.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { explainRoom } from '../../model/room-warning.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { HistoryMeter } from './history-meter.ts';

/** Milliseconds between the samples of a store that does not flush. */
const IDLE_SAMPLE_MS = 5_000;

/** The rate of growth is that of the last one or two such periods, in milliseconds. */
const GROWTH_PERIOD_MS = 60_000;

/** Milliseconds of growth that a rate needs, because the file grows a whole flush at a time. */
const GROWTH_MS_MIN = 2_000;

/** A warning is repeated when the store has grown by this share, or after this time. */
const WARN_AGAIN_SHARE = 0.1;
const WARN_AGAIN_MS = 600_000;

/** Minimum milliseconds between two lines about rejected writes. */
const REJECTIONS_LOG_MS = 5_000;

const NO_SPACE = new KvorumError(ErrorCode.NoSpace).message;
const OTHER_CAUSE = '`kvorum alarm list` and `kvorum status` show the cause';
const DISARM = 'this alarm ends only with `kvorum alarm disarm`';

/** What a StoreRoom needs from its member. */
export type StoreRoomOptions = {
  readonly store: Pick<Store, 'size' | 'durableApplied' | 'durableCompacted' | 'alarms'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly metrics: Pick<NodeMetrics, 'flushes' | 'defragmentations'>;
  readonly space: Pick<DiskSpace, 'storeBytesMax' | 'copiedStoreBytesMax'>;
  readonly maintenance: Pick<MaintenanceSettings, 'quotaBytes' | 'whenFull'>;
  readonly history: Pick<
    HistoryMeter,
    'sizeBytes' | 'currentBytes' | 'isComplete' | 'update' | 'rest'
  >;
};

type Sample = { readonly atMs: number; readonly usedBytes: number };

/** The room of one member's store. */
export class StoreRoom {
  /** The bytes in use, as last measured. */
  usedBytes = 0;
  /** History must leave room for a backup's snapshot, or it would prevent one for good. */
  keepsRoomForCopy = false;
  readonly #options: StoreRoomOptions;
  #measured = { atMs: Number.NEGATIVE_INFINITY, flushed: Number.NaN };
  /** The starts of the last two periods of growth, oldest first. */
  #growth: readonly Sample[] = [];
  #warned = { atMs: Number.NEGATIVE_INFINITY, share: 0 };
  #rejectedCount = 0;
  #rejectionsLoggedMs = Number.NEGATIVE_INFINITY;

  constructor(options: StoreRoomOptions) {
    this.#options = options;
  }

  /** The lower of the quota and what the disk can hold. */
  get limitBytes(): number {
    const { maintenance, space, history } = this.#options;
    // Current values that are too large for a copy still get a little history.
    const wantedBytes = Math.max(this.#wantedBytes, history.currentBytes / ROOM_MEASURED_SHARE);
    return Math.min(maintenance.quotaBytes, space.storeBytesMax, wantedBytes);
  }

  get #wantedBytes(): number {
    const { maintenance, space } = this.#options;
    const diskBytes = this.keepsRoomForCopy ? space.copiedStoreBytesMax : space.storeBytesMax;
    return Math.min(maintenance.quotaBytes, diskBytes);
  }

  /** The part of the limit that is in use. */
  get share(): number {
    return this.usedBytes / Math.max(1, this.limitBytes);
  }

  /** Undefined while the store has room, and until its history has been measured. */
  get warning(): RoomWarning | undefined {
    const { history, maintenance } = this.#options;
    const { quotaBytes, whenFull } = maintenance;
    if (this.share < ROOM_WARNING_SHARES[whenFull] || !history.isComplete) return undefined;
    const { usedBytes, limitBytes } = this;
    const historyBytes = Math.min(usedBytes, history.sizeBytes);
    return { usedBytes, quotaBytes, limitBytes, historyBytes, leftSeconds: this.#leftSeconds() };
  }

  /** Measures the store, and logs what is due. */
  tick(): void {
    const { clock, history } = this.#options;
    const nowMs = clock.nowMs();
    this.#measure(nowMs);
    if (this.usedBytes >= ROOM_MEASURED_SHARE * this.#wantedBytes) history.update(this.usedBytes);
    else history.rest();
    this.#warn(nowMs);
    this.#logRejections(nowMs);
  }

  /** Counts a write that is rejected for lack of space, for the next line in the log. */
  countRejection(): void {
    this.#rejectedCount += 1;
  }

  /** Counts a write that is rejected with NoSpace, and returns the message for its client. */
  reject(): string {
    this.countRejection();
    return `${NO_SPACE}: ${this.#describe()}`;
  }

  #describe(): string {
    const { warning } = this;
    const explained = warning && explainRoom(warning);
    const cause = explained ? `${explained.reason}: ${explained.remedy}` : OTHER_CAUSE;
    const staysRaised = this.#options.store
      .alarms()
      .some(({ kind, isAutomatic }) => kind === AlarmKind.NoSpace && !isAutomatic);
    return staysRaised ? `${cause}; ${DISARM}` : cause;
  }

  /** Measuring a file that has not changed would be an idle member's largest cost. */
  #measure(atMs: number): void {
    const { store, metrics } = this.#options;
    const rewriteCount = metrics.flushes.count + metrics.defragmentations.count;
    const flushed = store.durableApplied() + store.durableCompacted() + rewriteCount;
    const hasFlushed = flushed !== this.#measured.flushed;
    if (!hasFlushed && atMs - this.#measured.atMs < IDLE_SAMPLE_MS) return;
    this.#measured = { atMs, flushed };
    if (hasFlushed) this.usedBytes = store.size().dbSizeInUseBytes;
    const sample = { atMs, usedBytes: this.usedBytes };
    const [first, last] = [this.#growth[0], this.#growth.at(-1)];
    if (first === undefined || this.usedBytes <= first.usedBytes) this.#growth = [sample];
    else if (atMs - last!.atMs >= GROWTH_PERIOD_MS) this.#growth = [last!, sample];
  }

  #leftSeconds(): number | undefined {
    const [first] = this.#growth;
    if (first === undefined || this.usedBytes <= first.usedBytes) return undefined;
    const tookSeconds = Math.max(GROWTH_MS_MIN, this.#measured.atMs - first.atMs) / 1_000;
    const leftBytes = Math.max(0, this.limitBytes - this.usedBytes);
    return (leftBytes * tookSeconds) / (this.usedBytes - first.usedBytes);
  }

  #warn(atMs: number): void {
    const share = Math.min(1, this.share);
    const isDue =
      share >= this.#warned.share + WARN_AGAIN_SHARE || atMs - this.#warned.atMs >= WARN_AGAIN_MS;
    const warning = isDue && this.warning;
    if (!warning) return;
    this.#warned = { atMs, share };
    const { usedBytes, limitBytes, historyBytes } = warning;
    const sizes = { usedBytes, limitBytes, historyBytes };
    this.#options.log.warn('store nearly full', { ...explainRoom(warning), ...sizes });
  }

  #logRejections(nowMs: number): void {
    const writes = this.#rejectedCount;
    if (writes === 0 || nowMs - this.#rejectionsLoggedMs < REJECTIONS_LOG_MS) return;
    this.#rejectedCount = 0;
    this.#rejectionsLoggedMs = nowMs;
    this.#options.log.warn('writes rejected for lack of space', {
      writes,
      cause: this.#describe(),
    });
  }
}
