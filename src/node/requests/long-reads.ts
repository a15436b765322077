/**
 * Reads of which more is left than one turn of the event loop should do: the oldest goes on in
 * every other turn, the others one after the other in the rest, so that a long one holds up no
 * short one.
 *
 * A read for which nobody waits any more ends. One whose client leaves too much unread does not go
 * on, nor begin, until that has changed.
 *
 * A step gathers a megabyte or two. What is gathered for all but the oldest that can go on is
 * bounded by `gatheredBytesMax`: beyond, only that one goes on. What goes on with its result (the
 * writing of a large reply) takes the read's place, so that results do not gather.
 */

import type { LongRead } from '../../../include/kvstore.ts';
import { READS_GATHERED_BYTES_MAX } from '../../../include/memory.ts';
import { LONG_READS_MAX } from '../../../include/node.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import type { Reader } from './asker.ts';

/** Most bytes that one step gathers, about. */
const STEP_BYTES = 2 * 1024 * 1024;

/** Nothing can go on. */
const NONE = -1;

/** A read under way. */
type Waiting = {
  readonly reader: Reader;
  readonly id: number;
  /** Goes on, or ends if nobody waits; returns whether it has ended. */
  readonly step: () => boolean;
  steps: number;
};

/** The reads of a member that take several turns. */
export class LongReads {
  readonly #waiting: Waiting[] = [];
  #isOldestsTurn = true;
  #youngSlot = 0;
  /** The one whose step is under way. */
  #current: Waiting | undefined;

  /** Steps done for reads that are not the oldest, at which they wait for it. */
  readonly #youngStepsMax: number;

  constructor(gatheredBytesMax: number = READS_GATHERED_BYTES_MAX) {
    this.#youngStepsMax = gatheredBytesMax / STEP_BYTES;
  }

  /** How many are under way. */
  get count(): number {
    return this.#waiting.length;
  }

  /**
   * Begins a read, now or when its reader can take more; `onEnd` is told what it comes to, at once
   * if that is known: Cancelled when nobody waits for it any more.
   */
  add<T extends object>(
    reader: Reader,
    id: number,
    begin: () => T | ErrorCode | LongRead<T>,
    onEnd: (result: T | ErrorCode) => void,
  ): void {
    if (reader.isFull() || reader.isGone(id)) return this.#wait(reader, id, begin, onEnd);
    const begun = begin();
    if (!isLongRead(begun)) onEnd(begun);
    else this.#wait(reader, id, begin, onEnd, begun);
  }

  /** The same of one that may be long: it does not begin while much is gathered for others. */
  addLong<T extends object>(
    reader: Reader,
    id: number,
    begin: () => T | ErrorCode | LongRead<T>,
    onEnd: (result: T | ErrorCode) => void,
  ): void {
    let steps = 0;
    for (const each of this.#waiting) steps += each.steps;
    if (steps < this.#youngStepsMax) this.add(reader, id, begin, onEnd);
    else this.#wait(reader, id, begin, onEnd);
  }

  /** @param begun what `begin` made; it did not, yet, when left out */
  #wait<T extends object>(
    reader: Reader,
    id: number,
    begin: () => T | ErrorCode | LongRead<T>,
    onEnd: (result: T | ErrorCode) => void,
    begun?: LongRead<T>,
  ): void {
    let reading = begun;
    if (this.#waiting.length >= LONG_READS_MAX) return onEnd(ErrorCode.TooManyRequests);
    const goOn = (): T | ErrorCode | undefined => {
      if (reader.isGone(id)) return ErrorCode.Cancelled;
      if (reading !== undefined) return reading.step();
      const first = begin();
      if (!isLongRead(first)) return first;
      reading = first;
      return undefined;
    };
    const step = (): boolean => {
      const result = goOn();
      if (result !== undefined) onEnd(result);
      return result !== undefined;
    };
    this.#waiting.push({ reader, id, step, steps: begun === undefined ? 0 : 1 });
  }

  /**
   * Takes something else that goes on by steps, and ends by itself when nobody waits: the writing
   * of a large reply. It takes the place of the read whose step calls this.
   */
  addSteps(reader: Reader, id: number, step: () => boolean): void {
    const steps = this.#current?.steps ?? 0;
    const slot = this.#current === undefined ? NONE : this.#waiting.indexOf(this.#current);
    const added = { reader, id, step, steps };
    if (slot === NONE) this.#waiting.push(added);
    else this.#waiting.splice(slot + 1, 0, added);
  }

  /** Goes on with one of them; returns whether one could go on. */
  step(): boolean {
    if (this.#waiting.length === 0) return false;
    const slot = this.#pick();
    const waiting = this.#waiting[slot];
    if (waiting === undefined) return false;
    waiting.steps += 1;
    this.#current = waiting;
    const hasEnded = waiting.step();
    this.#current = undefined;
    if (!hasEnded) return true;
    this.#waiting.splice(slot, 1);
    if (slot > 0) this.#youngSlot = slot - 1;
    return true;
  }

  /** One for which nobody waits; else one that can go on. */
  #pick(): number {
    const gone = this.#waiting.findIndex(({ reader, id }) => reader.isGone(id));
    if (gone !== NONE) return gone;
    const oldest = this.#nextReady(0, this.#waiting.length);
    this.#isOldestsTurn = !this.#isOldestsTurn;
    if (this.#isOldestsTurn || oldest === NONE) return oldest;
    let youngSteps = -this.#waiting[oldest]!.steps;
    for (const { steps } of this.#waiting) youngSteps += steps;
    if (youngSteps >= this.#youngStepsMax) return oldest;
    // The rest in turn, from behind the one before.
    const behind = Math.max(oldest, Math.min(this.#youngSlot, this.#waiting.length - 1)) + 1;
    const young = this.#nextReady(behind, this.#waiting.length);
    this.#youngSlot = young === NONE ? this.#nextReady(oldest + 1, behind) : young;
    return this.#youngSlot === NONE ? oldest : this.#youngSlot;
  }

  /** The first that can go on, of those in [start, end). */
  #nextReady(start: number, end: number): number {
    for (let slot = start; slot < end; slot += 1) {
      if (!this.#waiting[slot]!.reader.isFull()) return slot;
    }
    return NONE;
  }
}

function isLongRead<T extends object>(begun: T | ErrorCode | LongRead<T>): begun is LongRead<T> {
  return typeof begun === 'object' && 'step' in begun;
}
