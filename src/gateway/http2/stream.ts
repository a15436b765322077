/**
 * One request and its response on an HTTP/2 connection.
 *
 *   open --onEnd--> half closed --respond, write, end--> ended
 *     '------------------- reset, by either side ----------^
 *
 * Bytes that cannot be sent yet, because a flow-control window is used up or the socket is full,
 * are queued here in order. Invariant: the end of the stream is sent after all queued bytes.
 */

import { Ring } from '../../base/ring.ts';
import type { Outbox, Unread } from '../calls/outbox.ts';
import { ConnectionError, H2Error, WINDOW_BYTES_MAX } from './frames.ts';
import type { Header } from './hpack.ts';

/** Receives a stream's events. */
export type StreamListener = {
  /** Called with bytes of the request body. @param chunk a view of the socket's chunk */
  readonly onData: (chunk: Buffer) => void;
  /** Called when the request is complete. */
  readonly onEnd: () => void;
  /** Called if the stream is reset or the connection closes before the response is complete. */
  readonly onClosed: () => void;
  /** Called when all queued bytes have been sent. */
  readonly onDrain: () => void;
};

/** The operations that a stream needs from its connection. */
export type StreamOwner = {
  readonly sendHeaders: (stream: Http2Stream, block: Buffer, isEnd: boolean) => void;
  /** Sends as many bytes from `start` on as are allowed now, and returns their count. */
  readonly sendData: (stream: Http2Stream, bytes: Buffer, start: number) => number;
  readonly sendEnd: (stream: Http2Stream) => void;
  readonly sendReset: (stream: Http2Stream, code: number) => void;
  /** Calls back once the socket has written all that was sent. */
  readonly afterWrite: (onDone: () => void) => void;
  /** Reports that the stream will send nothing more. */
  readonly onEnded: (stream: Http2Stream) => void;
  readonly outbox: Outbox;
};

/** An HTTP/2 stream. */
export class Http2Stream implements Unread {
  readonly id: number;
  readonly headers: readonly Header[];
  listener: StreamListener | undefined = undefined;
  /** Bytes that the peer will accept. Negative if the peer shrank its window. */
  sendWindow: number;
  /** Bytes that the peer may send before the next WINDOW_UPDATE. */
  receiveWindow: number;
  /** Whether the peer has finished sending. */
  isRemoteEnded = false;
  /** Whether the server has finished sending or the stream was aborted. */
  isEnded = false;
  /** Bytes waiting to be sent. */
  queuedBytes = 0;
  /** When the request headers were read. */
  openedMs = 0;

  readonly #owner: StreamOwner;
  /** Queued buffers. Allocated lazily, since most responses are sent immediately. */
  #waiting: Ring<Buffer> | undefined = undefined;
  /** Bytes of the first queued buffer that have been sent. */
  #sentBytes = 0;
  /** The callbacks of `afterSent` that wait for the queue to empty. */
  #onSent: (() => void)[] | undefined = undefined;
  /** The pending end of the stream: a trailer block, or `true` for no trailers. */
  #end: Buffer | true | undefined = undefined;

  constructor(
    owner: StreamOwner,
    id: number,
    headers: readonly Header[],
    sendWindow: number,
    receiveWindow: number,
  ) {
    this.#owner = owner;
    this.id = id;
    this.headers = headers;
    this.sendWindow = sendWindow;
    this.receiveWindow = receiveWindow;
  }

  /** Tracks the unread responses of this stream's connection. */
  get outbox(): Outbox {
    return this.#owner.outbox;
  }

  get retainedBytes(): number {
    return this.queuedBytes + this.#sentBytes;
  }

  get waitsForConnection(): boolean {
    return this.sendWindow > 0;
  }

  /** Sends the response headers. With `isEnd`, they are the whole response. */
  respond(block: Buffer, isEnd = false): void {
    if (this.isEnded) return;
    this.#owner.sendHeaders(this, block, isEnd);
    if (isEnd) this.#finish();
  }

