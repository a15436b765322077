/**
 * The client library's API for etcd's v2 key space. Re-exported by include/client.ts. include/v2.ts
 * describes the data model and its errors.
 *
 *   const { refusal, events } = await client.v2.put('/a/b', '10', { prevExist: false });
 *   for await (const { node } of client.v2.watch('/a', { recursive: true })) …
 *
 * v2 errors, such as a failed comparison, are returned in the reply's `refusal` field. Other
 * failures throw KvorumError.
 * Paths are normalized: `a//b/` becomes `/a/b`.
 */

import type { Bytes, CallOptions } from './client-data.ts';
import type { V2Reply } from './rpc.ts';
import type { V2Event } from './v2.ts';

/** Options for a v2 read. */
export type V2GetOptions = CallOptions & {
  /** Include all descendants. Default: false. */
  readonly recursive?: boolean;
  /** Read the node's local state, which may be stale (etcd's default). Default: false. */
  readonly serializable?: boolean;
};

/** Options for creating an in-order key in a directory. */
export type V2PostOptions = CallOptions & {
  /** Create a directory. The value must be empty. */
  readonly directory?: boolean;
  /** Seconds until the key expires. Default: never. */
  readonly ttlSeconds?: number;
};

/** Options for a v2 write. Omitted conditions are not checked. */
export type V2PutOptions = V2PostOptions & {
  readonly prevExist?: boolean;
  readonly prevValue?: Bytes;
  readonly prevIndex?: number;
  /** Only refresh the TTL: the value is kept and watchers are not notified. */
  readonly refresh?: boolean;
};

/** Options for a v2 delete. */
export type V2DeleteOptions = CallOptions & {
  /** Allow deleting an empty directory. */
  readonly directory?: boolean;
  /** Allow deleting a directory together with its contents. */
  readonly recursive?: boolean;
  readonly prevValue?: Bytes;
  readonly prevIndex?: number;
};

/** Options for a v2 wait or watch. Without `timeoutMs`, it waits indefinitely. */
export type V2WaitOptions = CallOptions & {
  /** Include events of all descendants. Default: false. */
  readonly recursive?: boolean;
  /** The lowest event index to report. Default: the next index. */
  readonly fromIndex?: number;
  /** Cancels the wait, which then throws the signal's reason. */
  readonly signal?: AbortSignal;
};

/** Client methods for the v2 key space. */
export type V2Requests = {
  /** Reads a file, or a directory and its contents. */
  readonly get: (path: string, options?: V2GetOptions) => Promise<V2Reply>;
  /** Writes a file or creates a directory. */
  readonly put: (path: string, value: Bytes, options?: V2PutOptions) => Promise<V2Reply>;
  /** Creates a file or directory whose name is the index of the change. */
  readonly post: (path: string, value: Bytes, options?: V2PostOptions) => Promise<V2Reply>;
  readonly delete: (path: string, options?: V2DeleteOptions) => Promise<V2Reply>;
  /** Waits for one event. The reply holds the event, or reports that it has left the history. */
  readonly wait: (path: string, options?: V2WaitOptions) => Promise<V2Reply>;
  /**
   * Yields every event in order. Fails with Compacted if the next event has left the history; read
   * the current state and watch again from there.
   */
  readonly watch: (path: string, options?: V2WaitOptions) => AsyncIterable<V2Event>;
};
