/** The client that applications use, its connection options and its transaction builder. */

import type {
  AdminRequests,
  Bytes,
  CallOptions,
  ClientOptions,
  Condition,
  CoreClient,
  DeleteOptions,
  HeldLease,
  LeaseGrantOptions,
  PutOptions,
  RangeOptions,
  Watcher,
  WatchOptions,
} from './client.ts';
import type {
  ByUse,
  Codec,
  Collection,
  JsonOptions,
  SchemaCollection,
  SchemaWithInput,
  TypedKey,
} from './client-values.ts';
import type { DeleteRangeResult, KeyValue, PutResult, RangeResult } from './key-values.ts';
import type { HeldLock, HoldOptions, Leadership, WaitOptions } from './recipes.ts';
import type { AddJobOptions, WorkQueue, WorkQueueOptions } from './work-queue.ts';

/** The native ports of some nodes, as `host:port`: a list, or one comma-separated string. */
export type Endpoints = string | readonly string[];

/** Options for `connect`, apart from the endpoints. */
export type ConnectOptions = Omit<ClientOptions, 'endpoints'>;

/** Options for acquiring a lock or a leadership. `signal` cancels only the wait. */
export type AcquireOptions = HoldOptions & WaitOptions;

/** The methods of ConnectedClient that Client lacks, or declares with less specific results. */
export type ClientExtensions = AsyncDisposable & {
  /**
   * Returns a client whose keys are confined to a prefix: it adds the prefix to every key that it
   * sends, and removes it from every key that it returns. This covers transactions, watches and
   * recipes, but not permissions or the v2 key space. Both clients share their connections, so
   * closing either closes both.
   */
  readonly namespace: (prefix: Bytes) => ConnectedClient;
  /** Returns the keys under a prefix as a collection of UTF-8 strings. */
  readonly text: (prefix?: string) => Collection<string>;
  /** Returns the keys under a prefix as a collection of JSON values. */
  readonly json: {
    <T = unknown, Input = never>(
      prefix: string | undefined,
      options: { readonly schema: SchemaWithInput<T, Input> },
    ): SchemaCollection<T, Input>;
    // With the same type parameters, a stub's arguments are typed by their context.
    <T = unknown, _Input = never>(prefix?: string, options?: JsonOptions<T>): Collection<T>;
  };
  /** Returns the keys under a prefix as a collection of values in any other format. */
  readonly collection: <T>(prefix: string, codec: Codec<T>) => Collection<T>;
  /** Starts building a transaction whose results are typed. */
  readonly transaction: () => TransactionBuilder;
  /** Returns the work queue with this name. Its keys are stored under `name/`. */
  readonly workQueue: {
    <T = unknown, Input = never>(
      name: string,
      options: WorkQueueOptions<T> & { readonly schema: SchemaWithInput<T, Input> },
    ): Omit<WorkQueue<T>, 'add'> & {
      readonly add: <Use extends 'declared' = never>(
        value: ByUse<Use, T, T | Input>,
        options?: AddJobOptions,
      ) => Promise<string>;
    };
    <T = unknown, _Input = never>(name: string, options?: WorkQueueOptions<T>): WorkQueue<T>;
  };
  /** Waits until the lock with this name is acquired. See Lock. */
  readonly lock: (name: Bytes, options?: AcquireOptions) => Promise<HeldLock & AsyncDisposable>;
  /** Acquires a lock if it is free. Resolves with undefined if it is held. */
  readonly tryLock: (
    name: Bytes,
    options?: AcquireOptions,
  ) => Promise<(HeldLock & AsyncDisposable) | undefined>;
  /** Waits until this candidate leads the election with this name. See Election. */
  readonly campaign: (
    name: Bytes,
    value: Bytes,
    options?: AcquireOptions,
  ) => Promise<Leadership & AsyncDisposable>;
  /** Watches a key, a range or a prefix. Disposing of the watch closes it. */
  readonly watch: (key: Bytes, options?: WatchOptions) => Watcher & AsyncDisposable;
  /** Grants a lease and keeps it alive. Disposing of the lease revokes it. */
  readonly holdLease: (
    ttlSeconds: number,
    options?: LeaseGrantOptions,
  ) => Promise<HeldLease & AsyncDisposable>;
  /** Starts keeping an existing lease alive. Disposing of the lease revokes it. */
  readonly adoptLease: (id: bigint, options?: CallOptions) => Promise<HeldLease & AsyncDisposable>;
};

