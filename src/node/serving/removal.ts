/**
 * Removes what is deleted or compacted beside what the member serves, throttled, step by step, each
 * in a turn of the event loop of its own, as long as there is something.
 *
 *   step --> more to delete: rest, next step
 *        --> more to compact: is it ahead of its pace? a later pump goes on
 *                             is it in memory? rest, next step
 *                             else read ahead in another thread, then the next step
 */

import { FLUSH_BYTES } from '../../../include/kvstore.ts';
import type { Clock } from '../../clock.ts';
import type { Store } from '../../kvstore/store.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import { CompactionPace } from './compaction-pace.ts';
import type { Throttle } from './throttle.ts';

/**
 * Milliseconds of rest for each that a step took, while others are served. Writes may wait for a
 * deletion; for a compaction none does, and all members make it at once.
 */
const REST_FACTORS = { deletion: 1, compaction: 3 } as const;

/** What a member lends. */
export type RemovalOptions = {
  readonly store: Store;
  readonly clock: Clock;
  readonly throttle: Throttle;
  readonly metrics: NodeMetrics;
  /** Whether the store may be used now. */
  readonly isOpen: () => boolean;
  /** Goes on with a deletion; returns whether more is left. */
  readonly deleteStep: () => boolean;
  /** Goes on with a compaction; returns whether more is left. */
  readonly compactStep: () => boolean;
  /** A step was taken. */
  readonly onStep: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/** The removal of one member. */
export class Removal {
  readonly #options: RemovalOptions;
  readonly #pace: CompactionPace;
  #isStepDue = false;
  #isReadingAhead = false;
  /** What the last step took. */
  #tookMs = 0;

  constructor(options: RemovalOptions) {
    this.#options = options;
    this.#pace = new CompactionPace(options.store);
  }

  /**
   * Sees to it that there will be a step, if there is something to remove. Call it in each pump:
   * removing must not outrun the flush that applying waits for, and goes on behind it.
   */
  run(): void {
    const { store, clock, throttle, isOpen, deleteStep, onStep } = this.#options;
    if (this.#isStepDue || store.isHalted() || !isOpen() || !this.#hasWork()) return;
    if (store.unflushedBytes() >= FLUSH_BYTES) return;
    this.#isStepDue = true;
    const factor = store.deletions.count() > 0 ? REST_FACTORS.deletion : REST_FACTORS.compaction;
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

  #hasWork(): boolean {
    const { store, clock } = this.#options;
    if (store.deletions.count() > 0) return true;
    if (this.#isReadingAhead || store.compactedPhysically() >= store.compactRevision())
      return false;
    return store.isCompactionAwaited() || this.#pace.isDue(clock.nowMs());
  }

  #compact(): boolean {
    const { store, onFatal } = this.#options;
    if (this.#isReadingAhead) return false;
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
    const hasMore = compactStep();
    const nowMs = clock.nowMs();
    metrics.compactions.stepped(beganMs, nowMs);
    const isDone = store.compactedPhysically() >= store.compactRevision();
    if (isDone) metrics.compactions.ended(nowMs, clock.wallMs());
    return hasMore;
  }
}
