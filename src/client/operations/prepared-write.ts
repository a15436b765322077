/** Gives a write that must first encode, hash or read the place that it had when it was called. */

import type { Bytes, CallOptions } from '../../../include/client.ts';
import { unlessAborted } from '../../base/abort.ts';
import { toBuffer } from '../requests/key-requests.ts';
import { runtimeOf } from './runtime.ts';

/** Resolves once none of the client's earlier writes can put the key. */
export type AwaitWritesOf = (key: Bytes) => Promise<void>;

/**
 * Starts a write once it is prepared. The client's later writes wait behind it.
 *
 * @param keys the keys that it may put
 * @param write must start its requests before it awaits anything
 */
export async function writeWhenPrepared<Prepared, Result>(
  client: object,
  { signal, timeoutMs }: CallOptions,
  keys: readonly Bytes[],
  prepare: (awaitWritesOf: AwaitWritesOf) => Promise<Prepared>,
  write: (prepared: Prepared) => Promise<Result>,
): Promise<Result> {
  const { reserve, prefix, requestTimeoutMs } = runtimeOf(client);
  const inFull = (key: Bytes): Buffer =>
    Buffer.concat([Buffer.from(prefix, 'latin1'), toBuffer(key)]);
  const { fill, awaitWritesOf } = reserve(keys.map(inFull));
  let prepared: Prepared;
  try {
    const preparing = prepare((key) => awaitWritesOf(inFull(key), timeoutMs ?? requestTimeoutMs));
    prepared = await unlessAborted(signal, preparing);
  } catch (error) {
    return await fill(() => Promise.reject(error));
  }
  return await fill(() => write(prepared));
}
