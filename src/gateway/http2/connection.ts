/**
 * The server side of an HTTP/2 connection (RFC 9113): parses frames, manages streams and enforces
 * flow control.
 *
 * The socket can be any byte stream, including a TLS stream.
 *
 * A client error affects only its stream (RST_STREAM) or its connection (GOAWAY). Limits are in
 * frames.ts. A client that floods (flood-guard.ts) is disconnected with ENHANCE_YOUR_CALM. The
 * server stops reading from a client that does not read.
 */

import type { Duplex } from 'node:stream';
import type { Limits } from '../../../include/limits.ts';
import type { Clock } from '../../base/clock.ts';
import { NumberTable } from '../../base/number-table.ts';
import { readSocket } from '../../rpc/connections/read-socket.ts';
import type { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import { Outbox, type Outboxes } from '../calls/outbox.ts';
import type { CloseQueue } from './close-queue.ts';
import { FloodGuard } from './flood-guard.ts';
import {
  CONNECTION_WINDOW_BYTES,
  ConnectionError,
  FRAME_BYTES_MAX,
  FRAME_HEAD_BYTES,
  H2Error,
  H2Flag,
  H2Frame,
  H2Setting,
  PREFACE,
  STREAM_WINDOW_BYTES,
  UPLOAD_FRAME_BYTES_MIN,
  unpad,
  WINDOW_BYTES_DEFAULT,
  WINDOW_BYTES_MAX,
} from './frames.ts';
import { HeaderBlock } from './header-block.ts';
import { HEADER_LIST_BYTES_MAX, HpackError, HpackReader, TABLE_BYTES_MAX } from './hpack.ts';
import { areRequestHeaders } from './request-headers.ts';
import { Sender } from './sender.ts';
import { Http2Stream, type StreamOwner } from './stream.ts';
import { WindowProbe } from './window-probe.ts';

/** Receives a frame whose payload is a view of the socket's chunk. Returns false to stop. */
type OnFrame = (type: number, flags: number, streamId: number, payload: Buffer) => boolean;

/** Splits a connection's input into frames without interpreting them. */
class FrameSplitter {
  #rest: Buffer | undefined = undefined;
  #hasPreface = false;

  /** Consumes the next chunk. @throws ConnectionError */
  push(chunk: Buffer, onFrame: OnFrame): void {
    const rest = this.#rest;
    if (rest === undefined) return void this.#split(chunk, onFrame);
    // Copy only as much of the chunk as completes the frame.
    const isSized = this.#hasPreface && rest.length >= FRAME_HEAD_BYTES;
    const taken = isSized ? FRAME_HEAD_BYTES + rest.readUIntBE(0, 3) - rest.length : chunk.length;
    const isOpen = this.#split(Buffer.concat([rest, chunk.subarray(0, taken)]), onFrame);
    if (isOpen && taken < chunk.length) this.#split(chunk.subarray(taken), onFrame);
  }

  /** Returns false if `onFrame` asked to stop. */
  #split(buffer: Buffer, onFrame: OnFrame): boolean {
    let at = 0;
    if (!this.#hasPreface) {
      if (buffer.length < PREFACE.length) {
        this.#rest = buffer;
        return true;
      }
      if (!buffer.subarray(0, PREFACE.length).equals(PREFACE)) {
        throw new ConnectionError(H2Error.Protocol, 'invalid connection preface');
      }
      this.#hasPreface = true;
      at = PREFACE.length;
    }
    while (buffer.length - at >= FRAME_HEAD_BYTES) {
      const length = buffer.readUIntBE(at, 3);
      if (length > FRAME_BYTES_MAX) throw new ConnectionError(H2Error.FrameSize, 'frame too large');
      const end = at + FRAME_HEAD_BYTES + length;
      if (end > buffer.length) break;
      const streamId = buffer.readUInt32BE(at + 5) & 0x7fff_ffff;
      const payload = buffer.subarray(at + FRAME_HEAD_BYTES, end);
      if (!onFrame(buffer[at + 3]!, buffer[at + 4]!, streamId, payload)) return false;
      at = end;
    }
    // Copy the remainder: a view would pin the chunk. The next chunk is appended to it.
    this.#rest = at === buffer.length ? undefined : Buffer.from(buffer.subarray(at));
    return true;
  }
}

