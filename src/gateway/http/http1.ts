/** Serves HTTP/1.1 with node:http, on sockets whose first bytes have already been read. */

import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type AccessRules, DEFAULT_ACCESS } from '../../../include/gateway.ts';
import { SMALL_MESSAGE_BYTES } from '../../../include/memory.ts';
import { countPassedBytes } from '../../base/garbage.ts';
import { Outbox, type Outboxes } from '../calls/outbox.ts';
import { HEADER_LIST_BYTES_MAX } from '../http2/hpack.ts';
import { findRejection, maySendCookies } from './access-rules.ts';
import {
  backlogOf,
  type Exchange,
  type ExchangeListener,
  type HttpHeaders,
  splitTarget,
  TEXT_TYPE,
} from './exchange.ts';
import {
  type ExpectedInput,
  IDLE_MS,
  type RequestTimeouts,
  type TimedConnection,
} from './request-timeouts.ts';
import type { WebSocketExchange } from './web-socket.ts';

const HAS_BODY = {
  status: 400,
  text: 'kvorum: a WebSocket handshake cannot have a body; send the request as a message\n',
};

/** Returns the method that a WebSocket on a path stands for; undefined if the path has none. */
function webSocketMethodOf(target = ''): 'POST' | 'GET' | undefined {
  const { path } = splitTarget(target);
  if (/^\/ui\/(live|usage|ping)$/.test(path)) return 'GET';
  const isCall = /^\/(v3|v3beta|ui\/v3)\//.test(path) && !/\/\/|\/\.\.?(\/|$)/.test(path);
  return isCall ? 'POST' : undefined;
}

function wantsWebSocket({ method, url, headers }: IncomingMessage): boolean {
  const isRequested = headers.upgrade?.toLowerCase() === 'websocket' && method === 'GET';
  return isRequested && webSocketMethodOf(url) !== undefined;
}

function announcesBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > 0;
}

function headerOf({ headers }: IncomingMessage, name: string): string | undefined {
  const value = headers[name];
  return Array.isArray(value) ? value[0] : value;
}

function rejectUpgrade(socket: Socket, { status, text }: { status: number; text: string }): void {
  const lines = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    `Content-Type: ${TEXT_TYPE}`,
    `Content-Length: ${Buffer.byteLength(text)}`,
    'Connection: close',
  ];
  socket.end([...lines, '', text].join('\r\n'), () => socket.destroy());
}

/**
 * A request is upgraded only to a WebSocket. Any other upgrade offer, such as the h2c of
 * `curl --http2` and Java's HttpClient, is ignored and the request is served as usual.
 */
function shouldUpgradeCallback(request: IncomingMessage): boolean {
  return request.method === 'CONNECT' || wantsWebSocket(request);
}

/** An HTTP/1.1 server without a port of its own. */
export class Http1Server {
  readonly #server: Server;
  readonly #webSockets: Set<WebSocketExchange> = new Set();
  readonly #outboxes: Outboxes;
  readonly #timeouts: RequestTimeouts;
  readonly #pipelines: Map<Socket, Pipeline> = new Map();

