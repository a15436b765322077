/**
 * Encodes a large reply over several event-loop iterations. It uses a separate writer, whose
 * finished frame is appended to the connection's pending output. Other replies, to this client and
 * to others, are sent in the meantime.
 */

import { TXN_RESULT_BYTES_MAX } from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, KvorumError, type Reply } from '../../../include/rpc.ts';
import { writeError } from '../codecs/connection.ts';
import { exceeds, putReplyParts } from '../codecs/reply-parts.ts';
import type { FrameWriter } from '../frames/writer.ts';
import type { Connection } from './connection.ts';

/** List items encoded per event-loop iteration, which takes about 1 ms. */
const STEP_ITEMS_MAX = 2_000;

/** A step ends early after this many bytes. */
const STEP_BYTES_MAX = 2 * 1024 * 1024;

/**
 * Returns whether a reply needs more than one event-loop iteration to encode. A write produces up
 * to TXN_RESULT_BYTES_MAX in one step, so such results would pile up if encoding them took many.
 */
export function isLargeReply(reply: Reply): boolean {
  const mayBeWrite = reply.type === FrameType.Txn || reply.type === FrameType.DeleteRange;
  const bytes = mayBeWrite ? TXN_RESULT_BYTES_MAX : STEP_BYTES_MAX;
  return exceeds(reply, { items: STEP_ITEMS_MAX, bytes });
}

/** A reply that is being encoded in steps. */
export class LargeReply {
  /** The bytes that have been encoded. */
  sizeBytes = 0;
  readonly #connection: Connection;
  readonly #id: number;
  readonly #parts: Iterator<void>;
  readonly #writer: FrameWriter;
  readonly #isCancelled: () => boolean;

  /** @param isCancelled returns true once the client no longer waits for the reply */
  constructor(connection: Connection, id: number, reply: Reply, isCancelled: () => boolean) {
    this.#connection = connection;
    this.#isCancelled = isCancelled;
    this.#id = id;
    this.#writer = connection.sideWriter();
    this.#writer.begin(FrameType.Reply, id);
    this.#parts = putReplyParts(this.#writer, reply);
  }

  /** Encodes the next batch of items. Returns true when the reply is finished or cancelled. */
  step(): boolean {
    if (this.#isCancelled()) {
      this.#writer.drop();
      const { code, message } = new KvorumError(ErrorCode.Cancelled);
      writeError(this.#connection.writer, this.#id, code, message);
      return true;
    }
    const endBytes = this.sizeBytes + STEP_BYTES_MAX;
    for (let count = 0; count <= STEP_ITEMS_MAX && this.sizeBytes < endBytes; count += 1) {
      const { done } = this.#parts.next();
      this.sizeBytes = this.#writer.pendingBytes;
      if (done !== true) continue;
      this.#end();
      return true;
    }
    return false;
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
