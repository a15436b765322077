/** A raw socket to a node, which sends arbitrary bytes and records the frames received. */

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { NO_NODE } from '../../../include/node.ts';
import {
  ConnectionRole,
  FrameType,
  type Hello,
  type KvorumError,
  PROTOCOL_VERSION,
} from '../../../include/rpc.ts';
import { decodeError, writeHello } from '../../../src/rpc/codecs/connection.ts';
import { FrameReader } from '../../../src/rpc/frames/reader.ts';
import type { FrameWriter } from '../../../src/rpc/frames/writer.ts';
import { bytesOf } from '../../../src/sim/faults/frames.ts';
import { until } from '../wait.ts';
import type { Frame } from './frames.ts';

/** The HELLO of a client of any cluster. */
export const CLIENT_HELLO: Hello = {
  version: PROTOCOL_VERSION,
  role: ConnectionRole.Client,
  clusterId: 0n,
  nodeId: NO_NODE,
  targetId: NO_NODE,
};

/** A bare socket to a node. */
export class RawClient {
  readonly socket: Socket;
  readonly frames: Frame[] = [];
  /** Settles once the socket is closed, for whatever reason. */
  readonly closed: Promise<void>;

  constructor(socket: Socket) {
    this.socket = socket;
    const reader = new FrameReader(0xffff_ffff, (type, _flags, id, buffer, start, end) => {
      this.frames.push({ type, id, body: Buffer.from(buffer.subarray(start, end)) });
    });
    socket.on('data', (chunk) => reader.read(chunk));
    socket.on('error', () => {});
    this.closed = new Promise((resolve) => socket.on('close', () => resolve()));
  }

  /** Connects to a port of this machine. */
  static async connect(port: number): Promise<RawClient> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    return new RawClient(socket);
  }

  /** Connects, sends HELLO and waits for the response. */
  static async greet(port: number, hello: Hello = CLIENT_HELLO): Promise<RawClient> {
    const client = await RawClient.connect(port);
    client.write((writer) => writeHello(writer, hello));
    await client.heard(1);
    return client;
  }

  write(write: (writer: FrameWriter) => void): void {
    this.socket.write(bytesOf(write));
  }

  /** Resolves once `count` frames have arrived. Rejects if the socket closes first. */
  async heard(count: number): Promise<void> {
    await until(() => this.frames.length >= count || this.socket.closed, {
      what: `${count} frames`,
    });
    if (this.frames.length < count)
      throw new Error(`closed after ${this.frames.length} of ${count} frames`);
  }

  /** The error in the most recent ERROR frame. */
  get lastError(): KvorumError | undefined {
    const frame = this.frames.findLast(({ type }) => type === FrameType.Error);
    return frame === undefined ? undefined : decodeError(frame.body, 0, frame.body.length);
  }

  async close(): Promise<void> {
    this.socket.destroy();
    await this.closed;
  }
}
