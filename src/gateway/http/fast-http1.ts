/**
 * An HTTP/1.1 fast path for small, frequent v2 key requests. It reads one request at a time and
 * responds with one write. On an unusual request, or one for another path, it hands the socket over
 * to node:http permanently.
 *
 *   idle --head--> reading --body complete--> responding --end--> idle
 *     '--anything else--> node:http
 *
 * It exists because it costs less than node:http (docs/internals/decisions.md). It parses what
 * nearly all clients send, and nothing ambiguous.
 *
 * A repeated identical request may get a cached response (response-cache.ts).
 *
 * Pipelined input is buffered during a response. Beyond HEAD_BYTES_MAX, the socket is paused.
 */

import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import { countServed } from '../../base/served-count.ts';
import { readSocket } from '../../rpc/connections/read-socket.ts';
import { writeWholeText } from '../../rpc/connections/write-socket.ts';
import { Outbox, type Outboxes } from '../calls/outbox.ts';
import {
  backlogOf,
  type Exchange,
  type ExchangeListener,
  type HttpHeaders,
  splitTarget,
} from './exchange.ts';
import { dateHeader, Http1Response } from './http1-response.ts';
import { HEAD_BYTES_MAX, type RequestHead, readHead } from './request-head.ts';
import {
  type ExpectedInput,
  IDLE_MS,
  type RequestTimeouts,
  type TimedConnection,
} from './request-timeouts.ts';
import type { OnCacheHit, ResponseCache } from './response-cache.ts';

/** Maximum body bytes to read and discard so that the connection can be reused. */
const DROPPED_BYTES_MAX = 256 * 1024;

/** Length of the longest supported method, DELETE. */
const METHOD_BYTES_MAX = 6;

const HEAD_END = Buffer.from('\r\n\r\n');
const NOTHING: Buffer = Buffer.alloc(0);

/** Options for the HTTP/1.1 fast path. */
export type FastHttp1Options = {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly outboxes: Outboxes;
  readonly timeouts: RequestTimeouts;
  /** The prefix of the request targets that the fast path serves. */
  readonly target: string;
  readonly onExchange: (exchange: Exchange) => void;
  /** The response cache. Caching is off if omitted. */
  readonly cache?: ResponseCache | undefined;
  /** Hands a socket over to node:http, with the bytes that were read but not handled. */
  readonly handOver: (socket: Socket, head: Buffer) => void;
};

/** Serves connections until they send a request that the fast path does not handle. */
export class FastHttp1 {
  readonly #options: FastHttp1Options;
  readonly #connections: Set<FastConnection> = new Set();

  constructor(options: FastHttp1Options) {
    this.#options = options;
  }

  /** Returns true if a connection's first request has the fast path's target prefix. */
  wants(head: Buffer): boolean {
    const { target } = this.#options;
    return head.toString('latin1', 0, METHOD_BYTES_MAX + 1 + target.length).includes(` ${target}`);
  }

  /** Serves a socket. @param head bytes already read from it */
  accept(socket: Socket, head: Buffer): void {
    const { timeouts } = this.#options;
    const connection: FastConnection = new FastConnection(socket, this.#options, () => {
      this.#connections.delete(connection);
      timeouts.delete(connection);
    });
    timeouts.add(connection);
    this.#connections.add(connection);
    connection.read(head);
  }

  /** Closes idle connections and ends streaming responses, which might never end. */
  closeIdle(): void {
    for (const connection of this.#connections) connection.shutdown();
  }
}

/** One connection on the fast path. */
class FastConnection implements TimedConnection {
  readonly socket: Socket;
  requestCount = 0;
  readonly #options: FastHttp1Options;
  readonly #onRelease: () => void;
  readonly #stopReading: () => void;
  #outbox: Outbox | undefined;
  #exchange: FastExchange | undefined;
  /** Bytes of the current request's body that have not arrived yet. */
  #bodyBytesLeft = 0;
  /** Pipelined bytes that have not been parsed yet. */
  #pipelined: Buffer = NOTHING;
  #isShuttingDown = false;
  /** Whether anything was sent since the last socket timeout, which does not see these writes. */
  #hasSent = false;

