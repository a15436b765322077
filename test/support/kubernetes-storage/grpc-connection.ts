/**
 * A minimal client for concurrent gRPC calls over one socket. It does as little work as
 * possible, so that the server is the bottleneck. Writes are batched per event-loop iteration.
 *
 * A call waits while the connection's flow-control window is full. A request must be under 16 KiB,
 * so that it fits in one frame and in its stream's window, which is not tracked.
 */

import type { Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import { Ring } from '../../../src/base/ring.ts';
import { decode } from '../../../src/etcd/protobuf/decode.ts';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import type { Method } from '../../../src/etcd/protobuf/schema.ts';
import { H2Connection } from '../wire/http2-connection.ts';
import {
  grpcHeaderBlocks,
  H2_HEADER_BYTES,
  H2Flag,
  H2Type,
  h2Frame,
  h2Opening,
} from '../wire/http2-frames.ts';
import { connectRejoining } from '../wire/rejoiner.ts';

/** Size of the gRPC message prefix: a compression flag and the length. */
const ENVELOPE_BYTES = 5;

/** The offset and number of a header block's fields that refer to the HPACK dynamic table. */
const FIELDS_OFFSET = 2;
const FIELDS_PER_PATH = 4;

/** Called with the response, or with the reason for the failure. */
export type Answered<T> = (answer: T | undefined, failure: string) => void;

/** A call in flight. */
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
  /** Frames queued in this event-loop iteration. */
  #out: Buffer[] = [];
  /** Calls that wait for the flow-control window. */
  readonly #held: Ring<Buffer> = new Ring();
  /** The stream ID of the next call. */
  #stream = 1;
  /** The header block of each method called so far, as HPACK table indexes. */
  readonly #paths: Map<string, Buffer> = new Map();

  /** @param endpoint `host:port` @param failed called if the connection ends unexpectedly */
  constructor(endpoint: string, failed: (error: Error) => void, tls?: SecureContext) {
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
    this.#socket = connectRejoining(endpoint, (bytes) => this.#read(bytes), tls);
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

  /** Encodes a method's headers with HPACK: as literals the first time, then as indexes. */
  #headersOf(path: string): Buffer {
    const known = this.#paths.get(path);
    if (known === undefined) {
      const { first, next } = grpcHeaderBlocks(path, this.#authority);
      // New table entries shift the indexes of the existing ones.
      for (const block of this.#paths.values()) {
        for (let at = FIELDS_OFFSET; at < block.length; at += 1) block[at]! += FIELDS_PER_PATH;
      }
      this.#paths.set(path, next);
      return first;
    }
    return known;
  }

  /** Writes the queued frames, as far as flow control allows. */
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
    if (call === undefined) return; // a reset of a stream that has already ended
    this.#calls.delete(stream);
    const message = call.parts.length === 1 ? call.parts[0] : Buffer.concat(call.parts);
    if (message === undefined || message.length === 0) call.end(undefined, told);
    else call.end(message, '');
  }
}
