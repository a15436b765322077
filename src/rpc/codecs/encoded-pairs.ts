/**
 * Encodes a range's pairs while the store reads them, so that no pair stays in memory as an object.
 *
 * The segments of the writer have one owner: this object, until `moveTo` or `drop` passes them on.
 */

import type { KeyValue, PairSink } from '../../../include/kvstore.ts';
import type { RangeReply } from '../../../include/rpc.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putPair } from './pair.ts';
import { putPairMessage } from './pair-message.ts';

/** A reply that is about to be written. If it has `encoded`, its `kvs` are empty. */
export type OutgoingRangeReply = RangeReply & { readonly encoded?: EncodedPairs | undefined };

/** The pairs of one reply. */
export class EncodedPairs implements PairSink {
  count = 0;
  /** Bytes of keys and values. */
  pairBytes = 0;
  readonly #writer: FrameWriter;
  readonly #put: typeof putPair;

  /** @param writer empty, and with the segment pool of the reply's connection */
  constructor(writer: FrameWriter, asMessages: boolean) {
    this.#writer = writer;
    this.#put = asMessages ? putPairMessage : putPair;
  }

  add(pair: KeyValue): void {
    this.#put(this.#writer, pair);
    this.count += 1;
    this.pairBytes += pair.key.length + pair.value.length;
  }

  /** Appends the pairs to a writer's open frame. */
  moveTo(writer: FrameWriter): void {
    writer.append(this.#writer);
  }

  /** Returns the segments that have not been moved to the pool. */
  drop(): void {
    this.#writer.drop();
  }
}