/** Time the client has to read the GOAWAY before the socket is destroyed. */
const LINGER_MS = 1_000;

/** Options for an HTTP/2 connection. */
export type Http2Options = {
  readonly limits: Pick<Limits, 'streamsMax' | 'pingMinMs'>;
  readonly clock: Clock;
  readonly flushQueue: Pick<FlushQueue, 'add' | 'pool'>;
  readonly closeQueue: Pick<CloseQueue, 'add'>;
  readonly outboxes: Outboxes;
  /** Called for each new request. Must set the stream's listener. */
  readonly onStream: (stream: Http2Stream) => void;
  readonly onClosed: (connection: Http2Connection) => void;
};

/** A connection to a client. */
export class Http2Connection implements StreamOwner {
  readonly #options: Http2Options;
  readonly #socket: Duplex;
  readonly #sender: Sender;
  readonly #probe: WindowProbe;
  readonly #splitter: FrameSplitter = new FrameSplitter();
  readonly #hpack: HpackReader = new HpackReader();
  readonly #block: HeaderBlock = new HeaderBlock();
  readonly #guard: FloodGuard;
  readonly #streams: NumberTable<Http2Stream> = new NumberTable();
  readonly outbox: Outbox;
  #lastStreamId = 0;
  /** DATA bytes received since the last connection-level WINDOW_UPDATE. */
  #receivedBytes = 0;
  /** Whether the connection is draining and refuses new streams. */
  #isDraining = false;
  #isClosed = false;