/**
 * A client with the methods of Client and of ClientExtensions. Disposing of it closes it.
 *
 * A wrong argument type or an unknown option fails with FrameMalformed. Results can be passed to
 * JSON.stringify.
 */
export type ConnectedClient = ClientExtensions & Omit<CoreClient, keyof ClientExtensions>;

/** A ConnectedClient that can also find and stop noisy clients. See `adminClient`. */
export type AdminClient = ConnectedClient & AdminRequests;

/** A key in a transaction builder: plain, or from `Collection.at`. */
export type AnyKey = Bytes | Pick<TypedKey<unknown>, 'client' | 'key'>;

/** A test of a key in a transaction builder. */
export type KeyTest = Omit<Condition, 'key'> | { readonly exists: boolean };

/** A test of a typed key's value. Like any test of a value, it fails if the key is missing. */
export type ValueTest<T> = { readonly value: T; readonly operator?: '=' | '!=' };

/** The result of a built transaction, with one result per operation of the executed branch. */
export type TransactionOutcome<Then, Else> =
  | { readonly succeeded: true; readonly revision: number; readonly results: Then }
  | { readonly succeeded: false; readonly revision: number; readonly results: Else };

/**
 * Builds a transaction. Its operations run if all conditions hold, and those of `otherwise` if not.
 * Each method returns a new builder, and nothing is sent before `commit`.
 */
export type TransactionBuilder<Then extends unknown[] = [], Else extends unknown[] = []> = {
  /** Adds a condition on a key. For a typed key, `value` is a value of its collection. */
  readonly when: {
    <T>(key: TypedKey<T>, test: ValueTest<T>): TransactionBuilder<Then, Else>;
    (key: AnyKey, test: KeyTest): TransactionBuilder<Then, Else>;
  };
  /** Adds the condition that a lock, leadership or job of this namespace is still held. */
  readonly whenHeld: (holder: Pick<HeldLock, 'key' | 'token'>) => TransactionBuilder<Then, Else>;
  readonly put: {
    <T>(
      key: Omit<TypedKey<T>, 'decode'> & Pick<TypedKey<unknown>, 'decode'>,
      value: T,
      options?: Omit<PutOptions, keyof CallOptions>,
    ): TransactionBuilder<[...Then, PutResult], Else>;
    (
      key: Bytes,
      value: Bytes,
      options?: Omit<PutOptions, keyof CallOptions>,
    ): TransactionBuilder<[...Then, PutResult], Else>;
  };
  /** Reads one key. The result is the decoded value for a typed key, and otherwise the pair. */
  readonly get: {
    <T>(key: TypedKey<T>): TransactionBuilder<[...Then, T | undefined], Else>;
    (key: Bytes): TransactionBuilder<[...Then, KeyValue | undefined], Else>;
  };
  readonly range: (
    key: Bytes,
    options?: Omit<RangeOptions, keyof CallOptions>,
  ) => TransactionBuilder<[...Then, RangeResult], Else>;
  readonly delete: (
    key: AnyKey,
    options?: Omit<DeleteOptions, keyof CallOptions>,
  ) => TransactionBuilder<[...Then, DeleteRangeResult], Else>;
  /** Sets the operations that run if a condition fails. `build` may add only operations. */
  readonly otherwise: <Results extends unknown[]>(
    build: (branch: TransactionBuilder) => TransactionBuilder<Results>,
  ) => TransactionBuilder<Then, Results>;
  readonly commit: (options?: CallOptions) => Promise<TransactionOutcome<Then, Else>>;
};
