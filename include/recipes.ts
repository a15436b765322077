/**
 * Recipes: coordination primitives built on keys, transactions, watches and leases (etcd's
 * concurrency package and contrib/recipes). Recipes that etcd also has use etcd's key layout.
 *
 *   import { connect, createElection, createLock, transact } from 'kvorum';
 *
 *   const lock = createLock(client, 'jobs/nightly');
 *   const held = await lock.acquire();
 *   try {
 *     await store.write(rows, { fencingToken: held.token, signal: held.lost });
 *   } finally {
 *     await held.release();
 *   }
 *
 * Locks, leaderships and registrations are attached to a lease. They end when the holder crashes or
 * is disconnected for the lease's TTL, so a holder must stop working when `lost` aborts. Clocks
 * alone cannot guarantee this, so the protected resource should also reject any fencing token lower
 * than the highest it has seen.
 *
 * If `signal` aborts, a waiting call rejects at once with the signal's reason, and leaves the queue
 * in the background. A handle whose `lost` has aborted releases what it still holds. All
 * other failures are KvorumErrors: those of the client, and
 * - NotHeld: the holder's or waiter's lease was lost, or its key was deleted.
 */

import type { Bytes, HeldLease } from './client-data.ts';
import type { KeyValue } from './key-values.ts';

/** Default TTL of a recipe's lease, in seconds: how long others wait for a crashed holder. */
export const RECIPE_TTL_SECONDS = 10;

/**
 * The key prefix of services that `kvorum service` manages and DNS resolves. For example,
 * `registerService(client, 'services/web', ...)` resolves as `web.service.kvorum.`
 */
export const SERVICES_PREFIX = 'services/';

/** Selects the lease that a recipe uses. */
export type HoldOptions = {
  /**
   * An existing lease to use. The caller keeps it alive and releases it; several recipes may share
   * it. By default, each acquisition gets its own lease, which is revoked on release.
   */
  readonly lease?: HeldLease;
  /** The TTL of the recipe's own lease, if `lease` is omitted. Default: RECIPE_TTL_SECONDS. */
  readonly ttlSeconds?: number;
};

/** Options for a call that waits. */
export type WaitOptions = {
  /** Cancels the wait. */
  readonly signal?: AbortSignal;
};

/** Options for acquiring a lock or a leadership. `signal` cancels only the wait. */
export type AcquireOptions = HoldOptions & WaitOptions;

// ---- lock ----

/**
 * A distributed mutex, granted in request order. It is compatible with `kvorum lock` and etcd's
 * locks of the same name: the holder is the owner of the oldest key `name/lease in hex`.
 * Nested names, such as `db` and `db/backup`, are independent locks or elections.
 */
export type Lock = {
  /**
   * Waits until the lock is acquired.
   *
   * With an explicit lease, the lock is re-entrant, as in etcd: all callers that use the lease hold
   * the lock together, and the first release frees it for all. If the request fails with an unknown
   * outcome, a retry with the same lease within RECIPE_TTL_SECONDS keeps the place in the queue.
   */
  readonly acquire: (options?: WaitOptions) => Promise<HeldLock>;
  /** Acquires the lock if it is free. Resolves with undefined if it is held. */
  readonly tryAcquire: () => Promise<HeldLock | undefined>;
};

/** An acquired lock. Disposing of it releases it. */
export type HeldLock = AsyncDisposable & {
  /** The holder's key: `name/lease in hex`. Its createRevision is `token`. */
  readonly key: Buffer;
  /** The fencing token, which is higher than that of every earlier holder. */
  readonly token: number;
  /** A revision at which the lock was held. */
  readonly revision: number;
  /** Aborted when the lock is or may be lost. `release` does not abort it. */
  readonly lost: AbortSignal;
  /** Releases the lock. Safe to call more than once, and after the lock was lost. */
  readonly release: () => Promise<void>;
};

// ---- election ----

/** A leader election. Candidates become leader in the order in which they campaigned. */
export type Election = {
  /**
   * Waits until this candidate is the leader. If the given lease is already campaigning or leading,
   * takes over its position and proclaims `value`.
   * @param value the value that observers see for this leader
   */
  readonly campaign: (value: Bytes, options?: WaitOptions) => Promise<Leadership>;
  /** Returns the leader's key and proclaimed value, or undefined if there is no leader. */
  readonly leader: () => Promise<KeyValue | undefined>;
  /**
   * Yields the current leader, then each new leader and each newly proclaimed value. A leader or
   * value that is quickly replaced may be skipped. Ends without an error when `signal` aborts.
   */
  readonly observe: (options?: WaitOptions) => AsyncIterable<KeyValue>;
};

/** The leadership that an elected candidate holds. Disposing of it resigns. */
export type Leadership = AsyncDisposable & {
  /** The leader's key: `name/lease in hex`. */
  readonly key: Buffer;
  /** The fencing token, which is higher than that of every earlier leader. */
  readonly token: number;
  /** A revision at which this candidate was the leader. */
  readonly revision: number;
  /** Aborted when leadership is or may be lost. `resign` does not abort it. */
  readonly lost: AbortSignal;
  /** Announces a new value. @throws KvorumError NotHeld if leadership was lost */
  readonly proclaim: (value: Bytes) => Promise<void>;
  /** Gives up leadership. Safe to call more than once, and after leadership was lost. */
  readonly resign: () => Promise<void>;
};

// ---- software transactional memory ----

