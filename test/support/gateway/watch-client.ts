/** A Watch client over HTTP/2 that reads responses only on demand. */

import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { decode } from '../../../src/etcd/protobuf/decode.ts';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import { WatchCreateRequest, WatchRequest, WatchResponse } from '../../../src/etcd/schema/watch.ts';
import { envelope } from '../conformance/grpc-client.ts';

const PATH = '/etcdserverpb.Watch/Watch';

/** Encodes a create request. */
export function create(request: Partial<WatchCreateRequest>): Buffer {
  const create_request = { ...WatchCreateRequest.create(), ...request };
  return envelope(encode(WatchRequest, { ...WatchRequest.create(), create_request }));
}

/** Encodes a cancel request. */
export function cancel(watch_id: bigint): Buffer {
  const cancel_request = { watch_id };
  return envelope(encode(WatchRequest, { ...WatchRequest.create(), cancel_request }));
}

/** An encoded progress request. */
export const PROGRESS: Buffer = envelope(
  encode(WatchRequest, { ...WatchRequest.create(), progress_request: {} }),
);

/** One stream of watches. */
export class WatchClient {
  readonly #session: ClientHttp2Session;
  readonly #stream: ClientHttp2Stream;
  readonly #responses: AsyncGenerator<WatchResponse>;

  /** @param metadata the call's gRPC metadata */
  constructor(endpoint: string, metadata: Readonly<Record<string, string>> = {}) {
    this.#session = connect(`http://${endpoint}`);
    this.#session.on('error', () => undefined);
    this.#stream = this.#session.request({
      ...{ ':method': 'POST', ':path': PATH, te: 'trailers' },
      'content-type': 'application/grpc',
      ...metadata,
    });
    this.#stream.on('error', () => undefined);
    this.#responses = responsesOf(this.#stream);
  }

  /** Sends requests in one write. */
  send(...requests: readonly Buffer[]): void {
    this.#stream.write(Buffer.concat(requests));
  }

  /** Returns the next response. The stream is read only on demand. */
  async next(): Promise<WatchResponse> {
    const { value } = await this.#responses.next();
    if (value === undefined) throw new Error('the stream has ended');
    return value;
  }

  /** Reads responses until `isLast` accepts one. */
  async until(isLast: (response: WatchResponse) => boolean): Promise<WatchResponse[]> {
    const seen: WatchResponse[] = [];
    do seen.push(await this.next());
    while (!isLast(seen.at(-1)!));
    return seen;
  }

  /** Resolves when the server has read what was sent before. */
  heard(): Promise<void> {
    return new Promise((resolve) => this.#session.ping(() => resolve()));
  }

  close(): void {
    this.#session.destroy();
  }
}

/** Formats a response as a line, without its server-specific fields. */
export function show(response: WatchResponse): string {
  const words = [`${response.watch_id} at ${response.header?.revision}:`];
  if (response.created) words.push('created');
  if (response.canceled) words.push('canceled');
  if (response.compact_revision > 0) words.push(`compacted ${response.compact_revision}`);
  if (response.cancel_reason !== '') words.push(response.cancel_reason);
  for (const { kv } of response.events) words.push(`${kv?.key}@${kv?.mod_revision}`);
  return words.join(' ');
}

/** Reads a stream's responses on demand. */
export async function* responsesOf(stream: ClientHttp2Stream): AsyncGenerator<WatchResponse> {
  let bytes: Buffer = Buffer.alloc(0);
  for await (const chunk of stream) {
    bytes = Buffer.concat([bytes, chunk]);
    while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt32BE(1)) {
      const end = 5 + bytes.readUInt32BE(1);
      yield decode(WatchResponse, bytes, 5, end);
      bytes = bytes.subarray(end);
    }
  }
}
