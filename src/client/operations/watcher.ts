/**
 * The async iterator over a watch. It buffers events until the user consumes them. Above
 * WATCH_BUFFER_BYTES it suspends the watch, and it resumes once the buffer is half empty.
 */

import { WATCH_BUFFER_BYTES, type WatchEvents, type Watcher } from '../../../include/client.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { Ring } from '../../ring.ts';
import { WatchFlow, type WatchFlowOptions, type WatchSink } from './watch-flow.ts';

/** Memory overhead of an event, in addition to its keys and values. */
const EVENT_BYTES = 256;

/** Buffered bytes at or below which a suspended watch resumes. */
const RESUME_BYTES = WATCH_BUFFER_BYTES / 2;

type Waiting = { readonly batch: WatchEvents; readonly sizeBytes: number };

type Taker = {
  readonly resolve: (result: IteratorResult<WatchEvents, undefined>) => void;
  readonly reject: (error: KvorumError) => void;
};

/** Options of an iterable watch. */
export type WatchTaskOptions = Omit<WatchFlowOptions, 'sink'>;

/** A client's watch as an async iterable. */
export class WatchTask implements Watcher, WatchSink {
  readonly created: Promise<number>;

  readonly #flow: WatchFlow;
  readonly #tellsProgress: boolean;
  #tellCreated: (revision: number) => void = () => {};
  #tellRefused: (error: KvorumError) => void = () => {};

  readonly #waiting: Ring<Waiting> = new Ring();
  #waitingBytes = 0;
  readonly #takers: Ring<Taker> = new Ring();

  #hasEnded = false;
  /** The error that ended the watch, until it is thrown. Undefined if the user closed it. */
  #error: KvorumError | undefined = undefined;

  constructor(options: WatchTaskOptions) {
    this.#tellsProgress = options.request.progressNotify;
    this.created = new Promise((resolve, reject) => {
      this.#tellCreated = resolve;
      this.#tellRefused = reject;
    });
    this.created.catch(() => {}); // the iterator reports the error too
    this.#flow = new WatchFlow({ ...options, sink: this });
    this.#flow.start();
  }

  [Symbol.asyncIterator](): AsyncIterator<WatchEvents, undefined> {
    return {
      next: () => new Promise((resolve, reject) => this.#take({ resolve, reject })),
      return: async () => {
        await this.close();
        return { done: true, value: undefined };
      },
    };
  }

  progress(): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.#hasEnded) {
        reject(this.#error ?? closedError());
        return;
      }
      const told = (revision: number): void => {
        if (this.#tellsProgress) this.onBatch({ revision, events: [] });
        resolve(revision);
      };
      this.#flow.progress(told, reject);
    });
  }

  async close(): Promise<void> {
    while (this.#waiting.shift() !== undefined);
    this.#error = undefined;
    await this.#end(undefined);
  }

  onAccepted(next: number): void {
    this.#tellCreated(next);
  }

  /** Always false: `onBatch` suspends the watch itself when the buffer is full. */
  isFull(): boolean {
    return false;
  }

  /** Passes a batch to a waiting reader or buffers it. Suspends the watch above the limit. */
  onBatch(batch: WatchEvents): void {
    const taker = this.#takers.shift();
    if (taker !== undefined) {
      taker.resolve({ done: false, value: batch });
      return;
    }
    const sizeBytes = sizeOf(batch);
    this.#waiting.push({ batch, sizeBytes });
    this.#waitingBytes += sizeBytes;
    if (this.#waitingBytes > WATCH_BUFFER_BYTES) this.#flow.hold();
  }

  onFailed(error: KvorumError): void {
    void this.#end(error);
  }

  #take(taker: Taker): void {
    const waiting = this.#waiting.shift();
    if (waiting !== undefined) {
      this.#waitingBytes -= waiting.sizeBytes;
      taker.resolve({ done: false, value: waiting.batch });
      if (this.#waitingBytes <= RESUME_BYTES && !this.#hasEnded) this.#flow.resume();
    } else if (!this.#hasEnded) {
      this.#takers.push(taker);
    } else if (this.#error !== undefined) {
      taker.reject(this.#error);
      this.#error = undefined;
    } else {
      taker.resolve({ done: true, value: undefined });
    }
  }

  /** Ends the watch. Buffered batches are still yielded. */
  async #end(error: KvorumError | undefined): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#error = error;
    this.#tellRefused(error ?? closedError());
    for (let taker = this.#takers.shift(); taker !== undefined; taker = this.#takers.shift()) {
      this.#take(taker);
    }
    await new Promise<void>((resolve) => {
      this.#flow.end(error ?? closedError(), () => resolve());
    });
  }
}

function closedError(): KvorumError {
  return new KvorumError(ErrorCode.Stopped, 'the watch is closed');
}

/** Estimates the memory that a buffered batch uses, in bytes. */
function sizeOf(batch: WatchEvents): number {
  let sizeBytes = EVENT_BYTES;
  for (const { kv, prevKv } of batch.events) {
    sizeBytes += EVENT_BYTES + kv.key.length + kv.value.length;
    if (prevKv !== undefined) sizeBytes += prevKv.key.length + prevKv.value.length;
  }
  return sizeBytes;
}
