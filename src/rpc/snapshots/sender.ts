/**
 * Streams a snapshot to a peer on a dedicated connection, so that it never delays a heartbeat.
 *
 * Chunks are pulled as fast as the peer consumes them: at most SNAPSHOT_QUEUED_BYTES plus one chunk
 * are queued. A stream that makes no progress for SNAPSHOT_SILENCE_MAX_MS is abandoned, and the
 * next one starts from the beginning. The sender pings the peer while it waits for the final reply,
 * so that a rebooted peer resets the connection instead of causing a timeout.
 */

import type { TableSize } from '../../../include/kvstore.ts';
import type { NodeId, SnapshotMeta } from '../../../include/node.ts';
import {
  CloseReason,
  ConnectionRole,
  ErrorCode,
  FRAME_LENGTH_MIN,
  FrameType,
  KvorumError,
  PEER_FRAME_LENGTH_MAX,
  PEER_SILENCE_MAX_MS,
  PROTOCOL_VERSION,
  SNAPSHOT_QUEUED_BYTES,
  SNAPSHOT_SILENCE_MAX_MS,
  type SnapshotTotals,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { decodeError, writePing } from '../codecs/connection.ts';
import {
  writeSnapshotBegin,
  writeSnapshotChunk,
  writeSnapshotEnd,
  writeSnapshotSizes,
} from '../codecs/snapshot.ts';
import type { Connection } from '../connections/connection.ts';
import { dial, type OpenStream } from '../connections/dial.ts';
import { CONNECTION_TICK_MS, SNAPSHOT_SENDER_LIMITS } from '../connections/limits.ts';
import type { FlushQueue } from '../frames/flush-queue.ts';

/** The maximum size of one chunk. */
const CHUNK_BYTES_MAX = PEER_FRAME_LENGTH_MAX - FRAME_LENGTH_MIN;

/** The id of the only request on a snapshot connection. */
const STREAM_ID = 1;

/** The snapshot to send and its destination. */
export type SnapshotSenderOptions = {
  readonly clusterId: bigint;
  /** This member's id. */
  readonly selfId: NodeId;
  readonly peerId: NodeId;
  /** The address that the peer listens on. */
  readonly address: string;
  readonly port: number;
  readonly clock: Clock;
  readonly flushQueue: FlushQueue;
  /** The dialer; defaults to plain TCP. */
  readonly openStream?: OpenStream;
  /** This member's protocol version; defaults to PROTOCOL_VERSION. */
  readonly protocolVersion?: number;
  /** The lowest protocol version that the receiver must support; by default, any. */
  readonly versionMin?: number;
  readonly meta: SnapshotMeta;
  /** The size of each table, by which the receiver tells its progress. */
  readonly sizes?: readonly TableSize[];
  /**
   * Returns the next chunk, which is copied at once, or undefined at the end. Calls never overlap.
   */
  readonly nextChunk: () => Buffer | undefined | Promise<Buffer | undefined>;
  /** Returns the CRC-32 of all chunks, which their source computes for its own format anyway. */
  readonly checksum: () => number;
};

/**
 * Sends a snapshot and waits until the peer has accepted it. Always closes the connection.
 *
 * @param signal aborts the transfer
 * @returns the size and checksum of the data sent
 * @throws KvorumError (as a rejection) Unreachable, ConnectionLost, SnapshotFailed, or the peer's
 *   error. Errors from `nextChunk` are propagated.
 */
export async function sendSnapshot(
  options: SnapshotSenderOptions,
  signal?: AbortSignal,
): Promise<SnapshotTotals> {
  const stream = new OutgoingStream(options);
  const abort = (): void =>
    stream.fail(new KvorumError(ErrorCode.SnapshotFailed, 'snapshot transfer cancelled'));
  signal?.addEventListener('abort', abort, { once: true });
  if (signal?.aborted === true) abort();
  const ticker = options.clock.every(CONNECTION_TICK_MS, () => stream.connection.tick());
  try {
    return await stream.run();
  } finally {
    ticker.cancel();
    signal?.removeEventListener('abort', abort);
    stream.connection.close();
  }
}

/** One outgoing snapshot stream. Closing the connection ends every wait. */
class OutgoingStream {
  readonly connection: Connection;
  readonly #options: SnapshotSenderOptions;
  #failure: KvorumError | undefined = undefined;
  #isReady = false;
  #hasReply = false;
  /** Wakes the current wait. */
  #wakeUp: (() => void) | undefined = undefined;

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
    const { selfId, peerId, clusterId, address, port, clock, flushQueue, openStream } = options;
    const hello = {
      version: options.protocolVersion ?? PROTOCOL_VERSION,
      role: ConnectionRole.Snapshot,
      clusterId,
      nodeId: selfId,
      targetId: peerId,
    };
    const limits = SNAPSHOT_SENDER_LIMITS;
    const timeoutMs = PEER_SILENCE_MAX_MS;
    const { versionMin } = options;
    this.connection = dial(
      { address, port, hello, versionMin, limits, timeoutMs, clock, flushQueue, openStream },
      {
        onReady: (connection) => this.#attach(connection),
        onFailed: (_, error) => this.fail(error),
      },
    );
  }

  async run(): Promise<SnapshotTotals> {
    const { meta, sizes, nextChunk, checksum } = this.#options;
    await this.#until(() => this.#isReady);
    const { writer } = this.connection;
    writeSnapshotBegin(writer, STREAM_ID, meta);
    if (sizes !== undefined) writeSnapshotSizes(writer, STREAM_ID, sizes);
    let bytes = 0;
    for (;;) {
      const chunk = await nextChunk();
      this.#check();
      if (chunk === undefined) break;
      assert(chunk.length <= CHUNK_BYTES_MAX, 'a snapshot chunk fits in one frame', chunk.length);
      writeSnapshotChunk(writer, STREAM_ID, chunk);
      bytes += chunk.length;
      await this.#until(() => this.connection.queuedBytes < SNAPSHOT_QUEUED_BYTES);
    }
    const totals = { bytes, crc32: checksum() };
    writeSnapshotEnd(writer, STREAM_ID, totals);
    await this.#awaitReply();
    return totals;
  }

  /** Fails the stream. Only the first error is kept. */
  fail(error: KvorumError): void {
    this.#failure ??= error;
    this.#wakeUp?.();
  }

  #attach(connection: Connection): void {
    connection.onFrame = (_connection, type, _id, buffer, start, end) => {
      if (type === FrameType.Error) {
        this.fail(decodeError(buffer, start, end));
      } else if (type === FrameType.Reply) {
        this.#hasReply = true;
        this.#wakeUp?.();
      } else if (type !== FrameType.Pong) {
        throw new KvorumError(
          ErrorCode.FrameUnknown,
          `frame type ${type} is not a valid response to a snapshot`,
        );
      }
    };
    connection.onClose = (_connection, _reason, error) => {
      const reason = `${connection.remote} closed the snapshot stream`;
      this.fail(error ?? new KvorumError(ErrorCode.ConnectionLost, reason));
    };
    connection.onDrain = () => this.#wakeUp?.();
    this.#isReady = true;
    this.#wakeUp?.();
  }

  async #awaitReply(): Promise<void> {
    const { clock } = this.#options;
    const timer = clock.after(SNAPSHOT_SILENCE_MAX_MS, () => {
      const text = `${this.connection.remote} did not respond within ${SNAPSHOT_SILENCE_MAX_MS} ms`;
      this.connection.close(CloseReason.Silence, new KvorumError(ErrorCode.SnapshotFailed, text));
    });
    const pinger = clock.every(CONNECTION_TICK_MS, () => writePing(this.connection.writer, 0));
    try {
      await this.#until(() => this.#hasReply);
    } finally {
      timer.cancel();
      pinger.cancel();
    }
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      this.#check();
      await new Promise<void>((resolve) => {
        this.#wakeUp = resolve;
      });
    }
    if (!this.#hasReply) this.#check();
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}
