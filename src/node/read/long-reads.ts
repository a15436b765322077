/**
 * Schedules reads that need more than one event-loop iteration. The oldest read gets every second
 * step and the others share the rest round-robin, so a long read does not block a short one.
 *
 * A cancelled read ends. A read whose client has too much unread output neither starts nor
 * continues until the client has caught up. Nor does one continue while its pages are fetched.
 *
 * `bufferedBytesMax` bounds the partial results of all reads except the largest runnable one; above
 * that limit only that read continues. A hash or a count buffers nothing, so no read waits for its
 * end. Follow-up work on a result (writing a large reply) takes the read's queue position, so
 * results do not pile up.
 */

import type { LongRead } from '../../../include/kvstore.ts';
import { READS_BUFFERED_BYTES_MAX } from '../../../include/memory.ts';
import { LONG_READS_MAX } from '../../../include/node.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import type { FlowControl } from '../respond/responder.ts';

/** No read is runnable. */
const NONE = -1;

/** A read in progress. */
type Waiting = {
  readonly flow: FlowControl;
  readonly id: number;
  /** Does one step, or ends the read if it was cancelled. Returns whether it has ended. */
  readonly step: () => boolean;
  readonly heldBytes: () => number;
  /** Returns whether it waits for the disk. It then keeps its place as the largest read. */
  readonly isFetching?: () => boolean;
};

/** A member's reads that take several event-loop iterations. */
export class LongReads {
  readonly #waiting: Waiting[] = [];
  #isOldestNext = true;
  #youngSlot = 0;
  /** The read whose step is running. */
  #current: Waiting | undefined;

  readonly #bufferedBytesMax: number;

  readonly #onRunnable: () => void;

  /** @param onRunnable called when the disk has delivered the pages that a read waited for */
  constructor(bufferedBytesMax: number = READS_BUFFERED_BYTES_MAX, onRunnable = (): void => {}) {
    this.#onRunnable = onRunnable;
    this.#bufferedBytesMax = bufferedBytesMax;
  }

  /** The number of reads in progress. */
  get count(): number {
    return this.#waiting.length;
  }

  /**
   * Starts a read now, or once its client can accept more output. `onEnd` receives the result,
   * synchronously if the read completes at once, or Cancelled if the client is gone.
   */
  add<T extends object>(
    flow: FlowControl,
    id: number,
    begin: () => T | ErrorCode | LongRead<T>,
    onEnd: (result: T | ErrorCode) => void,
  ): void {
    if (flow.isFull() || flow.isGone(id)) return this.#wait(flow, id, begin, onEnd);
    const begun = begin();
    if (!isLongRead(begun)) onEnd(begun);
    else this.#wait(flow, id, begin, onEnd, begun);
  }

