/**
 * Receives a snapshot stream: begin, sizes, chunks, end, handled one at a time in that order.
 * Reading pauses while a callback's promise is pending, which applies backpressure to the sender.
 *
 * Invariant: after onBegin, exactly one of onEnd (complete, with a valid checksum) and onFailed is
 * called.
 */

import type { TableSize } from '../../../include/kvstore.ts';
import type { SnapshotMeta } from '../../../include/node.ts';
import {
  CloseReason,
  ErrorCode,
  FrameType,
  KvorumError,
  type SnapshotTotals,
} from '../../../include/rpc.ts';
import { messageOf } from '../../base/errors.ts';
import {
  decodeSnapshotBegin,
  decodeSnapshotEnd,
  decodeSnapshotSizes,
  writeSnapshotReply,
} from '../codecs/snapshot.ts';
import type { Connection } from '../connections/connection.ts';
import { malformed } from '../frames/body-reader.ts';

/**
 * The callbacks that consume a snapshot. A rejected promise or a thrown KvorumError aborts the
 * stream and sends the error to the sender.
 */
export type SnapshotReceiver = {
  readonly onBegin: (meta: SnapshotMeta) => void | Promise<void>;
  /** Called at most once, before the first chunk. */
  readonly onSizes?: (sizes: readonly TableSize[]) => void;
  /** The receiver may retain the chunk; it is never modified. */
  readonly onChunk: (chunk: Buffer) => void | Promise<void>;
  /** Returns the CRC-32 of all chunks, which their consumer computes for its own format anyway. */
  readonly checksum: () => number;
  /** All chunks arrived intact. The sender gets its reply once this call has settled. */
  readonly onEnd: (totals: SnapshotTotals) => void | Promise<void>;
  /** The stream broke or was rejected. May be called while another callback is pending. */
  readonly onFailed: (error: KvorumError) => void;
};

/** The state of a stream. */
const Stage = { Begin: 0, Chunks: 1, Ending: 2, Done: 3 } as const;
type Stage = (typeof Stage)[keyof typeof Stage];

/** Routes the frames of a connection (from Server's onSnapshot) to a receiver. */
export function receiveSnapshot(connection: Connection, receiver: SnapshotReceiver): void {
  const stream = new IncomingStream(connection, receiver);
  connection.onFrame = (_connection, type, id, buffer, start, end) =>
    stream.take(type, id, buffer, start, end);
  connection.onClose = (_connection, _reason, error) => stream.onClose(error);
}

class IncomingStream {
  readonly #connection: Connection;
  readonly #receiver: SnapshotReceiver;
  #stage: Stage = Stage.Begin;
  #bytes = 0;
  #maySendSizes = false;

  constructor(connection: Connection, receiver: SnapshotReceiver) {
    this.#connection = connection;
    this.#receiver = receiver;
  }

  take(type: number, id: number, buffer: Buffer, start: number, end: number): void {
    const maySendSizes = this.#maySendSizes;
    this.#maySendSizes = type === FrameType.SnapshotBegin;
    if (type === FrameType.SnapshotBegin && this.#stage === Stage.Begin) {
      const meta = decodeSnapshotBegin(buffer, start, end);
      this.#stage = Stage.Chunks;
      this.#run(() => this.#receiver.onBegin(meta));
    } else if (type === FrameType.SnapshotSizes && maySendSizes) {
      const sizes = decodeSnapshotSizes(buffer, start, end);
      this.#run(() => this.#receiver.onSizes?.(sizes));
    } else if (type === FrameType.SnapshotChunk && this.#stage === Stage.Chunks) {
      const chunk = buffer.subarray(start, end);
      this.#bytes += chunk.length;
      this.#run(() => this.#receiver.onChunk(chunk));
    } else if (type === FrameType.SnapshotEnd && this.#stage === Stage.Chunks) {
      const totals = decodeSnapshotEnd(buffer, start, end);
      this.#checkTotals(totals);
      this.#stage = Stage.Ending;
      this.#run(
        () => this.#receiver.onEnd(totals),
        () => this.#respond(id),
      );
    } else {
      const reason = `frame type ${type} is not expected at this point in a snapshot stream`;
      throw new KvorumError(ErrorCode.FrameUnknown, reason);
    }
  }

  onClose(error: KvorumError | undefined): void {
    const isOpen = this.#stage === Stage.Chunks;
    this.#stage = Stage.Done;
    if (!isOpen) return;
    const reason = `${this.#connection.remote} closed the snapshot stream before it was complete`;
    this.#receiver.onFailed(error ?? new KvorumError(ErrorCode.ConnectionLost, reason));
  }

  #checkTotals(totals: SnapshotTotals): void {
    if (totals.bytes !== this.#bytes) {
      throw malformed('bytes', `${totals.bytes} declared, ${this.#bytes} received`);
    }
    const checksum = this.#receiver.checksum();
    if (totals.crc32 !== checksum) {
      throw malformed('crc32', `${totals.crc32} declared, ${checksum} computed`);
    }
  }

  #respond(id: number): void {
    this.#stage = Stage.Done;
    writeSnapshotReply(this.#connection.writer, id);
  }

  /** Calls the receiver, and pauses reading until the promise that it returns has resolved. */
  #run(call: () => void | Promise<void>, then?: () => void): void {
    try {
      const pending = call();
      if (!(pending instanceof Promise)) {
        then?.();
        return;
      }
      this.#connection.pause();
      pending.then(
        () => {
          then?.();
          this.#connection.resume();
        },
        (cause: unknown) => this.#reject(cause),
      );
    } catch (cause) {
      if (!(cause instanceof KvorumError)) throw cause;
      this.#reject(cause);
    }
  }

  #reject(cause: unknown): void {
    const reason = messageOf(cause);
    const error = new KvorumError(ErrorCode.SnapshotFailed, reason, { cause });
    this.#connection.reject(error, CloseReason.Local);
  }
}
