/**
 * Sends a connection's frames, subject to the peer's flow-control windows and socket backpressure.
 * Blocked streams are queued here and resume in round-robin order.
 */

import type { Duplex } from 'node:stream';
import type { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import type { Outbox } from '../calls/outbox.ts';
import type { FloodGuard } from './flood-guard.ts';
import {
  ConnectionError,
  FRAME_BYTES_MAX,
  H2Error,
  H2Flag,
  H2Frame,
  SOCKET_PAUSE_BYTES,
  SOCKET_QUEUED_BYTES_MAX,
  WINDOW_BYTES_DEFAULT,
  WINDOW_BYTES_MAX,
} from './frames.ts';
import { EMPTY_TABLE_UPDATE } from './hpack.ts';
import { Output } from './output.ts';
import type { Http2Stream } from './stream.ts';

/** Largest frame sent, even if the peer allows more, so that other streams can interleave. */
const SENT_FRAME_BYTES_MAX = 4 * FRAME_BYTES_MAX;

const PING_BYTES: Buffer = Buffer.alloc(8);

/** The sending half of a connection. */
export class Sender {
  /** Initial send window of a new stream, in bytes. */
  streamWindow = WINDOW_BYTES_DEFAULT;
  /** The peer has lowered its table size, which the next block must confirm (RFC 7541 4.2). */
  owesTableUpdate = false;

  readonly #socket: Duplex;
  readonly #flushQueue: Pick<FlushQueue, 'add'>;
  readonly #guard: FloodGuard;
  readonly #output: Output;
  /** Streams with queued bytes, in the order in which they resume. */
  readonly #blocked: Set<Http2Stream> = new Set();
  #window = WINDOW_BYTES_DEFAULT;
  #frameBytesMax = FRAME_BYTES_MAX;
  #isScheduled = false;
  #isSocketFull = false;
  #isClosed = false;

  constructor(
    socket: Duplex,
    flushQueue: Pick<FlushQueue, 'add' | 'pool'>,
    guard: FloodGuard,
    outbox: Outbox,
  ) {
    this.#socket = socket;
    this.#flushQueue = flushQueue;
    this.#guard = guard;
    this.#output = new Output(socket, flushQueue.pool, outbox);
    socket.on('drain', () => this.#onDrain());
  }

  /** Whether any stream is blocked from sending. */
  get isBlocked(): boolean {
    return this.#blocked.size > 0;
  }

  /** Writes buffered frames. The flush queue calls this at the end of an event-loop iteration. */
  flush(): void {
    this.#isScheduled = false;
    if (this.#isClosed) return;
    this.#output.flush();
    const { writableLength } = this.#socket;
    if (writableLength > SOCKET_QUEUED_BYTES_MAX) this.#isSocketFull = true;
    if (writableLength > SOCKET_PAUSE_BYTES) this.#socket.pause();
  }

  /** Writes buffered frames and stops sending. */
  close(): void {
    this.flush();
    this.#isClosed = true;
    this.#blocked.clear();
  }

  headers(stream: Http2Stream, block: Buffer, isEnd: boolean): void {
    const flags = H2Flag.EndHeaders | (isEnd ? H2Flag.EndStream : 0);
    this.#output.frame(
      H2Frame.Headers,
      flags,
      stream.id,
      block.length + Number(this.owesTableUpdate),
    );
    if (this.owesTableUpdate) this.#output.u8(EMPTY_TABLE_UPDATE);
    this.owesTableUpdate = false;
    this.#output.bytes(block);
    this.#guard.onResponseFrame(block.length);
    this.#schedule();
  }

  /**
   * Sends as much from `start` on as is allowed, and returns the byte count. A blocked stream is
   * resumed later.
   */
  data(stream: Http2Stream, bytes: Buffer, start: number): number {
    const allowed = Math.min(bytes.length - start, this.#window, stream.sendWindow);
    let count = 0;
    // What the socket cannot take stays with the stream.
    while (count < allowed && !this.#isSocketFull) {
      const partBytes = Math.min(allowed - count, this.#frameBytesMax);
      const at = start + count;
      const part = partBytes === bytes.length ? bytes : bytes.subarray(at, at + partBytes);
      count += partBytes;
      this.#output.frame(H2Frame.Data, 0, stream.id, part.length);
      this.#output.bytes(part, bytes);
      this.#guard.onResponseFrame(part.length);
      if (this.#output.pendingBytes > SOCKET_QUEUED_BYTES_MAX) this.flush();
    }
    this.#window -= count;
    stream.sendWindow -= count;
    if (start + count < bytes.length) this.#blocked.add(stream);
    this.#schedule();
    return count;
  }

  /** Ends a stream without trailers. */
  end(stream: Http2Stream): void {
    this.#output.frame(H2Frame.Data, H2Flag.EndStream, stream.id, 0);
    this.#schedule();
  }

  /** Calls back once the socket has written all frames so far. */
  afterWrite(onDone: () => void): void {
    this.#output.afterWrite(onDone);
    this.#schedule();
  }

  /** Removes a stream from the blocked queue. */
  forget(stream: Http2Stream): void {
    this.#blocked.delete(stream);
  }

  reset(streamId: number, code: number): void {
    this.#output.frame(H2Frame.RstStream, 0, streamId, 4);
    this.#output.u32(code);
    this.#schedule();
  }

  settings(settings: readonly (readonly [name: number, value: number])[]): void {
    this.#output.frame(H2Frame.Settings, 0, 0, settings.length * 6);
    for (const [name, value] of settings) {
      this.#output.u8(0);
      this.#output.u8(name);
      this.#output.u32(value);
    }
    this.#schedule();
  }

  settingsAck(): void {
    this.#output.frame(H2Frame.Settings, H2Flag.Ack, 0, 0);
    this.#schedule();
  }

  /** Sends a keepalive PING. Its payload is arbitrary. */
  ping(): void {
    this.#output.frame(H2Frame.Ping, 0, 0, PING_BYTES.length);
    this.#output.bytes(PING_BYTES);
    this.#schedule();
  }

  pingAck(payload: Buffer): void {
    this.#output.frame(H2Frame.Ping, H2Flag.Ack, 0, payload.length);
    this.#output.bytes(payload);
    this.#schedule();
  }

  windowUpdate(streamId: number, bytes: number): void {
    this.#output.frame(H2Frame.WindowUpdate, 0, streamId, 4);
    this.#output.u32(bytes);
    this.#schedule();
  }

  goAway(lastStreamId: number, code: H2Error, text: string): void {
    const bytes = Buffer.from(text);
    this.#output.frame(H2Frame.GoAway, 0, 0, 8 + bytes.length);
    this.#output.u32(lastStreamId);
    this.#output.u32(code);
    this.#output.bytes(bytes);
    this.#schedule();
  }

  /** Applies the peer's SETTINGS_MAX_FRAME_SIZE. */
  setFrameBytesMax(bytes: number): void {
    this.#frameBytesMax = Math.min(bytes, SENT_FRAME_BYTES_MAX);
  }

  /** Grows the connection's send window and resumes streams. @throws ConnectionError */
  growWindow(bytes: number): void {
    this.#window += bytes;
    if (this.#window > WINDOW_BYTES_MAX) {
      throw new ConnectionError(H2Error.FlowControl, 'connection flow-control window overflow');
    }
    this.resumeAll();
  }

  /** Resumes blocked streams in order, until the window is used up or the socket is full. */
  resumeAll(): void {
    for (const stream of [...this.#blocked]) {
      if (this.#window <= 0 || this.#isSocketFull) return;
      this.#blocked.delete(stream);
      stream.resume();
    }
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isClosed) return;
    this.#isScheduled = true;
    this.#flushQueue.add(this);
  }

  #onDrain(): void {
    if (!this.#isSocketFull || this.#isClosed) return;
    this.#isSocketFull = false;
    this.#socket.resume();
    this.resumeAll();
  }
}
