/** A client of etcd's gRPC API, for requests that the load generator cannot build. */

import { Etcd3, type IKeyValue, type IOptions } from 'etcd3';
import { prefixEnd } from '../../../src/client/requests/key-requests.ts';

/** Replaces the client's circuit breaker, so that every request reaches the member. */
const NO_RETRIES = { execute: async (call) => call({}) };

/**
 * Hides the class of an error from the client. After an unavailable member, it would close its
 * channel, and so fail other requests that the member never received.
 */
const KEEPS_CHANNEL = {
  execute: (call) =>
    NO_RETRIES.execute(call).catch((cause) => {
      throw new Error(`request failed: ${cause.message}`, { cause });
    }),
};

/** With the defaults, a list would wait for HTTP/2's window, or exceed the limit of 4 MiB. */
const GRPC_OPTIONS = {
  'grpc.max_receive_message_length': -1,
  'grpc-node.flow_control_window': 16 * 2 ** 20,
};

/** Returns a client of one member. It sends each request once. */
export function createClient(url: string, options: Partial<IOptions> = {}): Etcd3 {
  const faultHandling = { global: NO_RETRIES, host: () => KEEPS_CHANNEL };
  return new Etcd3({ hosts: url, faultHandling, grpcOptions: GRPC_OPTIONS, ...options });
}

/** Returns the fields of a range request that select a prefix. */
export function rangeOf(prefix: string): { key: Buffer; range_end: Buffer } {
  const key = Buffer.from(prefix);
  return { key, range_end: prefixEnd(key) };
}

/** Counts the keys under a prefix. */
export async function countOf(client: Etcd3, prefix: string): Promise<number> {
  return Number((await client.kv.range({ ...rangeOf(prefix), count_only: true })).count);
}

/** Lists a prefix in pages of `limit` keys, all at the revision of the first. */
export async function* pagesOf(client: Etcd3, prefix: string, limit: number) {
  const request = { ...rangeOf(prefix), limit, revision: '0' };
  for (;;) {
    const { header, kvs, more } = await client.kv.range(request);
    yield kvs as IKeyValue[];
    if (!more) return;
    if (request.revision === '0') request.revision = header.revision;
    request.key = Buffer.concat([kvs.at(-1)!.key, Buffer.of(0)]);
  }
}
