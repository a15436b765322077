/**
 * The client library's option and result types for reads, writes, transactions, watches, leases and
 * pagination. Re-exported by include/client.ts.
 */

import { ERRORS, ErrorCode, KvorumError } from './errors.ts';
import type { KeyValue, SortOrder, SortTarget, WatchEvent } from './kvstore.ts';
import type { LeaseKeepAliveReply, TxnReply } from './rpc.ts';

/** A key or value. Strings are encoded as UTF-8. Do not modify bytes until the promise settles. */
export type Bytes = string | Uint8Array;

/** Options that every request accepts. */
export type CallOptions = {
  /** Request timeout in milliseconds; Infinity disables it. Default: the client's timeout. */
  readonly timeoutMs?: number;
  /**
   * Cancels the request, which then rejects with the signal's reason. A write that was already sent
   * may still take effect.
   */
  readonly signal?: AbortSignal | undefined;
};

/** Extends `key` to a range. Set at most one field; with none, only `key` itself is selected. */
export type KeySpan = {
  /** All keys k with key <= k < rangeEnd. */
  readonly rangeEnd?: Bytes;
  /** All keys that start with `key`; every key when it is empty. */
  readonly prefix?: boolean;
  /** All keys from `key` on; every key when it is empty. */
  readonly fromKey?: boolean;
};

/** Options for a put (etcd PutRequest). */
export type PutOptions = CallOptions & {
  /** The lease to attach the key to. */
  readonly lease?: bigint;
  /**
   * Delete the key after this many whole seconds, by attaching it to a new lease. The cluster
   * raises a TTL below its minimum (2 s by default). Excludes `lease` and `ignoreLease`.
   */
  readonly ttlSeconds?: number;
  /** Return the previous key-value pair. */
  readonly prevKv?: boolean;
  /** Keep the current value. `value` must be empty and the key must exist. */
  readonly ignoreValue?: boolean;
  /** Keep the current lease. The key must exist. */
  readonly ignoreLease?: boolean;
};

/** Options for reading one key. */
export type GetOptions = CallOptions & {
  /** The revision to read at. Default: the latest. */
  readonly revision?: number;
  /** Read the node's local state without contacting the leader. The result may be stale. */
  readonly serializable?: boolean;
};

/** Options for reading a range (etcd RangeRequest). */
export type RangeOptions = GetOptions &
  KeySpan & {
    /** Maximum number of pairs to return; 0 for no limit. */
    readonly limit?: number;
    readonly sortOrder?: SortOrder;
    readonly sortTarget?: SortTarget;
    /** Return keys without their values. */
    readonly keysOnly?: boolean;
    /** Return only the number of keys. */
    readonly countOnly?: boolean;
    readonly minModRevision?: number;
    readonly maxModRevision?: number;
    readonly minCreateRevision?: number;
    readonly maxCreateRevision?: number;
    /**
     * Truncate the result, as `limit` does, after this many bytes of keys and values; 0 for no
     * limit.
     */
    readonly pageBytes?: number;
    /** Leave `count` at 0. Counting a large range costs more than reading one page of it. */
    readonly uncounted?: boolean;
  };

/** Options for reading a range page by page. */
export type PageOptions = Omit<
  RangeOptions,
  'countOnly' | 'limit' | 'pageBytes' | 'sortOrder' | 'sortTarget' | 'uncounted'
> & {
  /** Maximum number of pairs across all pages; 0 for no limit. */
  readonly limit?: number;
};

/** Bytes of keys and values after which a page ends. */
export const PAGE_BYTES = 256 * 1024;

/** One page of a range, in key order. */
export type Page = {
  /** The revision at which all pages of the range are read. */
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
};

/** Options for a delete (etcd DeleteRangeRequest). */
export type DeleteOptions = CallOptions &
  KeySpan & {
    /** Return the deleted key-value pairs. */
    readonly prevKv?: boolean;
  };

// ---- transactions ----

/** The operator of a condition: `stored <operator> operand`. */
export type CompareOperator = '=' | '!=' | '<' | '>';

/**
 * A condition of a transaction. Set exactly one operand. A missing key has version, revisions and
 * lease 0, and no value: any comparison of its value is false, even `!=`.
 */
export type Condition = KeySpan & {
  readonly key: Bytes;
  /** Default: `=`. */
  readonly operator?: CompareOperator;
  readonly version?: number;
  readonly createRevision?: number;
  readonly modRevision?: number;
  readonly value?: Bytes;
  readonly lease?: bigint;
};

/** An operation of a transaction. */
export type Operation =
  | ({ readonly put: Bytes; readonly value?: Bytes } & Omit<PutOptions, keyof CallOptions>)
  | ({ readonly get: Bytes } & Omit<RangeOptions, keyof CallOptions>)
  | ({ readonly delete: Bytes } & Omit<DeleteOptions, keyof CallOptions>)
  | { readonly txn: Transaction };

/**
 * A transaction (etcd Txn). Runs `then` if every condition in `when` holds, and `otherwise` if not.
 * The operations take effect atomically, in one revision.
 */
