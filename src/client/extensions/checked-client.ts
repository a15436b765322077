/**
 * The layer between an application and the core client, which sends the requests. Every call that
 * takes options passes through the same three steps:
 *
 *   before       its options are validated, so that a misspelled one is an error
 *   on success   `present` makes the result readable in console.log and JSON (readable.ts)
 *   on failure   the error gets a stack trace that includes the application's call
 *
 * The layer also adds `ttlSeconds` to writes (ttl.ts), and `await using` to leases and watches.
 */

import type {
  CallOptions,
  Client,
  CoreClient,
  HeldLease,
  Watcher,
} from '../../../include/client.ts';
import type { ClientExtensions } from '../../../include/connected-client.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { disposeHeld } from '../operations/disposal.ts';
import { mapWatcher } from '../operations/map-watcher.ts';
import { runtimeOf } from '../operations/runtime.ts';
import { checkOptions, type Fields } from '../requests/argument-checks.ts';
import { CALL_FIELDS, PAGE_FIELDS, WATCH_FIELDS } from '../requests/option-fields.ts';
import { ARGUMENT_CHECKS } from './argument-fields.ts';
import { checkTransaction } from './check-transaction.ts';
import { METHOD_OPTIONS, type OptionsArgument, V2_OPTIONS } from './method-options.ts';
import { orderedWrites } from './ordered-writes.ts';
import type { Present } from './readable.ts';

/**
 * The core client's methods, with watches and leases that support `await using`. `adoptLease` and
 * `queryAuth` have only their older names here, `keepLease` and `askAuth`; extend-client.ts adds
 * the current ones.
 */
export type CheckedClient = Omit<
  CoreClient,
  'adoptLease' | 'queryAuth' | 'watch' | 'holdLease' | 'keepLease'
> &
  Pick<ClientExtensions, 'watch' | 'holdLease'> & {
    readonly keepLease: ClientExtensions['adoptLease'];
  };

type AsyncMethod = (...args: unknown[]) => Promise<unknown>;

const PAGES_FIELDS: Fields = { ...PAGE_FIELDS, ...CALL_FIELDS };

/**
 * Wraps a client. `Client` has the methods of release 0.2, and `CoreClient` adds the later ones. A
 * mock may lack those, and calling one then fails with a TypeError.
 */
export function checkedClient(client: Client, present: Present): CheckedClient {
  const wrap = new CallWrapper(client, present);
  const extended = extendedMethods(client);
  return {
    // Methods that return a promise. The extended ones replace the client's own.
    ...wrap.methods('', client as CoreClient, METHOD_OPTIONS),
    ...wrap.methods('', extended, METHOD_OPTIONS, Object.keys(extended)),

    // Methods that return an async iterable.
    watch: (key, options): Watcher & AsyncDisposable => {
      checkOptions('watch', options, WATCH_FIELDS);
      return mapWatcher(client.watch(key, options), present, throwWithCallerStack);
    },
    pages: (key, options) =>
      wrap.iteration('pages', options, PAGES_FIELDS, () => client.pages(key, options)),
    history: (key, options) =>
      wrap.iteration('history', options, CALL_FIELDS, () => client.history(key, options)),

    v2: {
      ...wrap.methods('v2.', client.v2, V2_OPTIONS),
      watch: (path, options) =>
        wrap.iteration('v2.watch', options, V2_OPTIONS.wait.fields, () =>
          client.v2.watch(path, options),
        ),
    },

    // These have no options, and are passed through.
    endpoints: client.endpoints,
    hashPassword: (password, cost) => client.hashPassword(password, cost),
    close: () => client.close(),
  };
}

/** Returns the methods that do more than those of the core client. */
function extendedMethods(client: Client) {
  const writes = orderedWrites(client);
  return {
    ...writes,
    txn: (transaction, options) => {
      checkTransaction(transaction);
      return writes.txn(transaction, options);
    },
    holdLease: async (ttl, options) => disposableLease(await client.holdLease(ttl, options)),
    keepLease: async (id, options) => disposableLease(await client.keepLease(id, options)),
  } satisfies Partial<CheckedClient>;
}

/** Adds the three steps to the calls of one client. A `label` names a method in error messages. */
class CallWrapper {
  readonly #client: Client;
  readonly #present: Present;