  /** @param head bytes already read from the socket */
  constructor(socket: Duplex, head: Buffer, options: Http2Options) {
    this.#options = options;
    this.#socket = socket;
    const { streamsMax, pingMinMs } = options.limits;
    this.#guard = new FloodGuard(options.clock, pingMinMs);
    this.outbox = new Outbox(
      options.outboxes,
      () => this.#fail(H2Error.EnhanceYourCalm, 'unread'),
      socket,
    );
    this.#sender = new Sender(socket, options.flushQueue, this.#guard, this.outbox);
    this.#probe = new WindowProbe(options.clock, (payload) => this.#sender.pingAck(payload));
    readSocket(socket, (chunk) => this.#onChunk(chunk));
    socket.allowHalfOpen = true; // or Node would close it without waiting for the queue
    socket.on('end', () => options.closeQueue.add(() => this.#close()));
    socket.on('error', () => undefined); // 'close' follows
    socket.on('close', () => this.#onClose());
    this.#sender.settings([
      [H2Setting.MaxConcurrentStreams, streamsMax],
      [H2Setting.InitialWindowSize, STREAM_WINDOW_BYTES],
      [H2Setting.MaxHeaderListSize, HEADER_LIST_BYTES_MAX],
    ]);
    this.#sender.windowUpdate(0, CONNECTION_WINDOW_BYTES - WINDOW_BYTES_DEFAULT);
    this.#onChunk(head);
  }

  /** Number of requests in flight. */
  get streamCount(): number {
    return this.#streams.size;
  }

  /** Sends GOAWAY and closes the connection after the last response. */
  shutdown(): void {
    if (this.#isDraining || this.#isClosed) return;
    this.#isDraining = true;
    this.#sender.goAway(this.#lastStreamId, H2Error.None, '');
    this.#closeWhenDone();
  }

  /** Sends a keepalive PING. */
  ping(): void {
    this.#sender.ping();
  }

  /** Closes the connection immediately. */
  destroy(): void {
    this.#socket.destroy();
  }

  // ---- called by streams ----
  sendHeaders(stream: Http2Stream, block: Buffer, isEnd: boolean): void {
    this.#sender.headers(stream, block, isEnd);
  }

  sendData(stream: Http2Stream, bytes: Buffer, start: number): number {
    const sentBytes = this.#sender.data(stream, bytes, start);
    this.#probe.onData(sentBytes);
    return sentBytes;
  }

  sendEnd(stream: Http2Stream): void {
    this.#sender.end(stream);
  }

  afterWrite(onDone: () => void): void {
    this.#sender.afterWrite(onDone);
  }

  sendReset(stream: Http2Stream, code: number): void {
    this.#sender.reset(stream.id, code);
  }

  onEnded(stream: Http2Stream): void {
    this.#sender.forget(stream);
    if (!this.#streams.delete(stream.id)) return;
    // If the response finished before the request did, stop the client from sending.
    if (!stream.isRemoteEnded) this.#sender.reset(stream.id, H2Error.None);
    if (this.#isDraining) this.#closeWhenDone();
  }

  // ---- frames ----
  #onChunk(chunk: Buffer): void {
    if (this.#isClosed) return;
    this.#guard.onRead();
    try {
      this.#splitter.push(chunk, (type, flags, streamId, payload) => {
        this.#onFrame(type, flags, streamId, payload);
        return !this.#isClosed;
      });
    } catch (error) {
      if (error instanceof ConnectionError) this.#fail(error.code, error.message);
      else if (error instanceof HpackError) this.#fail(H2Error.Compression, error.message);
      else throw error;
    }
  }

  #onFrame(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (this.#block.isOpen && type !== H2Frame.Continuation) {
      throw new ConnectionError(H2Error.Protocol, 'expected CONTINUATION for an open header block');
    }
    switch (type) {
      case H2Frame.Data:
        return this.#onData(flags, streamId, payload);
      case H2Frame.Headers:
        return this.#onHeaders(flags, streamId, payload);
      case H2Frame.Continuation:
        this.#block.append(streamId, payload);
        if ((flags & H2Flag.EndHeaders) !== 0) this.#onBlock();
        return;
      case H2Frame.RstStream:
        return this.#onReset(streamId, payload);
      case H2Frame.Settings:
        return this.#onSettings(flags, streamId, payload);
      case H2Frame.Ping:
        return this.#onPing(flags, streamId, payload);
      case H2Frame.WindowUpdate:
        return this.#onWindowUpdate(streamId, payload);
      case H2Frame.GoAway:
        this.#isDraining = true;
        return this.#closeWhenDone();
      case H2Frame.PushPromise:
        throw new ConnectionError(H2Error.Protocol, 'clients must not send PUSH_PROMISE');
      case H2Frame.Priority:
        if (payload.length !== 5) throw new ConnectionError(H2Error.FrameSize, 'PRIORITY');
        return this.#guard.countControlFrame();
      default:
        this.#guard.countControlFrame(); // unknown frame types are ignored
    }
  }

  #onData(flags: number, streamId: number, payload: Buffer): void {
    const stream = this.#streams.get(streamId);
    this.#receivedBytes += payload.length;
    if (this.#receivedBytes > CONNECTION_WINDOW_BYTES / 2) this.#refillConnectionWindow();
    if (stream === undefined || stream.isRemoteEnded) {
      this.#rejectIdleStream(streamId);
      // The client may have sent it before it learned that the stream has ended.
      if (payload.length < UPLOAD_FRAME_BYTES_MIN) this.#guard.countControlFrame();
      return;
    }
    stream.receiveWindow -= payload.length;
    if (stream.receiveWindow < 0) {
      this.#resetStream(stream, H2Error.FlowControl);
      return;
    }
    const bytes = (flags & H2Flag.Padded) === 0 ? payload : unpad(payload);
    const isEnd = (flags & H2Flag.EndStream) !== 0;
    if (bytes.length === 0 && !isEnd) this.#guard.countControlFrame();
    if (isEnd) stream.isRemoteEnded = true;
    else if (stream.receiveWindow < STREAM_WINDOW_BYTES / 2) this.#refillStreamWindow(stream);
    if (bytes.length > 0) stream.listener?.onData(bytes);
    if (isEnd) stream.listener?.onEnd();
  }

  #onHeaders(flags: number, streamId: number, payload: Buffer): void {
    if (streamId % 2 === 0)
      throw new ConnectionError(H2Error.Protocol, 'client stream IDs must be odd');
    let block = (flags & H2Flag.Padded) === 0 ? payload : unpad(payload);
    if ((flags & H2Flag.Priority) !== 0) {
      if (block.length < 5) throw new ConnectionError(H2Error.FrameSize, 'HEADERS');
      block = block.subarray(5);
    }
    this.#block.begin(streamId, block, (flags & H2Flag.EndStream) !== 0);
    if ((flags & H2Flag.EndHeaders) !== 0) this.#onBlock();
  }