export type Transaction = {
  readonly when?: readonly Condition[];
  readonly then?: readonly Operation[];
  readonly otherwise?: readonly Operation[];
};

/** The state that a key must have for a compare-and-swap or compare-and-delete to succeed. */
export type Expected =
  | { readonly modRevision: number }
  | { readonly version: number }
  | { readonly value: Bytes }
  | { readonly absent: true };

/** The result of a compare-and-swap or compare-and-delete. */
export type SwapReply = {
  readonly succeeded: boolean;
  /** The new revision on success, otherwise the current revision. */
  readonly revision: number;
  /** On failure, the key's current pair, or undefined if the key does not exist. */
  readonly current: KeyValue | undefined;
};

// ---- watches ----

/** Options for a watch (etcd WatchCreateRequest). */
export type WatchOptions = KeySpan & {
  /** The first revision to deliver, which may be in the future. Default: the next revision. */
  readonly startRevision?: number;
  readonly prevKv?: boolean;
  /** Omit put events. */
  readonly noPut?: boolean;
  /** Omit delete events. */
  readonly noDelete?: boolean;
  /** Periodically yield an empty batch (a progress notification) while there are no events. */
  readonly progressNotify?: boolean;
  /** Address of the node to watch on; need not be in `endpoints`. Default: the current endpoint. */
  readonly endpoint?: string;
  /** Closes the watch, which ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
};

/**
 * The events of one or more complete revisions, in order. A progress notification has no events. A
 * client's watches may share these objects, so do not modify them.
 */
export type WatchEvents = {
  /** All of the watch's events up to this revision have been yielded, including this batch. */
  readonly revision: number;
  readonly events: readonly WatchEvent[];
};

/**
 * A watch, consumed by async iteration. It survives lost connections and failover to another node
 * by resuming after the last yielded revision, without gaps or duplicates. It throws a WatchError
 * (code Compacted) if the next revision has been compacted, and ends normally after `close`
 * or disposal.
 *
 * Unconsumed batches are buffered up to WATCH_BUFFER_BYTES. Beyond that, the client stops the watch
 * on the node and resumes it later, so a slow consumer delays nothing else.
 */
export type Watcher = AsyncIterable<WatchEvents> &
  AsyncDisposable & {
    /** Resolves with the start revision once a node has accepted the watch. */
    readonly created: Promise<number>;
    /**
     * Resolves with a revision up to which all events have been received. It is delayed while the
     * buffer is full, so keep iterating. If the program takes no batch for 5 s, it resolves with
     * the newest buffered revision. With `progressNotify`, it is also yielded in order.
     */
    readonly progress: () => Promise<number>;
    readonly close: () => Promise<void>;
  };

/**
 * Thrown when a watch ends because its next revision has been compacted, or because the cluster was
 * restored. In the second case, `cause` has the code ClusterRestored. Read the keys again.
 */
export class WatchError extends KvorumError {
  /** The oldest revision from which a watch can start; after a restore, the current revision. */
  readonly compactRevision: number;

  constructor(compactRevision: number, cause?: KvorumError) {
    const text = ERRORS.get(ErrorCode.Compacted)?.text;
    const detail = cause?.message ?? `the oldest available revision is ${compactRevision}`;
    super(ErrorCode.Compacted, `${text}: ${detail}`, cause && { cause });
    this.compactRevision = compactRevision;
  }
}

/** Bytes of unconsumed events that the client buffers per watch. */
export const WATCH_BUFFER_BYTES = 8 * 1024 * 1024;

// ---- leases ----

/** Options for granting a lease. */
export type LeaseGrantOptions = CallOptions & {
  /** The requested lease id. If omitted or 0n, the node chooses one. */
  readonly id?: bigint;
};

/** Options for querying a lease's remaining TTL. */
export type LeaseTimeToLiveOptions = CallOptions & {
  /** Also return the keys attached to the lease. */
  readonly keys?: boolean;
};

/** A lease that the client renews every third of its TTL. Disposing of it revokes it. */
export type HeldLease = AsyncDisposable & {
  readonly id: bigint;
  /** The granted TTL. */
  readonly ttlSeconds: number;
  /**
   * Aborted when the lease is or may be gone: it expired, it was revoked, the cluster was restored,
   * the client was closed, or a full TTL has passed since the last successful renewal was sent. The
   * signal's reason gives the cause. `release` and `stop` do not abort it.
   */
  readonly lost: AbortSignal;
  /** Registers a callback that runs after each renewal. */
  readonly onRenewed: (listener: (reply: LeaseKeepAliveReply) => void) => void;
  /** Stops renewing and revokes the lease. Also succeeds if the lease is already gone. */
  readonly release: () => Promise<void>;
  /** Stops renewing and lets the lease expire. */
  readonly stop: () => void;
};

// ---- history ----

/** One revision in a key's history, which is yielded oldest first. */
export type HistoryEntry = {
  readonly revision: number;
  readonly kind: 'put' | 'delete';
  /** The pair that was put; undefined for a deletion. */
  readonly kv: KeyValue | undefined;
};

/** The response to a transaction. */
export type TransactionReply = TxnReply;