  constructor(socket: Socket, options: FastHttp1Options, onRelease: () => void) {
    this.socket = socket;
    this.#options = options;
    this.#onRelease = onRelease;
    this.#stopReading = readSocket(socket, this.read);
    socket.on('close', this.#onClose);
    socket.on('drain', this.#onDrain);
    socket.on('timeout', this.#onTimeout);
    socket.setTimeout(IDLE_MS);
  }

  get outbox(): Outbox {
    this.#outbox ??= new Outbox(this.#options.outboxes, () => this.socket.destroy(), this.socket);
    return this.#outbox;
  }

  /** Incomplete headers are passed on to node:http, so only a body is awaited here. */
  awaited(): ExpectedInput {
    return this.#bodyBytesLeft > 0 ? 'body' : 'nothing';
  }

  readonly read = (chunk: Buffer): void => {
    let rest = this.#pipelined.length === 0 ? chunk : Buffer.concat([this.#pipelined, chunk]);
    this.#pipelined = NOTHING;
    while (rest.length > 0) {
      if (this.#bodyBytesLeft > 0) rest = this.#takeBody(rest);
      else if (this.#exchange !== undefined) {
        this.#pipelined = rest;
        if (rest.length > HEAD_BYTES_MAX) this.socket.pause();
        return;
      } else {
        const next = this.#begin(rest);
        if (next === undefined) return;
        rest = next;
      }
    }
  };

  /** Sends part of a response. */
  send(part: string | Buffer): void {
    this.#hasSent = true;
    if (typeof part === 'string') writeWholeText(this.socket, part);
    else this.socket.write(part);
    this.#noteQueued();
  }

  /** Completes a request and starts the next. @param isLast whether to close instead */
  ended(isLast: boolean): void {
    this.#exchange = undefined;
    if (isLast || this.#bodyBytesLeft > DROPPED_BYTES_MAX || this.#isShuttingDown) {
      this.socket.destroySoon();
      return;
    }
    if (this.socket.isPaused()) this.socket.resume();
    if (this.#pipelined.length === 0) return;
    const pipelined = this.#pipelined;
    this.#pipelined = NOTHING;
    this.read(pipelined);
  }

  /** Closes the connection now if it is idle, otherwise after the current response. */
  shutdown(): void {
    this.#isShuttingDown = true;
    if (this.#exchange === undefined) this.socket.destroy();
    else this.#exchange.endStream();
  }

  /** Starts a request. Returns the bytes after its head, or undefined after a handover. */
  #begin(bytes: Buffer): Buffer | undefined {
    const end = bytes.indexOf(HEAD_END);
    const isWhole = end >= 0 && end <= HEAD_BYTES_MAX;
    const text = isWhole ? bytes.toString('latin1', 0, end) : '';
    if (this.#sendCached(text)) return bytes.subarray(end + HEAD_END.length);
    const head = readHead(text);
    if (head === undefined || !head.target.startsWith(this.#options.target)) {
      this.#handOver(bytes);
      return undefined;
    }
    this.requestCount += 1;
    this.#bodyBytesLeft = head.bodyBytes;
    this.#exchange = new FastExchange(this, text, head, this.#options);
    const exchange = this.#exchange;
    this.#options.onExchange(exchange);
    if (head.bodyBytes === 0) exchange.listener?.onEnd();
    return bytes.subarray(end + HEAD_END.length);
  }

  /** Sends a cached response, if there is one and the socket has no backlog. */
  #sendCached(head: string): boolean {
    const { cache, clock } = this.#options;
    if (cache === undefined || this.socket.writableLength > 0) return false;
    const response = cache.find(head, dateHeader(clock.wallMs()), this.outbox.connectionId);
    if (response === undefined) return false;
    countServed();
    this.send(response.text);
    for (const piece of response.pieces) this.send(piece);
    return true;
  }

  /** Passes body bytes to the listener, if any. Returns the bytes after the body. */
  #takeBody(bytes: Buffer): Buffer {
    const part = bytes.subarray(0, this.#bodyBytesLeft);
    this.#bodyBytesLeft -= part.length;
    const listener = this.#exchange?.listener;
    listener?.onBody(part);
    if (this.#bodyBytesLeft === 0) this.#exchange?.listener?.onEnd();
    return bytes.subarray(part.length);
  }

  #handOver(bytes: Buffer): void {
    const { socket } = this;
    this.#stopReading();
    socket.off('close', this.#onClose);
    socket.off('drain', this.#onDrain);
    socket.off('timeout', this.#onTimeout);
    socket.setTimeout(0);
    this.#outbox?.close();
    this.#onRelease();
    this.#options.handOver(socket, bytes);
  }

  #noteQueued(): void {
    const bytes = backlogOf(this.socket);
    if (bytes > 0 || this.#outbox !== undefined) this.outbox.setQueuedBytes(bytes);
  }

  readonly #onDrain = (): void => {
    this.#noteQueued();
    this.#exchange?.listener?.onDrain();
  };

  /** Closes the connection if it has no request and has sent nothing for a whole timeout. */
  readonly #onTimeout = (): void => {
    if (this.#exchange === undefined && !this.#hasSent) this.socket.destroy();
    else this.socket.setTimeout(IDLE_MS);
    this.#hasSent = false;
  };

  readonly #onClose = (): void => {
    this.#onRelease();
    this.#outbox?.close();
    const exchange = this.#exchange;
    this.#exchange = undefined;
    exchange?.listener?.onClosed();
  };
}

/** One request and its response. */
class FastExchange implements Exchange {
  readonly method: string;
  readonly path: string;
  readonly search: string;
  listener: ExchangeListener | undefined = undefined;
  readonly #connection: FastConnection;
  readonly #text: string;
  readonly #head: RequestHead;
  readonly #response: Http1Response;
  readonly #cache: ResponseCache | undefined;
  /** What has been sent of a response that is to be cached. */
  #caching: { asOf: number; onHit: OnCacheHit; text: string; pieces: Buffer[] } | undefined;
  #isEnded = false;

  /** @param text the raw request head */
  constructor(
    connection: FastConnection,
    text: string,
    head: RequestHead,
    { clock, cache }: FastHttp1Options,
  ) {
    const { path, search } = splitTarget(head.target);
    this.method = head.method;
    this.path = path;
    this.search = search;
    this.#connection = connection;
    this.#text = text;
    this.#head = head;
    this.#cache = cache;
    this.#response = new Http1Response(head.method === 'HEAD', clock);
  }

  get origin(): string {
    return this.#connection.socket.remoteAddress ?? '';
  }

  get queuedBytes(): number {
    return backlogOf(this.#connection.socket);
  }

  get outbox(): Outbox {
    return this.#connection.outbox;
  }

  header(name: string): string | undefined {
    const { headers } = this.#head;
    for (let slot = 0; slot < headers.length; slot += 2) {
      if (headers[slot] === name) return headers[slot + 1];
    }
    return undefined;
  }

  cacheResponse(asOf: number, onHit: OnCacheHit): void {
    if (this.#head.bodyBytes > 0) return; // the cache key does not include the body
    this.#caching = { asOf, onHit, text: '', pieces: [] };
  }

  respond(status: number, headers: HttpHeaders): void {
    this.#response.begin(status, headers);
  }

  write(text: string): void {
    if (!this.#isEnded) this.#sendText(this.#response.add(text));
  }

  writeBytes(bytes: Buffer): void {
    if (this.#isEnded || this.method === 'HEAD') return;
    this.#sendText(this.#response.take());
    this.#caching?.pieces.push(bytes);
    this.#connection.send(bytes);
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#sendText(this.#response.end());
    const { isStream, isLast, date } = this.#response;
    if (this.#caching !== undefined && !isStream && !isLast) {
      const { asOf, text, pieces, onHit } = this.#caching;
      this.#cache?.add(this.#text, asOf, { text, date, pieces, onHit });
    }
    this.#connection.ended(isLast);
  }

  #sendText(text: string): void {
    if (text === '') return;
    if (this.#caching !== undefined) this.#caching.text += text;
    this.#connection.send(text);
  }

  /** Ends a streaming response, which would otherwise last until the client disconnects. */
  endStream(): void {
    if (this.#response.isStream) this.end();
  }
}
