/**
 * A JSON gateway call over a WebSocket, as in etcd's proxy. The client's messages form the body of
 * a POST to the path, each response line is one message, and the end of the response closes the
 * connection. This lets a browser watch keys and keep leases alive. The web UI reads its own
 * streams in the same way. Those stand for a GET, and so take no input.
 *
 * The token goes in a header that a browser can set: `Sec-WebSocket-Protocol: Bearer, TOKEN`.
 * Without one, it comes from the cookie `token`, if the access rules allow cookies. Under `/ui/`,
 * only the session cookie counts, as for any request there.
 *
 * The `ws` package does the handshake and the framing. It buffers a message until it is complete,
 * so those bytes are reported to the call, which applies its size limit and the shared budget.
 * This module is loaded on the first upgrade.
 */

import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { STREAM_QUEUED_BYTES_MAX } from '../../../include/gateway.ts';
import { Outbox, type Outboxes } from '../calls/outbox.ts';
import { cookieOf } from './cookie.ts';
import { backlogOf, type Exchange, type ExchangeListener, splitTarget } from './exchange.ts';

/** Close status codes (RFC 6455 section 7.4.1). */
const CloseCode = { Normal: 1_000, GoingAway: 1_001 } as const;

const PROTOCOL_HEADER = 'sec-websocket-protocol';

/** Appended to each message to delimit it from the next. */
const LINE_END: Buffer = Buffer.from('\n');

/** The longest masked control frame (RFC 6455 section 5.5). */
const CONTROL_FRAME_BYTES_MAX = 131;

/** Idle time after which a WebSocket of the web UI is pinged. Proxies close idle connections. */
const UI_PING_MS = 10_000;

const SERVER_OPTIONS = {
  noServer: true,
  clientTracking: false,
  perMessageDeflate: false,
  // The call enforces the size limit, with the same error as for a POST.
  maxPayload: 0,
  // As in a POST, invalid UTF-8 is left to the JSON parser.
  skipUTF8Validation: true,
  autoPong: false,
  // The longest timer: a slow client may finish reading its response. Outboxes bounds the memory.
  closeTimeout: 2 ** 31 - 1,
};

const server = new WebSocketServer(SERVER_OPTIONS);
server.on('wsClientError', (_error, socket) => rejectHandshake(socket));

/**
 * Performs the WebSocket handshake.
 *
 * @param head bytes that followed the request
 * @param onOpen called before any message is read, unless the handshake fails
 */
export function openWebSocket(
  method: string,
  request: IncomingMessage,
  socket: Socket,
  head: Buffer,
  outboxes: Outboxes,
  onOpen: (exchange: WebSocketExchange) => void,
): void {
  const { headers } = request;
  // `ws` also accepts version 8, a draft.
  if (headers['sec-websocket-version'] !== '13') return rejectHandshake(socket);
  const token = /^Bearer, *(\S+)$/.exec(headers[PROTOCOL_HEADER] ?? '')?.[1];
  // `ws` selects the first subprotocol offered, and a token need not be a valid subprotocol name.
  if (token === undefined) delete headers[PROTOCOL_HEADER];
  else {
    headers[PROTOCOL_HEADER] = 'Bearer';
    headers.authorization = `Bearer ${token}`;
  }
  // A cookie comes last, because any application on the same host may have set it.
  const cookie = cookieOf(headers.cookie, 'token');
  if (cookie && !request.url?.startsWith('/ui/')) headers.authorization ??= `Bearer ${cookie}`;
  server.handleUpgrade(request, socket, head, (webSocket) => {
    onOpen(new WebSocketExchange(method, request, socket, webSocket, outboxes));
  });
}

function rejectHandshake(socket: Duplex): void {
  const lines = ['HTTP/1.1 400 Bad Request', 'Sec-WebSocket-Version: 13', 'Content-Length: 0'];
  socket.end([...lines, 'Connection: close', '', ''].join('\r\n'), () => socket.destroy());
}

/** A WebSocket that carries one call. */
export class WebSocketExchange implements Exchange {
  readonly method: string;
  readonly path: string;
  readonly search: string;
  listener: ExchangeListener | undefined = undefined;
  readonly outbox: Outbox;
  readonly #request: IncomingMessage;
  readonly #socket: Socket;
  readonly #webSocket: WebSocket;
  /** An upper bound on the bytes that `ws` holds of an incomplete message. */
  #bufferedBytes = 0;
  /** Whether a message ended in the current chunk. */
  #hasEndedMessage = false;
  #isClosing = false;

