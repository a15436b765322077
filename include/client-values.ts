/**
 * Typed values in the client library: collections of text or JSON, their changes, and live views.
 *
 *   const flags = client.json<{ enabled: boolean }>('flags/');
 *   await flags.put('search', { enabled: true });
 *   await using view = await flags.view();
 *   view.get('search')?.enabled;
 */

import type { CallOptions, GetOptions, PutOptions } from './client-data.ts';
import type { KeyValue } from './key-values.ts';
import type { WaitOptions } from './recipes.ts';

/** A problem that a schema found in a value. */
export type SchemaIssue = {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
};

/** The result of validating a value against a schema. */
export type SchemaResult<T> =
  { readonly value: T; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

/** A validator that implements Standard Schema, such as a Zod, Valibot or ArkType schema. */
export type Schema<T> = {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<T> | Promise<SchemaResult<T>>;
  };
};

/** A schema that also declares the type of its input, which defaults or transforms make differ. */
export type SchemaWithInput<T, Input> = Schema<T> & {
  readonly '~standard': { readonly types?: { readonly input: Input } | undefined };
};

/** Options for JSON values. */
export type JsonOptions<T> = {
  /** Validates each value before it is written and after it is read. Default: no validation. */
  readonly schema?: Schema<T>;
};

/**
 * Converts values to and from their stored form. Either function throws to reject a value. The
 * client's later writes wait for `encode`, so it must not await one.
 */
export type Codec<T> = {
  readonly encode: (value: T) => string | Uint8Array | Promise<string | Uint8Array>;
  readonly decode: (bytes: Buffer) => T | Promise<T>;
};

/** Thrown when a value cannot be encoded or decoded, or does not match its schema. */
export class InvalidValueError extends Error {
  override readonly name = 'InvalidValueError';
  /** The value's key, including the collection's prefix. */
  readonly key: string;

  constructor(key: string, cause: unknown) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    super(`invalid value for key ${JSON.stringify(key)}: ${reason}`, { cause });
    this.key = key;
  }
}

/** A key of a collection with its decoded value. */
export type Entry<T> = Pick<KeyValue, 'createRevision' | 'modRevision' | 'version'> & {
  /** The key without the collection's prefix. */
  readonly key: string;
  readonly value: T;
};

/** The entries of a collection at one revision, in key order. */
export type Listing<T> = { readonly revision: number; readonly entries: readonly Entry<T>[] };

/** Options for listing a collection. */
export type ListOptions = GetOptions & {
  /** Maximum number of entries. Default: all. */
  readonly limit?: number;
};

/** Options for writing a value. */
export type WriteOptions = CallOptions & Pick<PutOptions, 'lease' | 'ttlSeconds'>;

/** Options for `update`. */
export type UpdateOptions = WriteOptions & {
  /**
   * Required if a schema alters values. The function receives the stored JSON instead of the
   * schema's output, and its result is validated and stored as it is.
   * Declare options in a variable `as const`, or the function has the wrong types. Default: false.
   */
  readonly raw?: boolean;
  /**
   * With `raw`, also passes a stored value that the schema rejects, so that the function can repair
   * it. That value may not have the declared type. Default: false.
   */
  readonly repair?: boolean;
};

/** The result of `update`. */
export type Updated<T> = {
  readonly value: T;
  /** The revision at which the key received this value, or 0 if it has stayed missing. */
  readonly revision: number;
};

/** A change to one key of a collection. */
export type Change<T> =
  | { readonly kind: 'put'; readonly key: string; readonly value: T }
  | { readonly kind: 'delete'; readonly key: string; readonly value: undefined };

/** The changes that one revision made to a collection. */
export type ChangeSet<T> = { readonly revision: number; readonly changes: readonly Change<T>[] };

/** Options for watching a collection. */
export type ChangeOptions = {
  /** The first revision to deliver. Default: the next revision. */
  readonly startRevision?: number;
  /** Closes the watch, which ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Called for each invalid value, which the watch then skips. Default: the iteration throws. */
  readonly onInvalid?: (error: InvalidValueError) => void;
};

/** A Watcher that yields decoded values, one revision at a time. */
export type ChangeStream<T> = AsyncIterable<ChangeSet<T>> &
  AsyncDisposable & {
    /** Resolves with the start revision once a node has accepted the watch. */
    readonly created: Promise<number>;
    readonly close: () => Promise<void>;
  };

/** A key of a collection, for use in a transaction of the same client or namespace. */
export type TypedKey<T> = {
  /** The client or namespace that the key belongs to. */
  readonly client: object;
  /** The key, including the collection's prefix. */
  readonly key: string;
  readonly encode: (value: T) => Promise<Buffer>;
  readonly decode: (bytes: Buffer) => Promise<T>;
};

