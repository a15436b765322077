/**
 * Encodes a large range reply over several event-loop iterations. It uses a separate writer, whose
 * finished frame is appended to the connection's pending output. Other replies, to this client and
 * to others, are sent in the meantime.
 */

import { ErrorCode, KvorumError, type RangeReply } from '../../../include/rpc.ts';
import { writeError } from '../codecs/connection.ts';
import { putPair } from '../codecs/pair.ts';
import { putPairMessage } from '../codecs/pair-message.ts';
import { beginRangeReply } from '../codecs/reply.ts';
import type { FrameWriter } from '../frames/writer.ts';
import type { Connection } from './connection.ts';

/** Key-value pairs encoded per event-loop iteration, which takes about 1 ms. */
const STEP_PAIRS_MAX = 2_000;

/** A step ends early after this many bytes of keys and values. */
const STEP_BYTES_MAX = 2 * 1024 * 1024;

/** Returns whether a reply needs more than one event-loop iteration to encode. */
export function isLargeReply(reply: RangeReply): boolean {
  return reply.kvs.length > STEP_PAIRS_MAX || rangeBytes(reply) > STEP_BYTES_MAX;
}

/** Returns the bytes of a reply's keys and values. */
export function rangeBytes({ kvs }: RangeReply): number {
  let sizeBytes = 0;
  for (const { key, value } of kvs) sizeBytes += key.length + value.length;
  return sizeBytes;
}

/** A range reply that is being encoded in steps. */
export class LargeReply {
  readonly #connection: Connection;
  readonly #id: number;
  readonly #body: RangeReply;
  readonly #writer: FrameWriter;
  readonly #isCancelled: () => boolean;
  #slot = 0;

  /** @param isCancelled returns true once the client no longer waits for the reply */
  constructor(connection: Connection, id: number, body: RangeReply, isCancelled: () => boolean) {
    this.#connection = connection;
    this.#isCancelled = isCancelled;
    this.#id = id;
    this.#body = body;
    this.#writer = connection.sideWriter();
    beginRangeReply(this.#writer, id, body);
  }

  /** Encodes the next batch of pairs. Returns true when the reply is finished or cancelled. */
  step(): boolean {
    const { kvs, asMessages } = this.#body;
    if (this.#isCancelled()) {
      this.#writer.drop();
      const { code, message } = new KvorumError(ErrorCode.Cancelled);
      writeError(this.#connection.writer, this.#id, code, message);
      return true;
    }
    const put = asMessages === true ? putPairMessage : putPair;
    const end = Math.min(kvs.length, this.#slot + STEP_PAIRS_MAX);
    for (let sizeBytes = 0; this.#slot < end && sizeBytes < STEP_BYTES_MAX; this.#slot += 1) {
      const pair = kvs[this.#slot]!;
      put(this.#writer, pair);
      sizeBytes += pair.key.length + pair.value.length;
    }
    if (this.#slot < kvs.length) return false;
    this.#end();
    return true;
  }

  #end(): void {
    const { writer } = this.#connection;
    try {
      this.#writer.end();
      writer.adopt(this.#writer);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#writer.drop();
      writeError(writer, this.#id, error.code, error.message);
    }
  }
}
