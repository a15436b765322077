/** Raw HTTP/2: a client that can send any frame, and a server with only the connection layer. */

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { Test } from 'tap';
import { LIMITS, type Limits } from '../../../../include/limits.ts';
import { type Clock, createSystemClock } from '../../../../src/base/clock.ts';
import { Outboxes } from '../../../../src/gateway/calls/outbox.ts';
import { CloseQueue } from '../../../../src/gateway/http2/close-queue.ts';
import { Http2Connection } from '../../../../src/gateway/http2/connection.ts';
import { H2Flag, H2Frame, PREFACE } from '../../../../src/gateway/http2/frames.ts';
import { type Header, writeHeaderBlock } from '../../../../src/gateway/http2/hpack.ts';
import type { Http2Stream } from '../../../../src/gateway/http2/stream.ts';
import { FlushQueue } from '../../../../src/rpc/frames/flush-queue.ts';
import { until } from '../../wait.ts';
import { h2Frame as frame } from '../../wire/http2-frames.ts';

export { frame };

/** A received frame. */
export type Frame = {
  readonly type: number;
  readonly flags: number;
  readonly streamId: number;
  readonly payload: Buffer;
};

/** The headers of a plain request. */
export const REQUEST: readonly Header[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/'],
  [':authority', 'x'],
];

/** A request's HEADERS. */
export function headersFrame(
  streamId: number,
  headers: readonly Header[] = REQUEST,
  isEnd = true,
): Buffer {
  const flags = H2Flag.EndHeaders | (isEnd ? H2Flag.EndStream : 0);
  return frame(H2Frame.Headers, flags, streamId, writeHeaderBlock(headers));
}

/** Encodes a 32-bit integer. */
export function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** The first bytes that a client sends. */
export const OPENING: Buffer = Buffer.concat([
  PREFACE,
  frame(H2Frame.Settings, 0, 0, Buffer.alloc(0)),
]);

/** A client that reads frames and writes bytes. */
export class RawClient {
  readonly socket: Socket;
  readonly frames: Frame[] = [];
  /** The connection has ended. */
  isClosed = false;
  #rest: Buffer = Buffer.alloc(0);

  constructor(port: number) {
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => {
      this.isClosed = true;
    });
    this.socket.on('data', (chunk: Buffer) => this.#onChunk(chunk));
  }

  send(...parts: readonly Buffer[]): void {
    this.socket.write(Buffer.concat(parts));
  }

  /** Waits for the first matching frame. Rejects if the connection closes first. */
  async until(isMeant: (frame: Frame) => boolean): Promise<Frame> {
    await until(() => this.frames.some(isMeant) || this.isClosed, { what: `the frame ${isMeant}` });
    const found = this.frames.find(isMeant);
    if (found === undefined) throw new Error('the connection was closed');
    return found;
  }

  async closed(): Promise<void> {
    await until(() => this.isClosed);
  }

  #onChunk(chunk: Buffer): void {
    let bytes = Buffer.concat([this.#rest, chunk]);
    while (bytes.length >= 9 && bytes.length >= 9 + bytes.readUIntBE(0, 3)) {
      const end = 9 + bytes.readUIntBE(0, 3);
      this.frames.push({
        type: bytes[3]!,
        flags: bytes[4]!,
        streamId: bytes.readUInt32BE(5),
        payload: bytes.subarray(9, end),
      });
      bytes = bytes.subarray(end);
    }
    this.#rest = bytes;
  }
}

/** A server with kvorum's HTTP/2 connections, which closes when the test ends. */
export type RawServer = {
  readonly port: number;
  readonly connections: ReadonlySet<Http2Connection>;
  readonly outboxes: Outboxes;
};

/** Starts a server. */
export async function serve(
  t: Test,
  onStream: (stream: Http2Stream) => void,
  limits: Partial<Limits> = {},
  clock: Clock = createSystemClock(),
): Promise<RawServer> {
  const flushQueue = new FlushQueue(clock);
  const closeQueue = new CloseQueue(createSystemClock());
  const outboxes = new Outboxes(clock);
  const connections = new Set<Http2Connection>();
  const server = createServer((socket) => {
    const connection = new Http2Connection(socket, Buffer.alloc(0), {
      limits: { ...LIMITS, ...limits },
      clock,
      flushQueue,
      closeQueue,
      outboxes,
      onStream,
      onClosed: (closed) => connections.delete(closed),
    });
    connections.add(connection);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  t.teardown(() => {
    for (const connection of connections) connection.destroy();
    server.close();
  });
  const port = address !== null && typeof address === 'object' ? address.port : 0;
  return { port, connections, outboxes };
}

const RESPONSE: Buffer = writeHeaderBlock([[':status', '200']]);
const TRAILER: Buffer = writeHeaderBlock([['x-end', '1']]);

/** Answers a request with its own body, and trailers. */
export function echo(stream: Http2Stream): void {
  const parts: Buffer[] = [];
  stream.listener = {
    onData: (chunk) => parts.push(Buffer.from(chunk)),
    onEnd: () => {
      stream.respond(RESPONSE);
      for (const part of parts) stream.write(part);
      stream.end(TRAILER);
    },
    onClosed: () => undefined,
    onDrain: () => undefined,
  };
}