  constructor(client: Client, present: Present) {
    this.#client = client;
    this.#present = present;
  }

  /**
   * Returns wrapped versions of the methods of `target` that return a promise.
   *
   * @param optionsByMethod for each method, which argument holds its options, and their fields
   * @param names the methods to wrap; by default, all in `optionsByMethod`
   */
  methods<Target extends object, Name extends string>(
    labelPrefix: string,
    target: Target,
    optionsByMethod: Readonly<Record<Name, OptionsArgument>>,
    names: readonly string[] = Object.keys(optionsByMethod),
  ): Pick<Target, Name & keyof Target> {
    const wrapped = names.map((name) => [
      name,
      this.#method(`${labelPrefix}${name}`, target, name, optionsByMethod[name as Name]),
    ]);
    return Object.fromEntries(wrapped);
  }

  /** Yields the items of the iterable that `open` returns. Nothing runs before the first `next`. */
  async *iteration<Item>(
    label: string,
    options: CallOptions | undefined,
    fields: Fields,
    open: () => AsyncIterable<Item>,
  ): AsyncGenerator<Item> {
    checkOptions(label, options, fields);
    try {
      // An iteration continues from a revision or a v2 index. If the cluster is restored from a
      // backup meanwhile, that number belongs to another history, so the iteration must fail.
      let clusterRestored: AbortSignal | undefined;
      for await (const item of open()) {
        // The iteration belongs to the history that produced its first item.
        clusterRestored ??= runtimeOf(this.#client).restoredSignal();
        yield this.#present(item);
        // After an abort, deliver no item that the source has buffered, and do not end normally.
        options?.signal?.throwIfAborted();
        clusterRestored.throwIfAborted();
      }
      options?.signal?.throwIfAborted();
    } catch (error) {
      throwWithCallerStack(error, options?.signal);
    }
  }

  #method(label: string, target: object, name: string, argument: OptionsArgument): AsyncMethod {
    const { position, fields } = argument;
    const checkArguments = ARGUMENT_CHECKS[label];
    const methods = target as Readonly<Record<string, AsyncMethod>>;
    return (...args) => {
      try {
        // `keys.map(client.get)` calls `get(key, index, keys)`. The index is not meant as options.
        const isArrayCallback = Array.isArray(args[position + 1]);
        if (isArrayCallback) args.length = position;
        const options = args[position] as CallOptions | undefined;
        checkOptions(label, options, fields);
        checkArguments?.(args);
        const signal = options?.signal;
        const onError = signal
          ? (error: unknown) => throwWithCallerStack(error, signal)
          : throwWithCallerStack;
        return methods[name]!(...args).then(this.#present, onError);
      } catch (error) {
        // Invalid arguments reject the promise, like any other failure.
        return Promise.reject(error);
      }
    };
  }
}

/**
 * Throws a call's error with a new stack trace. The error was created in a socket or timer
 * callback, so its own trace does not show the application. This function runs as a promise
 * reaction, where V8 records the async functions that await the call.
 */
function throwWithCallerStack(error: unknown, signal?: AbortSignal): never {
  // The application must get its own abort reason back unchanged.
  if (!(error instanceof KvorumError) || error === signal?.reason) throw error;
  // Several calls may fail with the same object, so each gets a copy. A subclass is not copied,
  // because the copy would lose its class and its fields.
  const isCopyable = error.constructor === KvorumError;
  const cause = error.cause === undefined ? undefined : { cause: error.cause };
  const thrown = isCopyable ? new KvorumError(error.code, error.message, cause) : error;
  Error.captureStackTrace(thrown, throwWithCallerStack);
  throw thrown;
}

/** Returns a view of a lease that is released at the end of an `await using` block. */
function disposableLease(lease: HeldLease): HeldLease & AsyncDisposable {
  const release = (): Promise<void> => lease.release();
  return {
    id: lease.id,
    ttlSeconds: lease.ttlSeconds,
    get lost(): AbortSignal {
      return lease.lost;
    },
    onRenewed: (listener) => lease.onRenewed(listener),
    release,
    stop: () => lease.stop(),
    [Symbol.asyncDispose]: () => disposeHeld(lease.lost, release),
  };
}