  /** Sends response bytes. @param bytes retained, so they must not change until sent */
  write(bytes: Buffer): void {
    if (this.isEnded || bytes.length === 0) return;
    const sent = this.queuedBytes > 0 ? 0 : this.#owner.sendData(this, bytes, 0);
    if (sent === bytes.length || this.isEnded) return;
    this.#waiting ??= new Ring();
    this.#waiting.push(bytes);
    this.#sentBytes += sent;
    this.#addQueued(bytes.length - sent);
    this.outbox.all.retain(bytes);
  }

  /** Calls back once nothing refers to the bytes written so far, unless the stream is aborted. */
  afterSent(onDone: () => void): void {
    if (this.isEnded) return;
    this.#onSent ??= [];
    this.#onSent.push(onDone);
    if (this.queuedBytes === 0) this.#onEmpty();
  }

  /** Ends the response after all queued bytes, with trailers if given. */
  end(trailer: Buffer | true = true): void {
    if (this.isEnded || this.#end !== undefined) return;
    this.#end = trailer;
    if (this.queuedBytes === 0) this.#sendEnd(trailer);
  }

  /** Aborts the stream with RST_STREAM. */
  reset(code: number): void {
    if (this.isEnded) return;
    this.#owner.sendReset(this, code);
    this.isRemoteEnded = true;
    this.#finish();
  }

  /** Ends the stream without sending anything, and notifies the listener. */
  abandon(): void {
    if (this.isEnded) return;
    this.#finish();
    this.listener?.onClosed();
  }

  /** Resets the stream to free memory, or closes the connection if that is what does not read. */
  evict(): void {
    if (this.waitsForConnection) return this.outbox.evict();
    // etcd's clients resume a watch after Internal, but not after ResourceExhausted. REFUSED_STREAM
    // would make gRPC repeat a write.
    this.reset(H2Error.Internal);
    this.listener?.onClosed();
  }

  /** Adjusts the send window by `bytes`, which may be negative. @throws ConnectionError */
  adjustSendWindow(bytes: number): void {
    this.sendWindow += bytes;
    if (this.sendWindow > WINDOW_BYTES_MAX) {
      throw new ConnectionError(H2Error.FlowControl, 'stream flow-control window overflow');
    }
  }

  /** Sends as many queued bytes as are allowed now. */
  resume(): void {
    if (this.isEnded || this.queuedBytes === 0) return;
    if (!this.#sendWaiting() || this.isEnded) return;
    if (this.#end !== undefined) this.#sendEnd(this.#end);
    else this.listener?.onDrain();
  }

  /** Sends queued bytes. Returns true if the queue is now empty. */
  #sendWaiting(): boolean {
    const waiting = this.#waiting;
    for (let next = waiting?.peek(); next !== undefined; next = waiting?.peek()) {
      const sent = this.#owner.sendData(this, next, this.#sentBytes);
      if (this.isEnded) return false;
      this.#sentBytes += sent;
      this.#addQueued(-sent);
      if (this.#sentBytes < next.length) return false;
      this.#sentBytes = 0;
      waiting?.shift();
      this.outbox.all.release(next);
    }
    this.#onEmpty();
    return true;
  }

  #onEmpty(): void {
    if (this.#onSent === undefined) return;
    for (const onDone of this.#onSent.splice(0)) this.#owner.afterWrite(onDone);
  }

  #addQueued(deltaBytes: number): void {
    if (deltaBytes === 0) return;
    this.queuedBytes += deltaBytes;
    this.outbox.all.changed(this, deltaBytes);
  }

  #sendEnd(trailer: Buffer | true): void {
    if (trailer === true) this.#owner.sendEnd(this);
    else this.#owner.sendHeaders(this, trailer, true);
    this.#finish();
  }

  #finish(): void {
    this.isEnded = true;
    this.#addQueued(-this.queuedBytes);
    while (this.#waiting?.peek() !== undefined) this.outbox.all.release(this.#waiting.shift()!);
    this.#waiting = undefined;
    // On a stalled socket, these callbacks would keep buffers that no longer count as unread.
    this.#onSent = undefined;
    this.#owner.onEnded(this);
  }
}