  constructor(
    method: string,
    request: IncomingMessage,
    socket: Socket,
    webSocket: WebSocket,
    outboxes: Outboxes,
  ) {
    const { path, search } = splitTarget(request.url ?? '/');
    this.method = method;
    this.path = path;
    this.search = search;
    this.#request = request;
    this.#socket = socket;
    this.#webSocket = webSocket;
    this.outbox = new Outbox(outboxes, () => socket.destroy(), socket);
    socket.on('drain', () => {
      this.outbox.setQueuedBytes(this.queuedBytes);
      this.listener?.onDrain();
    });
    socket.once('close', () => {
      this.outbox.close();
      this.listener?.onClosed();
    });
    // `ws` listens first, so it has parsed each chunk before #afterChunk sees it.
    socket.on('data', (chunk: Buffer) => this.#afterChunk(chunk));
    webSocket.on('message', (message: Buffer) => this.#onMessage(message));
    webSocket.on('ping', (payload) => this.#onPing(payload));
    webSocket.on('pong', (payload) => this.#release(payload));
    // `ws` has already sent a close frame with the status for the protocol error.
    webSocket.on('error', () => this.#abort());
    // A page cannot send a ping, and the timers of a hidden tab may run only once per minute.
    if (path.startsWith('/ui/')) socket.setTimeout(UI_PING_MS).on('timeout', () => this.#ping());
  }

  get queuedBytes(): number {
    return backlogOf(this.#socket);
  }

  get origin(): string {
    return this.#socket.remoteAddress ?? '';
  }

  header(name: string): string | undefined {
    const value = this.#request.headers[name];
    return Array.isArray(value) ? value[0] : value;
  }

  /** Does nothing: the upgrade response was already sent, so there is no place for a status. */
  respond(): void {}

  write(text: string): void {
    if (this.#isClosing) return;
    // A socket would count the characters of a string as queued, not its bytes.
    this.#webSocket.send(Buffer.from(text.replace(/\n$/, '')), { binary: false });
    this.outbox.setQueuedBytes(this.queuedBytes);
  }

  end(): void {
    this.#close(CloseCode.Normal);
  }

  /** Closes the WebSocket because the gateway is stopping. */
  shutdown(): void {
    this.#close(CloseCode.GoingAway);
    this.listener?.onClosed();
  }

  #afterChunk(chunk: Buffer): void {
    // The client sent a close frame, and `ws` has replied to it.
    if (this.#webSocket.readyState !== this.#webSocket.OPEN) return this.#abort();
    this.#bufferedBytes += chunk.length;
    // #release cannot see the headers of fragments. Whatever follows a message is in this chunk.
    if (this.#hasEndedMessage) this.#bufferedBytes = Math.min(this.#bufferedBytes, chunk.length);
    this.#hasEndedMessage = false;
    // Only a call charges these bytes to the budget.
    const hasBody = this.#bufferedBytes > CONTROL_FRAME_BYTES_MAX;
    if (this.method === 'GET' && hasBody) return this.#abort();
    this.listener?.onBuffered?.(this.#bufferedBytes);
  }

  #onMessage(message: Buffer): void {
    this.#release(message);
    this.#hasEndedMessage = true;
    if (!this.#isClosing) this.listener?.onBody(message);
    if (!this.#isClosing) this.listener?.onBody(LINE_END);
  }

  #ping(): void {
    if (!this.#isClosing && this.queuedBytes === 0) this.#webSocket.ping();
  }

  #onPing(payload: Buffer): void {
    this.#release(payload);
    // A client that does not read gets no pong, since pongs would accumulate without bound.
    if (!this.#isClosing && this.queuedBytes <= STREAM_QUEUED_BYTES_MAX)
      this.#webSocket.pong(payload);
  }

  /** Stops counting a payload and the smallest masked header for it (RFC 6455 section 5.2). */
  #release({ length }: Buffer): void {
    const headerBytes = length < 126 ? 6 : length < 0x1_0000 ? 8 : 14;
    this.#bufferedBytes -= headerBytes + length;
  }

  /** Ends the call because the client closed the WebSocket or violated the protocol. */
  #abort(): void {
    this.#close(CloseCode.Normal);
    this.listener?.onClosed();
  }

  /** Sends a close frame unless one was sent, and disconnects without waiting for the client's. */
  #close(code: number): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.#webSocket.close(code);
    // Discard further input, which `ws` would buffer outside the budget.
    this.#socket.removeAllListeners('data').resume();
    this.#socket.destroySoon();
  }
}
