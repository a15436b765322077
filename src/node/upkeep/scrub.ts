/**
 * Looks at all that the store's file holds, at a slow pace, so that damage is found which nobody
 * reads: what a look finds, the store remembers (Alarms). And says that the store has served, so
 * that a later end of the process is not laid at its door.
 *
 *   begun --due--> looking, a few leaves a tick --> done --scrubMs--> looking ...
 */

import { SCRUB_BEGIN, StoreDamage } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import {
  SCRUB_BYTES_PER_SECOND,
  SCRUB_FIRST_MS,
  SCRUB_STEP_BYTES_MAX,
  STORE_PROVEN_MS,
} from '../../../include/node.ts';
import type { Clock } from '../../clock.ts';
import type { Store } from '../../kvstore/store.ts';

/** What a member lends. */
export type ScrubOptions = {
  readonly store: Pick<Store, 'scrub' | 'damage' | 'confirm'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  /** Milliseconds between two looks; 0 for none. */
  readonly scrubMs: number;
};

/** How far the looks at a store have come. */
export type ScrubState = {
  /** Bytes that the look under way has read; 0 between two. */
  readonly readBytes: number;
  /** Looks at everything that ended, since the start. */
  readonly count: number;
  /** Seconds since the last of them ended; 0 before. */
  readonly ageSeconds: number;
};

/** The looks of one member at its store. */
export class Scrub {
  readonly #options: ScrubOptions;
  readonly #startedMs: number;
  #isConfirmed = false;
  #place = SCRUB_BEGIN;
  /** When the next look begins, or the one under way did. */
  #beginMs: number;
  #readBytes = 0;
  #count = 0;
  #endedMs = 0;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#startedMs = options.clock.nowMs();
    this.#beginMs = this.#startedMs + Math.min(options.scrubMs, SCRUB_FIRST_MS);
  }

  /** What is to be told of it. */
  get state(): ScrubState {
    const ageMs = this.#count === 0 ? 0 : this.#options.clock.nowMs() - this.#endedMs;
    return { readBytes: this.#readBytes, count: this.#count, ageSeconds: ageMs / 1_000 };
  }

  /** Goes on, as far as the pace allows. */
  tick(): void {
    const { store, clock, scrubMs } = this.#options;
    const nowMs = clock.nowMs();
    if (!this.#isConfirmed && nowMs - this.#startedMs >= STORE_PROVEN_MS) {
      this.#isConfirmed = true;
      void store.confirm();
    }
    if (scrubMs === 0 || nowMs < this.#beginMs || store.damage() !== undefined) return;
    const dueBytes = ((nowMs - this.#beginMs) / 1_000) * SCRUB_BYTES_PER_SECOND;
    let stepBytes = Math.min(dueBytes - this.#readBytes, SCRUB_STEP_BYTES_MAX);
    while (stepBytes > 0) {
      const readBytes = this.#step();
      if (readBytes === 0) return;
      stepBytes -= readBytes;
    }
  }

  /** Looks at one leaf. Returns the bytes read; 0 when there is no more to be done now. */
  #step(): number {
    try {
      const { next, readBytes } = this.#options.store.scrub(this.#place);
      this.#readBytes += readBytes;
      if (next === undefined) this.#end();
      this.#place = next ?? SCRUB_BEGIN;
      return next === undefined ? 0 : readBytes;
    } catch (cause) {
      if (cause instanceof StoreDamage) return 0;
      throw cause;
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
    this.#beginMs = nowMs + scrubMs;
  }
}
