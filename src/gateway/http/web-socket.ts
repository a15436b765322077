/**
 * A JSON gateway call over a WebSocket, as in etcd's proxy. The client's messages form the body of
 * a POST to the path, each response line is one message, and the end of the response closes the
 * connection. This lets a browser watch keys and keep leases alive.
 *
 * The token goes in a header that a browser can set: `Sec-WebSocket-Protocol: Bearer, TOKEN`.
 */

import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { STREAM_QUEUED_BYTES_MAX } from '../../../include/gateway.ts';
import { Outbox, type Outboxes } from '../calls/outbox.ts';
import { type Exchange, type ExchangeListener, splitTarget } from './exchange.ts';
import {
  CONTROL_BYTES_MAX,
  WebSocketClose,
  WebSocketError,
  WebSocketOp,
  WebSocketReader,
  webSocketFrame,
} from './web-socket-reader.ts';

/** The GUID that the server appends to the client's key before hashing (RFC 6455 section 1.3). */
const KEY_SUFFIX = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';

/** 16 bytes in base64. */
const KEY = /^[A-Za-z0-9+/]{22}==$/;

/** Appended to each message to delimit it from the next. */
const LINE_END: Buffer = Buffer.from('\n');

/** Returns true for a WebSocket upgrade on a JSON gateway path. No other path supports one. */
export function wantsWebSocket({ method, url = '', headers }: IncomingMessage): boolean {
  const isRequested = headers.upgrade?.toLowerCase() === 'websocket' && method === 'GET';
  return (
    isRequested && /^\/v3(beta)?\//.test(url) && !/\/\/|\/\.\.?(\/|$)/.test(splitTarget(url).path)
  );
}

/**
 * Performs the WebSocket handshake.
 *
 * @returns undefined if the handshake is rejected
 */
export function openWebSocket(
  request: IncomingMessage,
  socket: Socket,
  outboxes: Outboxes,
): WebSocket | undefined {
  const { headers } = request;
  const key = headers['sec-websocket-key'] ?? '';
  socket.on('error', () => undefined); // 'close' follows
  if (headers['sec-websocket-version'] !== '13' || !KEY.test(key)) {
    const lines = ['HTTP/1.1 400 Bad Request', 'Sec-WebSocket-Version: 13', 'Content-Length: 0'];
    socket.write([...lines, 'Connection: close', '', ''].join('\r\n'));
    socket.destroySoon();
    return undefined;
  }
  const accept = createHash('sha1').update(`${key}${KEY_SUFFIX}`).digest('base64');
  const lines = ['HTTP/1.1 101 Switching Protocols', 'Upgrade: websocket', 'Connection: Upgrade'];
  lines.push(`Sec-WebSocket-Accept: ${accept}`);
  if (tokenOf(headers) !== undefined) lines.push('Sec-WebSocket-Protocol: Bearer');
  socket.write(`${lines.join('\r\n')}\r\n\r\n`);
  return new WebSocket(request, socket, outboxes);
}

function tokenOf(headers: IncomingMessage['headers']): string | undefined {
  return /^Bearer, *(\S+)$/.exec(headers['sec-websocket-protocol'] ?? '')?.[1];
}

/** A WebSocket that carries one call. */
export class WebSocket implements Exchange {
  readonly method = 'POST';
  readonly path: string;
  readonly search: string;
  listener: ExchangeListener | undefined = undefined;
  readonly outbox: Outbox;
  readonly #request: IncomingMessage;
  readonly #socket: Socket;
  #isClosing = false;

  constructor(request: IncomingMessage, socket: Socket, outboxes: Outboxes) {
    const { path, search } = splitTarget(request.url ?? '/');
    this.path = path;
    this.search = search;
    this.#request = request;
    this.#socket = socket;
    this.outbox = new Outbox(outboxes, () => socket.destroy());
    socket.on('drain', () => {
      this.outbox.setQueuedBytes(this.queuedBytes);
      this.listener?.onDrain();
    });
    socket.once('close', () => {
      this.outbox.close();
      this.listener?.onClosed();
    });
  }

  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  get origin(): string {
    return this.#socket.remoteAddress ?? '';
  }

  header(name: string): string | undefined {
    const { headers } = this.#request;
    const token = name === 'authorization' ? tokenOf(headers) : undefined;
    if (token !== undefined) return `Bearer ${token}`;
    const value = headers[name];
    return Array.isArray(value) ? value[0] : value;
  }

  /** Starts reading, after the listener is set. @param head bytes that followed the handshake */
  start(head: Buffer): void {
    const reader = new WebSocketReader({
      onPiece: (piece) => {
        if (!this.#isClosing) this.listener?.onBody(piece);
      },
      onMessageEnd: () => {
        if (!this.#isClosing) this.listener?.onBody(LINE_END);
      },
      onControl: (op, payload) => this.#onControl(op, payload),
    });
    const read = (chunk: Buffer): void => {
      if (this.#isClosing) return;
      try {
        reader.push(chunk);
      } catch (error) {
        if (!(error instanceof WebSocketError)) throw error;
        this.#close(WebSocketClose.Protocol, error.message);
        this.listener?.onClosed();
      }
    };
    this.#socket.on('data', read);
    if (head.length > 0) read(head);
  }

  /** Does nothing: the upgrade response was already sent, so there is no place for a status. */
  respond(): void {}

  write(text: string): void {
    if (this.#isClosing) return;
    this.#socket.write(webSocketFrame(WebSocketOp.Text, Buffer.from(text.replace(/\n$/, ''))));
    this.outbox.setQueuedBytes(this.queuedBytes);
  }

  end(): void {
    this.#close(WebSocketClose.Normal, '');
  }

  /** Closes the WebSocket because the gateway is stopping. */
  shutdown(): void {
    this.#close(WebSocketClose.GoingAway, '');
    this.listener?.onClosed();
  }

  #onControl(op: WebSocketOp, payload: Buffer): void {
    if (this.#isClosing) return;
    if (op === WebSocketOp.Close) {
      const code = payload.length >= 2 ? payload.readUInt16BE(0) : WebSocketClose.Normal;
      this.#close(code, '');
      this.listener?.onClosed();
    } else if (op === WebSocketOp.Ping && this.queuedBytes <= STREAM_QUEUED_BYTES_MAX) {
      // A client that does not read gets no pong, since pongs would accumulate without bound.
      this.#socket.write(webSocketFrame(WebSocketOp.Pong, payload));
    }
  }

  #close(code: number, reason: string): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    const payload = Buffer.alloc(2 + Math.min(Buffer.byteLength(reason), CONTROL_BYTES_MAX - 2));
    payload.writeUInt16BE(code, 0);
    payload.write(reason, 2);
    this.#socket.write(webSocketFrame(WebSocketOp.Close, payload));
    this.#socket.destroySoon();
  }
}
