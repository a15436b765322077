/** A gRPC client on node:http2 that reads a stream only while the test asks for a message. */

import { once } from 'node:events';
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { decode } from '../../../src/etcd/protobuf/decode.ts';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import type { Method } from '../../../src/etcd/protobuf/schema.ts';
import { envelope, grpcHeaders } from './grpc-client.ts';

/** One call. Its flow-control window stays closed between calls of `next`. */
export class PacedCall<Q, S> {
  /** Resolves when the server has begun to respond. */
  readonly started: Promise<unknown>;
  /** `grpc-status`, once the call has ended with one. */
  code: string | undefined;
  readonly stream: ClientHttp2Stream;
  readonly #method: Method<Q, S>;
  #wake = (): void => {};
  #rest: Buffer = Buffer.alloc(0);

  constructor(stream: ClientHttp2Stream, method: Method<Q, S>) {
    this.stream = stream;
    this.#method = method;
    for (const event of ['readable', 'end', 'close']) stream.on(event, () => this.#wake());
    this.started = once(stream, 'response');
    this.started.catch(() => {}); // `next` reports it
    stream.on('error', () => {});
    for (const event of ['response', 'trailers']) {
      stream.on(event, (headers) => {
        this.code = headers['grpc-status'];
      });
    }
  }

  send(request: Partial<Q>): this {
    const type = this.#method.request;
    this.stream.write(envelope(encode(type, { ...type.create(), ...request })));
    return this;
  }

  halfClose(): this {
    this.stream.end();
    return this;
  }

  cancel(): void {
    this.stream.close(constants.NGHTTP2_CANCEL);
    this.stream.destroy();
  }

  /** Returns the next message, or undefined after status OK. Rejects after any other end. */
  async next(): Promise<S | undefined> {
    const head = await this.#take(5);
    const body = head && (await this.#take(head.readUInt32BE(1)));
    if (body !== undefined) return decode(this.#method.response, body, 0, body.length);
    if (this.code !== '0') throw new Error(`${this.#method.name} ended with status ${this.code}`);
    return undefined;
  }

  /** Returns all remaining messages. */
  async rest(): Promise<S[]> {
    const messages: S[] = [];
    for (let each = await this.next(); each; each = await this.next()) messages.push(each);
    return messages;
  }

  /** The stream's own iterator fails if the response ended before the first read. */
  async #read(): Promise<Buffer | undefined> {
    for (;;) {
      const chunk = this.stream.read();
      if (chunk !== null) return chunk;
      if (this.stream.readableEnded || this.stream.destroyed) return undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  async #take(count: number): Promise<Buffer | undefined> {
    const parts = [this.#rest];
    for (let bytes = this.#rest.length; bytes < count; bytes += parts.at(-1)!.length) {
      const chunk = await this.#read();
      if (chunk === undefined) return undefined;
      parts.push(chunk);
    }
    const all = parts.length === 1 ? this.#rest : Buffer.concat(parts);
    this.#rest = all.subarray(count);
    return all.subarray(0, count);
  }
}

/** A connection whose own window never limits the server. */
export class PacedClient {
  readonly session: ClientHttp2Session;

  /**
   * @param windowBytes the flow-control window of each stream
   * @param ca the certificate of the authority, if the server uses TLS
   */
  constructor(endpoint: string, windowBytes = 65_535, ca: Buffer | undefined = undefined) {
    const settings = { initialWindowSize: windowBytes };
    this.session = connect(`${ca ? 'https' : 'http'}://${endpoint}`, {
      settings,
      maxSessionMemory: 1_000,
      ca,
    });
    this.session.on('error', () => {});
    this.session.on('connect', () => this.session.setLocalWindowSize(2 ** 30));
  }

  /** Opens a call without sending a request. */
  open<Q, S>(method: Method<Q, S>, headers: OutgoingHttpHeaders = {}): PacedCall<Q, S> {
    return new PacedCall(this.session.request({ ...grpcHeaders(method), ...headers }), method);
  }

  /** Starts a call with one request. */
  start<Q, S>(method: Method<Q, S>, request: Partial<Q>, headers?: OutgoingHttpHeaders) {
    return this.open(method, headers).send(request).halfClose();
  }

  /** Calls a unary method. */
  async call<Q, S>(method: Method<Q, S>, request: Partial<Q>): Promise<S> {
    return (await this.start(method, request).rest())[0]!;
  }

  close(): void {
    this.session.destroy();
  }
}