  #onBlock(): void {
    const { streamId, isEndStream, bytes } = this.#block.take();
    const headers = this.#hpack.read(bytes);
    const known = this.#streams.get(streamId);
    if (known !== undefined) {
      this.#onTrailers(known, isEndStream);
      return;
    }
    if (streamId <= this.#lastStreamId) {
      this.#guard.countControlFrame(); // trailers for a stream that the server has ended
      return;
    }
    this.#lastStreamId = streamId;
    if (this.#isDraining || this.#streams.size >= this.#options.limits.streamsMax) {
      this.#sender.reset(streamId, H2Error.RefusedStream);
      return;
    }
    if (headers === undefined) {
      this.#sender.reset(streamId, H2Error.EnhanceYourCalm);
      return;
    }
    if (!areRequestHeaders(headers)) {
      this.#guard.countControlFrame();
      this.#sender.reset(streamId, H2Error.Protocol);
      return;
    }
    const { streamWindow } = this.#sender;
    const stream = new Http2Stream(this, streamId, headers, streamWindow, STREAM_WINDOW_BYTES);
    stream.isRemoteEnded = isEndStream;
    stream.openedMs = this.#guard.readMs;
    this.#streams.set(streamId, stream);
    this.#options.onStream(stream);
    if (isEndStream) stream.listener?.onEnd();
  }

  #onTrailers(stream: Http2Stream, isEndStream: boolean): void {
    if (!isEndStream || stream.isRemoteEnded) {
      throw new ConnectionError(H2Error.Protocol, 'unexpected HEADERS on an open stream');
    }
    stream.isRemoteEnded = true;
    stream.listener?.onEnd();
  }

  #onReset(streamId: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(H2Error.FrameSize, 'RST_STREAM');
    this.#rejectIdleStream(streamId);
    const stream = this.#streams.get(streamId);
    this.#guard.countReset(stream?.openedMs);
    this.#streams.delete(streamId);
    stream?.abandon();
  }

  #onSettings(flags: number, streamId: number, payload: Buffer): void {
    if (streamId !== 0) throw new ConnectionError(H2Error.Protocol, 'SETTINGS must use stream 0');
    if ((flags & H2Flag.Ack) !== 0) {
      if (payload.length > 0) throw new ConnectionError(H2Error.FrameSize, 'SETTINGS');
      return;
    }
    if (payload.length % 6 !== 0) throw new ConnectionError(H2Error.FrameSize, 'SETTINGS');
    this.#guard.countControlFrame();
    for (let at = 0; at < payload.length; at += 6) {
      this.#onSetting(payload.readUInt16BE(at), payload.readUInt32BE(at + 2));
    }
    this.#sender.settingsAck();
    this.#sender.resumeAll();
  }

  #onSetting(name: number, value: number): void {
    if (name === H2Setting.InitialWindowSize) {
      if (value > WINDOW_BYTES_MAX)
        throw new ConnectionError(H2Error.FlowControl, 'SETTINGS_INITIAL_WINDOW_SIZE is too large');
      const increment = value - this.#sender.streamWindow;
      this.#sender.streamWindow = value;
      for (const stream of this.#streams.values()) stream.adjustSendWindow(increment);
    } else if (name === H2Setting.MaxFrameSize) {
      if (value < FRAME_BYTES_MAX || value > 0xff_ffff) {
        throw new ConnectionError(H2Error.Protocol, 'SETTINGS_MAX_FRAME_SIZE is out of range');
      }
      this.#sender.setFrameBytesMax(value);
    } else if (name === H2Setting.HeaderTableSize && value < TABLE_BYTES_MAX) {
      this.#sender.owesTableUpdate = true;
    } else if (name === H2Setting.EnablePush && value > 1) {
      throw new ConnectionError(H2Error.Protocol, 'SETTINGS_ENABLE_PUSH must be 0 or 1');
    }
  }

  #onPing(flags: number, streamId: number, payload: Buffer): void {
    if (streamId !== 0) throw new ConnectionError(H2Error.Protocol, 'PING must use stream 0');
    if (payload.length !== 8) throw new ConnectionError(H2Error.FrameSize, 'PING');
    if ((flags & H2Flag.Ack) !== 0) return;
    this.#guard.countPing(this.#streams.size > 0);
    this.#probe.onPing(payload);
  }

  #onWindowUpdate(streamId: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(H2Error.FrameSize, 'WINDOW_UPDATE');
    const increment = payload.readUInt32BE(0) & WINDOW_BYTES_MAX;
    if (streamId !== 0) {
      this.#rejectIdleStream(streamId);
      const stream = this.#streams.get(streamId);
      if (stream === undefined) return;
      if (increment === 0 || stream.sendWindow + increment > WINDOW_BYTES_MAX) {
        this.#resetStream(stream, increment === 0 ? H2Error.Protocol : H2Error.FlowControl);
        return;
      }
      stream.sendWindow += increment;
      if (stream.queuedBytes === 0) this.#guard.countControlFrame();
      else stream.resume();
      return;
    }
    if (increment === 0)
      throw new ConnectionError(H2Error.Protocol, 'WINDOW_UPDATE increment is 0');
    if (!this.#sender.isBlocked) this.#guard.countControlFrame();
    this.#sender.growWindow(increment);
  }

  #refillStreamWindow(stream: Http2Stream): void {
    this.#sender.windowUpdate(stream.id, STREAM_WINDOW_BYTES - stream.receiveWindow);
    stream.receiveWindow = STREAM_WINDOW_BYTES;
  }

  #refillConnectionWindow(): void {
    this.#sender.windowUpdate(0, this.#receivedBytes);
    this.#receivedBytes = 0;
  }

  // ---- closing ----

  #rejectIdleStream(streamId: number): void {
    if (streamId === 0 || streamId > this.#lastStreamId) {
      throw new ConnectionError(H2Error.Protocol, `stream ${streamId} is idle`);
    }
  }

  #resetStream(stream: Http2Stream, code: H2Error): void {
    this.#streams.delete(stream.id);
    this.#sender.reset(stream.id, code);
    stream.abandon();
  }

  #closeWhenDone(): void {
    if (this.#streams.size === 0) this.#close();
  }

  #fail(code: H2Error, text: string): void {
    this.#sender.goAway(this.#lastStreamId, code, text);
    this.#close();
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#sender.close();
    this.#socket.end();
    this.#options.clock.after(LINGER_MS, () => this.#socket.destroy());
    this.#onClose();
  }

  #onClose(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#probe.cancel();
    const streams = this.#streams.values();
    this.#streams.clear();
    this.outbox.close();
    for (const stream of streams) stream.abandon();
    this.#options.onClosed(this);
  }
}
