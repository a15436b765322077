/**
 * Hashes the store in throttled steps, for the hash check.
 *
 * A slow hash is more likely to be cancelled by the next check, or to be overtaken by a compaction.
 * A hash therefore runs at full speed after a compaction, and if the previous one gave no result.
 * That compaction removes nothing until the hash has ended, unless a client waits for it.
 */

import type { HashResult, LongRead, PassProgress, Store } from '../../../include/kvstore.ts';
import type { ErrorCode } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { Throttle } from './throttle.ts';

/** Milliseconds of pause per millisecond of work. All members hash at the same time. */
const PAUSE_FACTOR = 9;

/** Milliseconds between steps while the hash waits for a sweep that waits for a client. */
const HELD_STEP_MS = 100;

/** What a BackgroundHash needs from its member. */
export type BackgroundHashOptions = {
  readonly store: Pick<Store, 'beginHash' | 'compactRevision' | 'isSweepHeld'>;
  readonly clock: Pick<Clock, 'nowMs' | 'soon' | 'after'>;
  readonly throttle: Pick<Throttle, 'after'>;
  /** Returns whether the store may be used now. */
  readonly isOpen: () => boolean;
  /** Returns whether a repair may be waiting for the hash. */
  readonly isUrgent: () => boolean;
};

/** Receives the hash, unless it failed, and the milliseconds that it worked or read the disk. */
export type OnHashed = (result: HashResult | undefined, busyMs: number) => void;

/** A hash in progress. */
type Run = {
  readonly reading: LongRead<HashResult>;
  readonly compactRevision: number;
  readonly isRetry: boolean;
  readonly onHashed: OnHashed;
  busyMs: number;
};

/** Computes one hash at a time. */
export class BackgroundHash {
  readonly #options: BackgroundHashOptions;
  #run: Run | undefined;
  #hasResult = true;

  constructor(options: BackgroundHashOptions) {
    this.#options = options;
  }

  /** Whether a hash is in progress. */
  get isRunning(): boolean {
    return this.#run !== undefined;
  }

  /** The progress of that hash. */
  get progress(): PassProgress | undefined {
    return this.#run?.reading.progress?.();
  }

  /** Starts hashing the current revision. A hash in progress ends without its callback. */
  begin(onHashed: OnHashed): void {
    const { store, clock } = this.#options;
    const isRetry = !this.#hasResult;
    this.#hasResult = false;
    const beganMs = clock.nowMs();
    const reading = store.beginHash(0, true);
    const busyMs = clock.nowMs() - beganMs;
    if (typeof reading !== 'object' || !('step' in reading)) {
      return this.#end(reading, { onHashed, busyMs });
    }
    this.#run = { reading, compactRevision: store.compactRevision(), isRetry, onHashed, busyMs };
    this.#schedule(this.#run, busyMs);
  }

  #schedule(run: Run, stepMs: number): void {
    const { clock } = this.#options;
    const fetching = run.reading.fetching?.();
    if (fetching !== undefined) {
      const beganMs = clock.nowMs();
      void fetching.then(() => {
        run.busyMs += clock.nowMs() - beganMs;
        this.#pace(run, stepMs);
      });
    } else this.#pace(run, stepMs);
  }

  #pace(run: Run, stepMs: number): void {
    const { store, clock, throttle, isUrgent } = this.#options;
    const step = (): void => this.#step(run);
    if (store.isSweepHeld()) {
      clock.after(HELD_STEP_MS, step);
    } else if (run.isRetry || store.compactRevision() !== run.compactRevision || isUrgent()) {
      clock.soon(step);
    } else {
      throttle.after(PAUSE_FACTOR * stepMs, step);
    }
  }

  #step(run: Run): void {
    if (run !== this.#run) return;
    const { clock, isOpen } = this.#options;
    if (!isOpen()) return this.#end(undefined, run);
    const beganMs = clock.nowMs();
    const result = run.reading.step();
    const stepMs = clock.nowMs() - beganMs;
    run.busyMs += stepMs;
    if (result === undefined) this.#schedule(run, stepMs);
    else this.#end(result, run);
  }

  #end(result: HashResult | ErrorCode | undefined, run: Pick<Run, 'onHashed' | 'busyMs'>): void {
    const hash = typeof result === 'object' ? result : undefined;
    this.#run = undefined;
    this.#hasResult = hash !== undefined;
    run.onHashed(hash, run.busyMs);
  }
}