/**
 * The keys under a prefix, with values of one type. Keys are strings and omit the prefix. A method
 * that meets an invalid value throws InvalidValueError.
 */
export type Collection<T> = {
  /** Reads a value. Resolves with undefined if the key does not exist. */
  readonly get: (key: string, options?: GetOptions) => Promise<T | undefined>;
  /** Reads a value with its revisions and version. */
  readonly entry: (key: string, options?: GetOptions) => Promise<Entry<T> | undefined>;
  /** Reads all entries at one revision. */
  readonly list: (options?: ListOptions) => Promise<Listing<T>>;
  readonly put: (key: string, value: T, options?: WriteOptions) => Promise<{ revision: number }>;
  /** Writes a value unless the key exists. Resolves with false if it exists. */
  readonly create: (key: string, value: T, options?: WriteOptions) => Promise<boolean>;
  /** Deletes a key. Resolves with false if it did not exist. */
  readonly delete: (key: string, options?: CallOptions) => Promise<boolean>;
  /**
   * Atomically replaces a value with the result of `change`, which receives undefined for a missing
   * key. On a conflict `change` runs again, until it succeeds or `signal` aborts. Nothing is
   * written if it throws or the value stays the same. An existing key keeps its lease; `lease` and
   * `ttlSeconds` apply only when the key is created.
   *
   * Without `raw`, it throws InvalidValueError if the schema alters the stored or the new value,
   * as it does when it drops a field, applies a default or transforms.
   */
  readonly update: (
    key: string,
    change: (current: T | undefined) => T | Promise<T>,
    options?: UpdateOptions,
  ) => Promise<Updated<T>>;
  /** Watches all keys. Throws a WatchError if the next revision has been compacted. */
  readonly watch: (options?: ChangeOptions) => ChangeStream<T>;
  /** Loads all keys into memory and keeps them current. Resolves once they are loaded. */
  readonly view: (options?: ViewOptions) => Promise<LiveView<T>>;
  /** Returns a typed reference to a key, for the transaction builder. */
  readonly at: (key: string) => TypedKey<T>;
};

type Edit<T> = (current: T | undefined) => T | Promise<T>;

/** `Input` is `never` if the schema does not declare it, or only `T` was given. */
type Stored<Input> = [Input] extends [never] ? unknown : Input;

/** A collection with a schema, whose writes also take the schema's input. */
export type SchemaCollection<T, Input> = Omit<Collection<T>, 'put' | 'create' | 'at' | 'update'> &
  Pick<Collection<T | Input>, 'put' | 'create'> & {
    readonly at: (
      key: string,
    ) => Omit<TypedKey<T>, 'encode'> & { encode(value: T | Input): Promise<Buffer> };
    readonly update: {
      (
        key: string,
        change: Edit<Stored<Input>>,
        options: UpdateOptions & { readonly raw: true },
      ): Promise<Updated<Stored<Input>>>;
      (key: string, change: Edit<T>, options?: WriteOptions): Promise<Updated<T>>;
    };
  };

/** Options for a live view. `timeoutMs` and `signal` apply only to the initial load. */
export type ViewOptions = CallOptions & {
  /**
   * Called for each stored value that is invalid. The view keeps the key's last valid value, if it
   * has seen one. Default: emit a process warning.
   */
  readonly onInvalid?: (error: InvalidValueError) => void;
};

/** A change to a live view, with the value that the key had before. */
export type ViewChange<T> = Change<T> & { readonly previous: T | undefined };

/**
 * An in-memory map of a collection that follows every change. Apart from invalid values, it always
 * shows the collection as it was at one revision, so a transaction's writes appear together.
 *
 * During an outage the view keeps its contents, and catches up afterwards. If the revisions that it
 * missed have been compacted, or the cluster was restored, it reloads and reports the differences
 * as one set of changes.
 */
export type LiveView<T> = ReadonlyMap<string, T> &
  AsyncDisposable & {
    /** The revision that the contents reflect. Only a restore that keeps revisions lowers it. */
    readonly revision: number;
    /**
     * Aborted if the view has stopped following changes: the client was closed, or the cluster
     * rejected the view, for example for lack of permission. `close` does not abort it.
     */
    readonly lost: AbortSignal;
    /**
     * Calls `listener` after each revision that changed the view. Returns a function that removes
     * the listener. An error that it throws becomes an uncaught exception.
     */
    readonly onChange: (
      listener: (changes: readonly ViewChange<T>[], revision: number) => void,
    ) => () => void;
    /** Waits until the view includes every write that completed before this call. */
    readonly sync: (options?: WaitOptions) => Promise<void>;
    /** Stops following changes. The contents stay readable. */
    readonly close: () => Promise<void>;
    /** Returns the contents as an object, for JSON.stringify. */
    readonly toJSON: () => Record<string, T>;
  };
