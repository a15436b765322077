/**
 * Schedules scrubs, which verify the store's whole file, to find corruption that no read would. The
 * store records what a scrub finds, and Alarms reports it.
 *
 * A file that the start could not verify in time is scrubbed at once, and at full speed, because
 * clients already read it. So is a file that is suspect. The periodic scrubs are slow.
 */

import { StoreCorruption } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import { SCRUB_BYTES_PER_SECOND, SCRUB_STEP_BYTES } from '../../../include/node.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Store } from '../../kvstore/store.ts';

/** Milliseconds after an error until the scrub continues. */
const RETRY_MS = 10_000;

/** What a Scrub needs from its member. */
export type ScrubOptions = {
  readonly store: Pick<Store, 'scrub' | 'isVerified' | 'corruption'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  /** Returns whether the store may be used now. */
  readonly isOpen: () => boolean;
  /** Milliseconds between scrubs. 0 disables them. */
  readonly scrubMs: number;
};

/** The progress of scrubbing. */
export type ScrubState = {
  /** Bytes read by the scrub in progress, or 0 between scrubs. */
  readonly readBytes: number;
  /** Scrubs completed since start-up. */
  readonly count: number;
  /** Seconds since the last scrub ended, or 0 if none has. */
  readonly ageSeconds: number;
};

/** Scrubs the store of one member. */
export class Scrub {
  readonly #options: ScrubOptions;
  /** When the next scrub begins, or when the current one began. */
  #beginMs: number;
  #readBytes = 0;
  #count = 0;
  /** Scrubs run at full speed until `#count` has reached this. */
  #requestedCount = 0;
  #endedMs = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #isRunning = false;

  constructor(options: ScrubOptions) {
    const { store, clock, scrubMs } = options;
    this.#options = options;
    this.#beginMs = clock.nowMs() + (store.isVerified() ? scrubMs : 0);
  }

  /** The progress, for metrics. */
  get state(): ScrubState {
    const ageMs = this.#count === 0 ? 0 : this.#options.clock.nowMs() - this.#endedMs;
    return { readBytes: this.#readBytes, count: this.#count, ageSeconds: ageMs / 1_000 };
  }

  /** Continues the scrub as far as the rate limit allows. */
  tick(): void {
    if (!this.#isRunning && this.#isStepDue()) void this.#run();
  }

  /** Verifies the whole file at full speed, unless scrubs are disabled. */
  request(): void {
    // A scrub in progress may have passed the page before it was damaged.
    const isInProgress = this.#isRunning || this.#readBytes > 0;
    this.#requestedCount = this.#count + (isInProgress ? 2 : 1);
    if (!isInProgress) this.#beginMs = this.#options.clock.nowMs();
  }

  get #isRequested(): boolean {
    return this.#count < this.#requestedCount;
  }

  #isStepDue(): boolean {
    const { store, clock, scrubMs, isOpen } = this.#options;
    const nowMs = clock.nowMs();
    if (scrubMs === 0 || nowMs < this.#beginMs || nowMs < this.#pausedUntilMs) return false;
    if (!isOpen() || store.corruption() !== undefined) return false;
    const dueBytes = ((nowMs - this.#beginMs) / 1_000) * SCRUB_BYTES_PER_SECOND;
    return this.#isRequested || !store.isVerified() || this.#readBytes <= dueBytes;
  }

  async #run(): Promise<void> {
    const { store, clock, log } = this.#options;
    this.#isRunning = true;
    try {
      do {
        const { readBytes, isDone } = await store.scrub(SCRUB_STEP_BYTES);
        this.#readBytes += readBytes;
        if (isDone) this.#end();
      } while (this.#isStepDue());
    } catch (cause) {
      if (cause instanceof StoreCorruption) return;
      // A file that cannot be opened or read is no proof of corruption. A flush reports a lost one.
      log.warn('scrub interrupted', { reason: messageOf(cause) });
      this.#pausedUntilMs = clock.nowMs() + RETRY_MS;
    } finally {
      this.#isRunning = false;
    }
  }

  #end(): void {
    const { clock, log, scrubMs } = this.#options;
    const nowMs = clock.nowMs();
    const tookSeconds = Math.round((nowMs - this.#beginMs) / 1_000);
    log.info('store scrubbed', { readBytes: this.#readBytes, tookSeconds });
    this.#count += 1;
    this.#endedMs = nowMs;
    this.#readBytes = 0;
    this.#beginMs = nowMs + (this.#isRequested ? 0 : scrubMs);
  }
}
