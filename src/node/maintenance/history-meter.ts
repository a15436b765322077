/**
 * Knows how much space the history takes, and which compaction would free a given part of it.
 *
 * Revisions are only appended, so each is scanned once, and only while the store is nearly full.
 * The result is a running total with marks, from which a compaction takes the oldest.
 */

import { COMPACT_STEP_BYTES_MAX, type Store, Table } from '../../../include/kvstore.ts';
import type { HistoryStep } from '../../../include/room.ts';
import type { ErrorCode } from '../../../include/rpc.ts';
import { type PassHost, PassRunner } from '../read/pass-runner.ts';
import type { Throttle } from './throttle.ts';

/** Marks in a history that is as large as the store. */
const MARKS_PER_STORE = 200;

/** Milliseconds of pause per millisecond of work, as for a compaction. */
const PAUSE_FACTOR = 3;

/** What a HistoryMeter needs from its member. */
export type HistoryMeterOptions = PassHost & {
  readonly store: Pick<
    Store,
    | 'deletions'
    | 'scanHistory'
    | 'revision'
    | 'compactedPhysically'
    | 'durableCompacted'
    | 'isHalted'
  >;
  readonly throttle: Pick<Throttle, 'after'>;
  readonly onFatal: (cause: unknown) => void;
};

/** The running total of the history up to a revision. */
type Mark = { readonly revision: number; readonly totalBytes: number };

/** Measures the history of one store. */
export class HistoryMeter {
  /** Whether a scan has reached its end since the meter last rested. */
  isComplete = false;
  /** At most what the store would take without history; 0 until a scan has found that out. */
  currentBytes = 0;
  readonly #options: HistoryMeterOptions;
  /** Oldest first. Only the first may be compacted. */
  readonly #marks: Mark[] = [{ revision: 0, totalBytes: 0 }];
  #cursor: Buffer = Buffer.alloc(0);
  #scannedRevision = 0;
  /** The store's size at the last scan. A later flush changes it without a new revision. */
  #scannedBytes = 0;
  /** The sweep has removed the history up to here before a scan could count it. */
  #missedRevision = Number.NEGATIVE_INFINITY;
  #isScanning = false;

  constructor(options: HistoryMeterOptions) {
    this.#options = options;
  }

  /** The history that has been found so far, and that the store's file still holds. */
  get sizeBytes(): number {
    return this.#marks.at(-1)!.totalBytes - this.#marks[0]!.totalBytes;
  }

  /** Returns the first compaction that frees about this much, which must be above 0. */
  revisionFreeing(sizeBytes: number): number {
    const wantedBytes = this.#marks[0]!.totalBytes + Math.min(sizeBytes, this.sizeBytes);
    return this.#marks.find(({ totalBytes }) => totalBytes >= wantedBytes)!.revision;
  }

  /** Forgets what has been compacted, and scans the new revisions. */
  update(storeBytes: number): void {
    const { store, onFatal } = this.#options;
    const compacted = store.durableCompacted();
    const removedCount = this.#marks.findLastIndex(({ revision }) => revision <= compacted);
    this.#marks.splice(0, removedCount);
    if (this.#isScanning || store.isHalted()) return;
    const isSame = store.revision() === this.#scannedRevision && storeBytes === this.#scannedBytes;
    if (this.isComplete && isSame) return;
    this.#scannedBytes = storeBytes;
    this.#scan(storeBytes).catch(onFatal);
  }

  /** Notes that the store has room, so that no scan follows its writes. */
  rest(): void {
    this.isComplete = false;
    this.currentBytes = 0;
  }

  async #scan(storeBytes: number): Promise<void> {
    const { store, throttle } = this.#options;
    const markBytes = storeBytes / MARKS_PER_STORE;
    const baseBytes = this.#marks[0]!.totalBytes;
    const compacted = store.durableCompacted();
    const revisionMax = store.revision();
    const bytesMax = Math.min(markBytes, COMPACT_STEP_BYTES_MAX);
    const runner = new PassRunner(this.#options, {
      pause: (next, stepMs = 0) => throttle.after(PAUSE_FACTOR * stepMs, next),
    });
    this.#isScanning = true;
    for (;;) {
      const step = await runner.step<HistoryStep | ErrorCode | undefined>(
        this.#cursor.length === 0 ? undefined : { table: Table.Revisions, from: this.#cursor },
        () => store.scanHistory(this.#cursor, revisionMax, bytesMax),
        () => undefined,
      );
      if (typeof step !== 'object') break;
      this.#cursor = step.next;
      const swept = store.compactedPhysically();
      if (swept > this.#scannedRevision) this.#missedRevision = swept;
      if (step.sizeBytes > 0) this.#add(step, markBytes);
      this.#scannedRevision = Math.max(this.#scannedRevision, step.revision);
      if (!step.isAtEnd) continue;
      this.isComplete = true;
      // The size at the start includes whatever a sweep or a deletion has kept from this scan.
      const isWhole = this.#missedRevision <= compacted && store.deletions.count() === 0;
      const historyBytes = this.#marks.at(-1)!.totalBytes - baseBytes;
      if (isWhole) this.currentBytes = Math.max(0, storeBytes - historyBytes);
      break;
    }
    this.#isScanning = false;
  }

  /** Extends the last mark until it spans `markBytes`. */
  #add({ revision, sizeBytes }: HistoryStep, markBytes: number): void {
    const [before, last] = [this.#marks.at(-2), this.#marks.at(-1)!];
    if (before !== undefined && last.totalBytes - before.totalBytes < markBytes) this.#marks.pop();
    this.#marks.push({ revision, totalBytes: last.totalBytes + sizeBytes });
  }
}