/**
 * Isolation levels of software transactional memory (STM), as in etcd's concurrency package.
 *
 * - SerializableSnapshot: all reads see one revision. The commit succeeds only if no key that was
 *   read or is written has changed since.
 * - Serializable: all reads see one revision. The commit succeeds only if no key that was read has
 *   changed.
 * - RepeatableReads: each key keeps the value first read, but two keys may be read at different
 *   revisions. The commit succeeds only if no key that was read has changed.
 * - ReadCommitted: reads see committed data. The commit checks nothing.
 */
export const Isolation = {
  SerializableSnapshot: 0,
  Serializable: 1,
  RepeatableReads: 2,
  ReadCommitted: 3,
} as const;
/** One of the values of Isolation. */
export type Isolation = (typeof Isolation)[keyof typeof Isolation];

/** Options for `transact`. */
export type TransactOptions = WaitOptions & {
  /** Default: SerializableSnapshot. */
  readonly isolation?: Isolation;
};

/**
 * An STM transaction's view of the store. Reads return the transaction's own writes or else the
 * cluster's data. Writes are buffered until the commit. A transaction can read up to TXN_OPS_MAX
 * keys and write as many.
 */
export type Stm = {
  /** Returns a key's value, or undefined if the key does not exist. */
  readonly get: (key: Bytes) => Promise<Buffer | undefined>;
  /** Returns a key's modRevision in the cluster, or 0 if the key does not exist. */
  readonly revision: (key: Bytes) => Promise<number>;
  /** Writes a key on commit. @param lease the lease to attach the key to */
  readonly put: (key: Bytes, value: Bytes, lease?: bigint) => void;
  /** Deletes a key on commit. */
  readonly delete: (key: Bytes) => void;
};

/** The result of `transact`. */
export type TransactResult<T> = {
  /** The return value of the transaction function. */
  readonly result: T;
  /** The new revision, or the revision that was read if nothing was written. */
  readonly revision: number;
  /** How many times the function ran: once, plus once per conflict. */
  readonly attemptCount: number;
};

// ---- barriers ----

/** A barrier, which blocks waiters while it is raised. Its key is the barrier's name. */
export type Barrier = {
  /** Raises the barrier; false if it was already raised. It stays raised if the caller exits. */
  readonly raise: () => Promise<boolean>;
  /** Releases the barrier and unblocks all waiters; false if it was not raised. */
  readonly release: () => Promise<boolean>;
  /** Waits until the barrier is released. Resolves immediately if it is not raised. */
  readonly wait: (options?: WaitOptions) => Promise<void>;
};

/**
 * A reusable double barrier: a fixed number of parties enter each round together and leave it
 * together. A party that crashes counts as having left once its lease expires. Keys are stored
 * under `name/`.
 */
export type DoubleBarrier = {
  /**
   * Waits until all parties have entered. An extra party waits for the next round. Each party needs
   * its own lease.
   */
  readonly enter: (options?: WaitOptions) => Promise<BarrierRound>;
};

/** A round of a double barrier that all parties have entered. */
export type BarrierRound = {
  /** Aborted when this party has or may have dropped out of the round. */
  readonly lost: AbortSignal;
  /** Leaves and waits until all parties have left. Cancelling the wait does not undo leaving. */
  readonly leave: (options?: WaitOptions) => Promise<void>;
};

// ---- queue ----

/** The priority value of the least urgent queue items. */
export const PRIORITY_MAX = 0xffff;

/** An item taken from a queue. */
export type QueueItem = {
  readonly value: Buffer;
  /** The priority with which the item was added. */
  readonly priority: number;
  /** The key under `name/` that held the item. */
  readonly key: Buffer;
};

/**
 * A distributed priority queue for any number of producers and consumers. Each item is taken
 * exactly once, even if requests are retried. An item is not redelivered if its consumer fails;
 * a WorkQueue does that.
 *
 * Items are ordered by priority, and FIFO within a priority: if one `add` completes before another
 * starts, its item comes first.
 */
export type Queue = {
  /** Adds an item. @param priority 0, the most urgent and the default, to PRIORITY_MAX */
  readonly add: (value: Bytes, priority?: number) => Promise<void>;
  /** Removes and returns the first item, waiting for one if the queue is empty. */
  readonly take: (options?: WaitOptions) => Promise<QueueItem>;
  /** Removes and returns the first item, or undefined if the queue is empty. */
  readonly tryTake: () => Promise<QueueItem | undefined>;
};

// ---- services ----

/** An instance of a service. */
export type ServiceEndpoint = {
  /** The instance's address: `host:port`, or any format that its clients understand. */
  readonly address: string;
  /** Optional JSON-serializable data for clients. */
  readonly metadata?: unknown;
};

/**
 * A service instance's registration, which lasts while the instance is alive. The key is
 * `name/address`, and the value has the format of etcd's gRPC naming:
 * `{"Op":0,"Addr":address,"Metadata":metadata}`.
 */
export type Registration = {
  readonly key: Buffer;
  /**
   * Aborted when the registration is or may be lost; register again. Not aborted by `deregister`.
   */
  readonly lost: AbortSignal;
  /** Replaces the metadata. @throws KvorumError NotHeld if the registration was lost */
  readonly update: (metadata: unknown) => Promise<void>;
  /** Removes the registration, unless another instance has since registered the same address. */
  readonly deregister: () => Promise<void>;
};

/** The instances of a service at one moment, by address. */
export type ServiceEndpoints = ReadonlyMap<string, ServiceEndpoint>;
