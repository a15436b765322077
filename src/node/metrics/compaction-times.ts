/** Measures the physical removal of compacted revisions, per step and per compaction. */

import { COMPACTION_MS_BOUNDS } from '../../../include/metrics.ts';
import { Histogram } from '../../base/metrics.ts';

/** The compaction timings of one member since it started. */
export class CompactionTimes {
  /** Duration of each step in milliseconds. A step blocks the event loop. */
  readonly steps = new Histogram(COMPACTION_MS_BOUNDS);
  /** Milliseconds from the first step to the end of the last, including pauses. */
  readonly totals = new Histogram(COMPACTION_MS_BOUNDS);
  /** When the last compaction ended, in Unix seconds, or 0 if none has. */
  lastSeconds = 0;
  #beganMs: number | undefined;

  /** Records a step. */
  stepped(beganMs: number, endedMs: number): void {
    this.#beganMs ??= beganMs;
    this.steps.observe(endedMs - beganMs);
  }

  /** Records the end of a compaction. */
  ended(nowMs: number, wallMs: number): void {
    if (this.#beganMs === undefined) return;
    this.totals.observe(nowMs - this.#beganMs);
    this.#beganMs = undefined;
    this.lastSeconds = Math.floor(wallMs / 1_000);
  }
}
