/** Finds the last write before a time from the stamps in backed-up log entries. Pure. */

import { STAMP_INTERVAL_MS, STAMP_SKEW_MS } from '../../../include/kvstore.ts';
import { type Entry, EntryType, type LogIndex, type Term } from '../../../include/raft.ts';
import { isDated, stampTimeOf } from '../../node/state-machine/stamp.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import type { Bounds } from './time-spans.ts';

/** One search through the entries between two marks, in log order. */
export class StampSearch {
  /** The last entry that is known to precede the time. */
  index: LogIndex;
  readonly #to: Bounds['to'];
  readonly #timeMs: number;
  #readIndex: LogIndex;
  #stamp: { readonly term: Term; readonly timeMs: number };
  #isPast = false;
  /** Whether a write without a stamp may be on either side of the time. */
  #hasUndated = false;
  #isInOrder = true;

  /** @param term the term whose clock is known to run on from the first mark, or 0 */
  constructor({ from, to }: Bounds, term: Term, timeMs: number) {
    this.index = from.index;
    this.#readIndex = from.index;
    this.#stamp = { term, timeMs: from.timeMs };
    this.#to = to;
    this.#timeMs = timeMs;
  }

  /** Whether every write is known to be before or after the time, and no stamp shows a jump. */
  get isCertain(): boolean {
    const endsInOrder = this.#stamp.timeMs <= this.#to.timeMs + STAMP_SKEW_MS;
    return (
      !this.#hasUndated && this.#isInOrder && endsInOrder && this.#readIndex === this.#to.index
    );
  }

  /** Reads an entry, if it is the next one. */
  read(entry: Entry): void {
    const { index, term, type, data } = entry;
    if (index !== this.#readIndex + 1 || index > this.#to.index) return;
    this.#readIndex = index;
    const timeMs = stampTimeOf(entry);
    if (timeMs !== undefined) return this.#readStamp(entry, timeMs);
    if (this.#isPast || type !== EntryType.Command || !isDated(decodeCommand(data))) return;
    if (term !== this.#stamp.term) this.#hasUndated = true;
    else if (this.#stamp.timeMs + STAMP_INTERVAL_MS <= this.#timeMs) this.index = index;
  }

  #readStamp({ index, term }: Entry, timeMs: number): void {
    const previous = this.#stamp;
    this.#stamp = { term, timeMs };
    if (timeMs < previous.timeMs - STAMP_SKEW_MS) this.#isInOrder = false;
    if (this.#isPast) return;
    this.#isPast = timeMs > this.#timeMs;
    if (this.#isPast) return;
    this.index = index - 1;
    this.#hasUndated = false;
  }
}