  constructor(
    outboxes: Outboxes,
    timeouts: RequestTimeouts,
    onExchange: (exchange: Exchange) => void,
    access: AccessRules = DEFAULT_ACCESS,
  ) {
    this.#timeouts = timeouts;
    this.#outboxes = outboxes;
    // The header limit is the same as for HTTP/2. Larger headers get a 431.
    this.#server = createServer(
      { shouldUpgradeCallback, maxHeaderSize: HEADER_LIST_BYTES_MAX },
      (request, response) => {
        const pipeline = this.#pipelines.get(request.socket);
        // It is missing only if the connection has closed.
        if (pipeline !== undefined) onExchange(new Http1Exchange(pipeline, request, response));
      },
    );
    this.#server.on('upgrade', (request: IncomingMessage, stream: Duplex, head: Buffer) => {
      const { socket } = request;
      for (const each of [socket, stream]) each.on('error', () => undefined); // 'close' follows
      // Until a body has arrived, node:http passes a stream in place of the socket.
      if (announcesBody(request)) return rejectUpgrade(socket, HAS_BODY);
      const sent = { method: 'GET', header: (name: string) => headerOf(request, name) };
      const rejection = findRejection(access, sent);
      if (rejection !== undefined) return rejectUpgrade(socket, rejection);
      if (!maySendCookies(access, sent)) delete request.headers.cookie;
      void import('./web-socket.ts').then(({ openWebSocket }) => {
        const method = webSocketMethodOf(request.url)!;
        openWebSocket(method, request, socket, head, outboxes, (webSocket) => {
          this.#forget(socket);
          this.#webSockets.add(webSocket);
          socket.once('close', () => this.#webSockets.delete(webSocket));
          onExchange(webSocket);
        });
      });
    });
    // Some versions of Node.js drop the headers beyond a count in silence. Their size is limited.
    this.#server.maxHeadersCount = 0;
    this.#server.keepAliveTimeout = IDLE_MS;
    this.#server.requestTimeout = 0; // a watch's request can last for days
  }

  /** Serves a socket. @param head bytes already read from it */
  accept(socket: Socket, head: Buffer): void {
    if (socket.destroyed) return;
    const pipeline = new Pipeline(this.#outboxes, socket);
    this.#pipelines.set(socket, pipeline);
    this.#timeouts.add(pipeline);
    socket.once('close', () => this.#forget(socket));
    socket.pause();
    socket.unshift(head);
    this.#server.emit('connection', socket);
    socket.resume();
  }

  #forget(socket: Socket): void {
    const pipeline = this.#pipelines.get(socket);
    if (pipeline !== undefined) this.#timeouts.delete(pipeline);
    this.#pipelines.delete(socket);
  }

  /** Closes idle connections, and WebSockets, whose calls might never end. */
  closeIdle(): void {
    // closeIdleConnections of node:http does nothing in a server that does not listen.
    for (const pipeline of this.#pipelines.values()) {
      if (pipeline.awaited() === 'headers') pipeline.socket.destroy();
    }
    for (const webSocket of this.#webSockets) webSocket.shutdown();
  }
}

/** The requests of one connection. A client can send several before the first response. */
class Pipeline implements TimedConnection {
  readonly socket: Socket;
  readonly outbox: Outbox;
  requestCount = 0;
  /** The newest request, until its body has arrived. */
  receiving: Http1Exchange | undefined;
  readonly #responses: Set<ServerResponse> = new Set();

  constructor(outboxes: Outboxes, socket: Socket) {
    this.socket = socket;
    this.outbox = new Outbox(outboxes, () => socket.destroy(), socket);
    socket.once('close', () => this.outbox.close());
  }

  /** node:http may stop reading while an earlier response is unfinished, so that is not timed. */
  awaited(): ExpectedInput {
    const { receiving } = this;
    if (receiving === undefined) return this.#responses.size === 0 ? 'headers' : 'nothing';
    const mayPause = this.#responses.size > 1 || receiving.listener?.mayBodyPause?.() === true;
    return mayPause ? 'nothing' : 'body';
  }

  add(exchange: Http1Exchange, response: ServerResponse): void {
    this.requestCount += 1;
    this.receiving = exchange;
    this.#responses.add(response);
    response.on('drain', () => this.changed());
    response.on('finish', () => this.changed());
    response.on('close', () => {
      this.#responses.delete(response);
      this.changed();
    });
  }

  /** Recomputes the connection's queued bytes and updates its outbox. */
  changed(): void {
    let bytes = 0;
    for (const response of this.#responses) bytes += backlogOf(response);
    this.outbox.setQueuedBytes(bytes);
  }
}

/** A request over HTTP/1.1. */
class Http1Exchange implements Exchange {
  readonly method: string;
  readonly path: string;
  readonly search: string;
  listener: ExchangeListener | undefined = undefined;
  readonly #pipeline: Pipeline;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;

  constructor(pipeline: Pipeline, request: IncomingMessage, response: ServerResponse) {
    const { path, search } = splitTarget(request.url ?? '/');
    this.method = request.method ?? 'GET';
    this.path = path;
    this.search = search;
    this.#pipeline = pipeline;
    this.#request = request;
    this.#response = response;
    pipeline.add(this, response);
    request.on('data', (chunk: Buffer) => {
      countPassedBytes(chunk.length);
      this.listener?.onBody(chunk);
    });
    request.on('end', () => {
      if (pipeline.receiving === this) pipeline.receiving = undefined;
      this.listener?.onEnd();
    });
    request.on('error', () => undefined); // 'close' follows
    response.on('error', () => undefined);
    response.on('drain', () => this.listener?.onDrain());
    response.on('close', () => {
      if (!response.writableFinished) this.listener?.onClosed();
    });
  }

  get outbox(): Outbox {
    return this.#pipeline.outbox;
  }

  get queuedBytes(): number {
    return backlogOf(this.#response);
  }

  get origin(): string {
    return this.#request.socket.remoteAddress ?? '';
  }

  header(name: string): string | undefined {
    return headerOf(this.#request, name);
  }

  respond(status: number, headers: HttpHeaders): void {
    if (!this.#response.headersSent) this.#response.writeHead(status, headers);
  }

  write(part: string | Buffer): void {
    if (this.#response.writableEnded) return;
    // Unless the socket is corked already, Node.js merges the writes of one tick into one chunk.
    // Some clients, such as etcd3gw, parse each chunk as one message.
    const { socket } = this.#response;
    if (socket?.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    // The socket would keep a long text beside its bytes, and count only one of them.
    const isLong = typeof part === 'string' && part.length > SMALL_MESSAGE_BYTES;
    this.#response.write(isLong ? Buffer.from(part) : part);
    this.#pipeline.changed();
  }

  writeBytes(bytes: Buffer): void {
    this.write(bytes);
  }

  end(): void {
    this.#response.end();
    this.#pipeline.changed();
  }
}
