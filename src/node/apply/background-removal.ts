/**
 * Physically removes deleted and compacted data in the background. The work is throttled and runs
 * in steps, each in its own event-loop iteration, until none is left.
 *
 *   step --> more to delete: pause, next step
 *        --> more to compact: ahead of its pace or of the flushes? a later pump continues
 *                             a hash check runs? likewise
 *                             pages in memory? pause, next step
 *                             else read ahead in another thread, then the next step
 */

import type { PassProgress } from '../../../include/kvstore.ts';
import type { Clock } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import type { Throttle } from '../maintenance/throttle.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import { CompactionPacer } from './compaction-pacer.ts';

/**
 * Milliseconds of pause per millisecond of work while the member is busy. Writes may be waiting for
 * a deletion. None waits for a compaction, and all members compact at the same time.
 */
const PAUSE_FACTORS = { deletion: 1, compaction: 3 } as const;

/** What a BackgroundRemoval needs from its member. */
export type BackgroundRemovalOptions = {
  readonly store: Store;
  readonly clock: Clock;
  readonly throttle: Throttle;
  readonly metrics: NodeMetrics;
  /** Returns whether the store may be used now. */
  readonly isOpen: () => boolean;
  /** Returns false while the store has too much unflushed data. */
  readonly mayRemove: () => boolean;
  /** Returns whether a hash check runs, which a compaction step would restart. */
  readonly isHashing: () => boolean;
  /** Does one deletion step and returns whether more remains. */
  readonly deleteStep: () => boolean;
  /** Does one compaction step and returns whether more remains. */
  readonly compactStep: () => boolean;
  /** Called after each step. */
  readonly onStep: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/** Runs the background removal of one member. */
export class BackgroundRemoval {
  readonly #options: BackgroundRemovalOptions;
  readonly #pacer: CompactionPacer;
  #isStepDue = false;
  #isReadingAhead = false;
  /** The duration of the last step. */
  #tookMs = 0;
  /** Where the sweep in progress took its first step. */
  #began: { readonly revision: number; readonly sweptBytes: number } | undefined;

  constructor(options: BackgroundRemovalOptions) {
    this.#options = options;
    this.#pacer = new CompactionPacer(options.store);
    options.metrics.tasks.begin('compaction', () => this.#progress());
  }

  /**
   * Schedules a step if there is anything to remove. Call it in every pump: removal pauses so as
   * not to outrun the flush that apply waits for, and resumes after that flush.
   */
  run(): void {
    const { store, clock, throttle, isOpen, mayRemove, deleteStep, onStep } = this.#options;
    if (this.#isStepDue || store.isHalted() || !isOpen() || !this.#hasWork()) return;
    if (!mayRemove()) return;
    this.#isStepDue = true;
    const factor = store.deletions.count() > 0 ? PAUSE_FACTORS.deletion : PAUSE_FACTORS.compaction;
    throttle.after(factor * this.#tookMs, () => {
      this.#isStepDue = false;
      if (!isOpen()) return;
      const startMs = clock.nowMs();
      const hasMore = deleteStep() || this.#compact();
      this.#tookMs = clock.nowMs() - startMs;
      onStep();
      if (hasMore) this.run();
    });
  }

  /** Forgets the progress of the sweep, because a snapshot has replaced its store. */
  storeReplaced(): void {
    this.#began = undefined;
  }

  #hasWork(): boolean {
    const { store, clock } = this.#options;
    if (store.deletions.count() > 0) return true;
    if (store.isSweepHeld() || this.#isSweepPaused()) return false;
    if (store.compactedPhysically() >= store.compactRevision()) return false;
    return store.isCompactionAwaited() || this.#pacer.isDue(clock.nowMs());
  }

  #isSweepPaused(): boolean {
    const { store, isHashing } = this.#options;
    if (this.#isReadingAhead || store.isFlushFullOfRemovals()) return true;
    return isHashing() && !store.isCompactionAwaited();
  }

  #compact(): boolean {
    const { store, onFatal } = this.#options;
    if (this.#isSweepPaused()) return false;
    const reading = store.readAhead();
    if (reading === undefined) return this.#compactStep();
    this.#isReadingAhead = true;
    reading.then(() => {
      this.#isReadingAhead = false;
      this.run();
    }, onFatal);
    return false;
  }

  #compactStep(): boolean {
    const { store, clock, compactStep, metrics } = this.#options;
    const beganMs = clock.nowMs();
    this.#began ??= { revision: store.compactedPhysically(), sweptBytes: store.sweptBytes() };
    const hasMore = compactStep();
    const nowMs = clock.nowMs();
    metrics.compactions.stepped(beganMs, nowMs);
    const isDone = store.compactedPhysically() >= store.compactRevision();
    if (isDone) metrics.compactions.ended(nowMs, clock.wallMs());
    if (isDone) this.#began = undefined;
    return hasMore;
  }

  /** Extrapolates from the revisions so far. A sweep that nobody waits for is routine. */
  #progress(): PassProgress | undefined {
    const { store } = this.#options;
    if (this.#began === undefined || !store.isCompactionAwaited()) return undefined;
    const { revision, sweptBytes } = this.#began;
    const doneBytes = store.sweptBytes() - sweptBytes;
    const part = (store.compactedPhysically() - revision) / (store.compactRevision() - revision);
    if (doneBytes <= 0 || part <= 0) return undefined;
    return { doneBytes, totalBytes: Math.round(doneBytes / part) };
  }
}
