/**
 * Calls of gRPC, many at a time, over one plain socket: as little work as a load generator can do
 * for them, so that what is measured is the server. What one turn asks leaves in one write.
 *
 * A call waits while the server's window has no room for it. What a call asks is less than 16 KiB,
 * so that it fits a frame, and the window of its stream, which is not counted.
 */

import type { Socket } from 'node:net';
import { Ring } from '../../../src/base/ring.ts';
import { decode } from '../../../src/etcd/protobuf/decode.ts';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import type { Method } from '../../../src/etcd/protobuf/schema.ts';
import { H2Connection } from '../../bench/http2-connection.ts';
import {
  grpcHeaderBlocks,
  H2_HEADER_BYTES,
  H2Flag,
  H2Type,
  h2Frame,
  h2Opening,
} from '../../bench/http2-frames.ts';
import { connectRejoining } from '../../bench/rejoiner.ts';

/** Bytes before a message: whether it is compressed, and its length. */
const ENVELOPE_BYTES = 5;

/** Of a block of headers: where those begin that are in the server's table, and how many. */
const FIELDS_OFFSET = 2;
const FIELDS_PER_PATH = 4;

/** Told of the answer, or of why there is none. */
export type Answered<T> = (answer: T | undefined, failure: string) => void;

/** A call under way. */
type Waiting = {
  readonly parts: Buffer[];
  readonly end: (message: Buffer | undefined, failure: string) => void;
};

/** A connection to one member. */
export class GrpcConnection {
  readonly #socket: Socket;
  readonly #authority: string;
  readonly #h2: H2Connection;
  readonly #calls: Map<number, Waiting> = new Map();
  /** Frames of this turn. */
  #out: Buffer[] = [];
  /** Calls for which the server has no room yet. */
  readonly #held: Ring<Buffer> = new Ring();
  /** Of the next call. */
  #stream = 1;
  /** Headers of the methods that were called, as places in the server's table. */
  readonly #paths: Map<string, Buffer> = new Map();

  /** @param endpoint `host:port` @param failed told when the connection ends by itself */
  constructor(endpoint: string, failed: (error: Error) => void) {
    this.#authority = endpoint;
    this.#h2 = new H2Connection({
      data: (stream, bytes, start, end) => {
        this.#calls.get(stream)?.parts.push(Buffer.from(bytes.subarray(start, end)));
      },
      headers: (stream, isLast, bytes, start, end) => {
        if (isLast) this.#end(stream, bytes.toString('latin1', start, end));
      },
      reset: (stream, code) => this.#end(stream, `reset with code ${code}`),
    });
    this.#socket = connectRejoining(endpoint, (bytes) => this.#read(bytes));
    this.#socket.write(h2Opening());
    this.#socket.on('error', failed);
    this.#socket.on('end', () => failed(new Error(`${endpoint} closed the connection`)));
  }

  /** Calls a method. */
  call<Q, S>(method: Method<Q, S>, request: Q, answered: Answered<S>): void {
    const { response: type } = method;
    const message = encode(method.request, request, ENVELOPE_BYTES);
    message.writeUInt8(0);
    message.writeUInt32BE(message.length - ENVELOPE_BYTES, 1);
    const stream = this.#stream;
    this.#stream += 2;
    const path = `/${method.service}/${method.name}`;
    this.#out.push(h2Frame(H2Type.Headers, H2Flag.EndHeaders, stream, this.#headersOf(path)));
    this.#held.push(h2Frame(H2Type.Data, H2Flag.EndStream, stream, message));
    if (this.#out.length === 1) process.nextTick(this.#flush);
    const end = (answer: Buffer | undefined, failure: string): void => {
      const body = answer && decode(type, answer, ENVELOPE_BYTES, answer.length);
      answered(body, failure);
    };
    this.#calls.set(stream, { parts: [], end });
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Names a method as HPACK does: spelt out once, then by places in the server's table. */
  #headersOf(path: string): Buffer {
    const known = this.#paths.get(path);
    if (known === undefined) {
      const { first, next } = grpcHeaderBlocks(path, this.#authority);
      // What is new in the table moves the fields of the others further.
      for (const block of this.#paths.values()) {
        for (let at = FIELDS_OFFSET; at < block.length; at += 1) block[at]! += FIELDS_PER_PATH;
      }
      this.#paths.set(path, next);
      return first;
    }
    return known;
  }

  /** Writes what this turn has to say, as far as there is room. */
  readonly #flush = (): void => {
    for (let data = this.#held.peek(); data !== undefined; data = this.#held.peek()) {
      const sizeBytes = data.length - H2_HEADER_BYTES;
      if (sizeBytes > this.#h2.room) break;
      this.#h2.spend(sizeBytes);
      this.#out.push(data);
      this.#held.shift();
    }
    if (this.#out.length > 0) this.#socket.write(Buffer.concat(this.#out));
    this.#out = [];
  };

  #read(bytes: Buffer): number {
    const readBytes = this.#h2.read(bytes);
    const owed = this.#h2.takeOwed();
    if (owed !== undefined) this.#socket.write(owed);
    if (this.#held.count > 0) this.#flush();
    return readBytes;
  }

  #end(stream: number, told: string): void {
    const call = this.#calls.get(stream);
    if (call === undefined) return; // it has ended, and is reset behind that
    this.#calls.delete(stream);
    const message = call.parts.length === 1 ? call.parts[0] : Buffer.concat(call.parts);
    if (message === undefined || message.length === 0) call.end(undefined, told);
    else call.end(message, '');
  }
}
