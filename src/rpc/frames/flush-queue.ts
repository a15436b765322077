/**
 * Batches socket writes. Connections with unsent frames queue here and are flushed once each, at
 * the end of the event-loop iteration or earlier if the owner calls flush.
 */

import type { Clock, Timer } from '../../base/clock.ts';
import { SegmentPool } from './segment-pool.ts';

/** An object with frames to send. */
export type Flushable = { readonly flush: () => void };

/** The connections to flush at the end of this event-loop iteration. There is one per thread. */
export class FlushQueue {
  /** The buffers that the connections of this thread write into. */
  readonly pool: SegmentPool;

  readonly #clock: Pick<Clock, 'soon'>;
  #waiting: Flushable[] = [];
  #spare: Flushable[] = [];
  #scheduled: Timer | undefined;

  /** @param pooledBytesMax limits the free large segments */
  constructor(clock: Pick<Clock, 'soon'>, pooledBytesMax?: number) {
    this.pool = new SegmentPool(pooledBytesMax);
    this.#clock = clock;
  }

  /** Queues a connection that now has unsent frames, to be flushed in this iteration. */
  add(flushable: Flushable): void {
    this.#waiting.push(flushable);
    this.#scheduled ??= this.#clock.soon(this.#onScheduled);
  }

  /** Flushes all queued connections now. */
  flush(): void {
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    // Cancel the scheduled flush, which would cost an event-loop iteration with nothing to do.
    this.#scheduled?.cancel();
    this.#scheduled = undefined;
    this.#waiting = this.#spare;
    this.#spare = waiting;
    for (let slot = 0; slot < waiting.length; slot += 1) waiting[slot]!.flush();
    waiting.length = 0;
  }

  readonly #onScheduled = (): void => {
    this.#scheduled = undefined;
    this.flush();
  };
}