  /** Like `add`, for a read that may be long. Defers it while other reads buffer too much. */
  addLong<T extends object>(
    flow: FlowControl,
    id: number,
    begin: () => T | ErrorCode | LongRead<T>,
    onEnd: (result: T | ErrorCode) => void,
  ): void {
    if (this.#heldBytes() < this.#bufferedBytesMax) this.add(flow, id, begin, onEnd);
    else this.#wait(flow, id, begin, onEnd);
  }

  /** Queues a read. @param begun the result of `begin`; omitted if that has not been called yet */
  #wait<T extends object>(
    flow: FlowControl,
    id: number,
    begin: () => T | ErrorCode | LongRead<T>,
    onEnd: (result: T | ErrorCode) => void,
    begun?: LongRead<T>,
  ): void {
    let reading = begun;
    if (this.#waiting.length >= LONG_READS_MAX) return onEnd(ErrorCode.TooManyRequests);
    const advance = (): T | ErrorCode | undefined => {
      if (flow.isGone(id)) return ErrorCode.Cancelled;
      if (reading !== undefined) return reading.step();
      const first = begin();
      if (!isLongRead(first)) return first;
      reading = first;
      return undefined;
    };
    const step = (): boolean => {
      const result = advance();
      if (result === undefined) awaitPages();
      else onEnd(result);
      return result !== undefined;
    };
    let isFetching = false;
    const awaitPages = (): void => {
      const fetching = reading?.fetching?.();
      isFetching = fetching !== undefined;
      void fetching?.then(() => {
        isFetching = false;
        this.#onRunnable();
      });
    };
    awaitPages();
    const heldBytes = (): number => reading?.heldBytes() ?? 0;
    this.#waiting.push({ flow, id, step, heldBytes, isFetching: () => isFetching });
  }

  /**
   * Queues other stepwise work, such as writing a large reply, which must end itself on
   * cancellation. If a read's step calls this, the work takes that read's queue position.
   */
  addSteps(flow: FlowControl, id: number, step: () => boolean): void {
    // The result and its encoding are both in memory.
    const heldBytes = 2 * (this.#current?.heldBytes() ?? 0);
    const slot = this.#current === undefined ? NONE : this.#waiting.indexOf(this.#current);
    const added = { flow, id, step, heldBytes: () => heldBytes };
    if (slot === NONE) this.#waiting.push(added);
    else this.#waiting.splice(slot + 1, 0, added);
  }

  /** Does one step of one read. Returns whether any read was runnable. */
  step(): boolean {
    if (this.#waiting.length === 0) return false;
    const slot = this.#pick();
    const waiting = this.#waiting[slot];
    if (waiting === undefined) return false;
    this.#current = waiting;
    const hasEnded = waiting.step();
    this.#current = undefined;
    if (!hasEnded) return true;
    this.#waiting.splice(slot, 1);
    if (slot > 0) this.#youngSlot = slot - 1;
    return true;
  }

  /** Returns the slot to step next: a cancelled read if there is one, else a runnable one. */
  #pick(): number {
    const gone = this.#waiting.findIndex(({ flow, id }) => flow.isGone(id));
    if (gone !== NONE) return gone;
    const largest = this.#largestIfFull();
    if (largest !== NONE) return this.#waiting[largest]!.isFetching?.() === true ? NONE : largest;
    const oldest = this.#nextReady(0, this.#waiting.length);
    this.#isOldestNext = !this.#isOldestNext;
    if (this.#isOldestNext || oldest === NONE) return oldest;
    // Round-robin over the younger reads, starting after the previous one.
    const afterPrevious = Math.max(oldest, Math.min(this.#youngSlot, this.#waiting.length - 1)) + 1;
    const young = this.#nextReady(afterPrevious, this.#waiting.length);
    this.#youngSlot = young === NONE ? this.#nextReady(oldest + 1, afterPrevious) : young;
    return this.#youngSlot === NONE ? oldest : this.#youngSlot;
  }

  #heldBytes(): number {
    let sumBytes = 0;
    for (const { heldBytes } of this.#waiting) sumBytes += heldBytes();
    return sumBytes;
  }

  /** Returns the runnable read that buffers the most if the others are at the limit, or NONE. */
  #largestIfFull(): number {
    const excessBytes = this.#heldBytes() - this.#bufferedBytesMax;
    if (excessBytes < 0) return NONE;
    let largest = NONE;
    let mostBytes = 0;
    for (const [slot, { flow, heldBytes }] of this.#waiting.entries()) {
      if (heldBytes() <= mostBytes || flow.isFull()) continue;
      largest = slot;
      mostBytes = heldBytes();
    }
    return excessBytes >= mostBytes ? largest : NONE;
  }

  /** Returns the first runnable slot in [start, end), or NONE. */
  #nextReady(start: number, end: number): number {
    for (let slot = start; slot < end; slot += 1) {
      const { flow, isFetching } = this.#waiting[slot]!;
      if (!flow.isFull() && isFetching?.() !== true) return slot;
    }
    return NONE;
  }
}

/** Returns whether a read that has begun needs more steps. */
export function isLongRead<T extends object>(
  begun: T | ErrorCode | LongRead<T>,
): begun is LongRead<T> {
  return typeof begun === 'object' && 'step' in begun;
}
