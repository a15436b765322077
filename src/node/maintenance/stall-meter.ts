/**
 * Measures how long a member has been waiting for its disk. It samples the member's state at each
 * tick, so the write path pays nothing.
 *
 * The member waits while a WAL write is unconfirmed, while a write waits for free space, and while
 * writes wait for a flush that is overdue. A flush that delays nothing is not a stall, however long
 * it takes.
 */

import { type Store, UNFLUSHED_BYTES_MAX } from '../../../include/kvstore.ts';
import type { Raft } from '../raft/raft.ts';

/** How long a slow write is remembered after it has ended, in milliseconds. */
export const LATENCY_WINDOW_MS = 10_000;

/** What the meter samples. */
export type StallMeterOptions = {
  readonly raft: Pick<Raft, 'writes'>;
  readonly store: Pick<Store, 'unflushedBytes' | 'durableApplied'>;
  /** Whether a flush is far too late and delays writes. */
  readonly flushPacer: { readonly isOverdue: boolean };
  /** Whether a write has failed for lack of space and is being retried. */
  readonly isDiskFull: () => boolean;
};

/** The time for which one kind of work has been pending without progress. */
class Wait {
  ms = 0;
  /** The progress at the previous sample; undefined if nothing was pending. */
  #position: number | undefined;

  sample(isPending: boolean, position: number, elapsedMs: number): void {
    this.ms = isPending && position === this.#position ? this.ms + elapsedMs : 0;
    this.#position = isPending ? position : undefined;
  }
}

/** The disk waits of one member. */
export class StallMeter {
  readonly #options: StallMeterOptions;
  readonly #wal = new Wait();
  readonly #flush = new Wait();
  readonly #space = new Wait();
  /** The longest wait of the current half of the window, and of the previous half. */
  #longestMs = 0;
  #previousLongestMs = 0;
  #halfWindowMs = 0;

  constructor(options: StallMeterOptions) {
    this.#options = options;
  }

  /** Milliseconds that the current wait has lasted; 0 if there is none. */
  get waitMs(): number {
    return Math.max(this.#wal.ms, this.#flush.ms, this.#space.ms);
  }

  /** The longest recent wait in milliseconds, including the current one. */
  get latencyMs(): number {
    return Math.max(this.#longestMs, this.#previousLongestMs);
  }

  /** Takes a sample. @param elapsedMs time that the process has run since the previous sample */
  sample(elapsedMs: number): void {
    const { raft, store, flushPacer, isDiskFull } = this.#options;
    const { newestNumber, confirmedNumber } = raft.writes;
    this.#wal.sample(newestNumber > confirmedNumber, confirmedNumber, elapsedMs);
    const isFlushAwaited = flushPacer.isOverdue || store.unflushedBytes() >= UNFLUSHED_BYTES_MAX;
    this.#flush.sample(isFlushAwaited, store.durableApplied(), elapsedMs);
    this.#space.sample(isDiskFull(), 0, elapsedMs);

    this.#halfWindowMs += elapsedMs;
    if (this.#halfWindowMs >= LATENCY_WINDOW_MS / 2) {
      this.#halfWindowMs = 0;
      this.#previousLongestMs = this.#longestMs;
      this.#longestMs = 0;
    }
    this.#longestMs = Math.max(this.#longestMs, this.waitMs);
  }
}
