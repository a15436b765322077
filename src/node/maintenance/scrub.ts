/**
 * Scrubs the store: slowly verifies its whole file, to find corruption in data that no request
 * reads. The store records what the scrub finds, and Alarms reports it. This module also confirms
 * the store after STORE_CONFIRM_MS, so that a later crash is not blamed on the store.
 *
 *   started --due--> scrubbing, a few leaves per tick --> done --scrubMs--> scrubbing ...
 */

import { SCRUB_BEGIN, StoreCorruption } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import {
  SCRUB_BYTES_PER_SECOND,
  SCRUB_FIRST_MS,
  SCRUB_STEP_BYTES_MAX,
  STORE_CONFIRM_MS,
} from '../../../include/node.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { Store } from '../../kvstore/store.ts';
import { type PassHost, PassRunner } from '../read/pass-runner.ts';

/** Milliseconds after a system error until the scrub continues. */
const RETRY_MS = 10_000;

/** What a Scrub needs from its member. */
export type ScrubOptions = PassHost & {
  readonly store: Pick<Store, 'scrub' | 'corruption' | 'confirm'>;
  readonly log: Log;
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
  readonly #startedMs: number;
  #isConfirmed = false;
  #position = SCRUB_BEGIN;
  #runner: PassRunner;
  /** When the next scrub begins, or when the current one began. */
  #beginMs: number;
  #readBytes = 0;
  #count = 0;
  #endedMs = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#runner = new PassRunner(options);
    this.#startedMs = options.clock.nowMs();
    this.#beginMs = this.#startedMs + Math.min(options.scrubMs, SCRUB_FIRST_MS);
  }

  /** The progress, for metrics. */
  get state(): ScrubState {
    const ageMs = this.#count === 0 ? 0 : this.#options.clock.nowMs() - this.#endedMs;
    return { readBytes: this.#readBytes, count: this.#count, ageSeconds: ageMs / 1_000 };
  }

  /** Continues the scrub as far as the rate limit allows. */
  tick(): void {
    const { store, clock, scrubMs } = this.#options;
    const nowMs = clock.nowMs();
    if (!this.#isConfirmed && nowMs - this.#startedMs >= STORE_CONFIRM_MS) {
      this.#isConfirmed = true;
      void store.confirm();
    }
    if (scrubMs === 0 || nowMs < this.#beginMs || store.corruption() !== undefined) return;
    if (nowMs < this.#pausedUntilMs || this.#runner.isWaiting) return;
    const dueBytes = ((nowMs - this.#beginMs) / 1_000) * SCRUB_BYTES_PER_SECOND;
    const stepBytes = Math.min(dueBytes - this.#readBytes, SCRUB_STEP_BYTES_MAX);
    const step = (): void => this.#step(stepBytes);
    if (stepBytes > 0) void this.#runner.step(this.#position, step, () => {});
  }

  /** Verifies leaf pages. It stops at the end of their table, because the next is not fetched. */
  #step(stepBytes: number): void {
    const { table } = this.#position;
    const untilBytes = this.#readBytes + stepBytes;
    try {
      while (this.#readBytes < untilBytes && this.#position.table === table) {
        const { next, readBytes } = this.#options.store.scrub(this.#position);
        this.#readBytes += readBytes;
        this.#position = next ?? SCRUB_BEGIN;
        if (next === undefined) return this.#end();
        if (readBytes === 0) return;
      }
    } catch (cause) {
      if (cause instanceof StoreCorruption) return;
      // A file that cannot be opened or read is no proof of corruption. A flush reports a lost one.
      if (codeOf(cause) === undefined) throw cause;
      this.#options.log.warn('scrub interrupted', { reason: messageOf(cause) });
      this.#pausedUntilMs = this.#options.clock.nowMs() + RETRY_MS;
    }
  }

  #end(): void {
    const { clock, log, scrubMs } = this.#options;
    const nowMs = clock.nowMs();
    const tookSeconds = Math.round((nowMs - this.#beginMs) / 1_000);
    log.info('store scrubbed', { readBytes: this.#readBytes, tookSeconds });
    this.#runner = new PassRunner(this.#options);
    this.#count += 1;
    this.#endedMs = nowMs;
    this.#readBytes = 0;
    this.#beginMs = nowMs + scrubMs;
  }
}
