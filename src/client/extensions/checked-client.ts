/**
 * Wraps a client for use by applications. Each method checks its options, returns readable results,
 * and fails with an error whose stack includes its caller.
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
import { checkTransaction } from './check-transaction.ts';
import { METHOD_OPTIONS, type OptionsArgument, V2_OPTIONS } from './method-options.ts';
import type { Present } from './readable.ts';
import { expiringWrites } from './ttl.ts';

/** A Client whose watches and leases are disposable. */
export type CheckedClient = Omit<
  CoreClient,
  'adoptLease' | 'queryAuth' | 'watch' | 'holdLease' | 'keepLease'
> &
  Pick<ClientExtensions, 'watch' | 'holdLease'> & {
    readonly keepLease: ClientExtensions['adoptLease'];
  };

type Method = (...args: unknown[]) => Promise<unknown>;

const PAGES_FIELDS: Fields = { ...PAGE_FIELDS, ...CALL_FIELDS };

/** Wraps a client. Calling a method that it lacks, as a mock may, rejects with a TypeError. */
export function checkedClient(client: Client, present: Present): CheckedClient {
  const writes = expiringWrites(client);
  const replaced = {
    ...writes,
    txn: (transaction, options) => {
      checkTransaction(transaction);
      return writes.txn(transaction, options);
    },
    holdLease: async (ttl, options) => disposableLease(await client.holdLease(ttl, options)),
    keepLease: async (id, options) => disposableLease(await client.keepLease(id, options)),
  } satisfies Partial<CheckedClient>;
  return {
    ...checkedMethods('', client as CoreClient, METHOD_OPTIONS, present),
    ...checkedMethods('', replaced, METHOD_OPTIONS, present, Object.keys(replaced)),
    endpoints: client.endpoints,
    watch: (key, options): Watcher & AsyncDisposable => {
      checkOptions('watch', options, WATCH_FIELDS);
      return mapWatcher(client.watch(key, options), present, rethrow);
    },
    pages: (key, options) =>
      checkedIterable(client, 'pages', options, PAGES_FIELDS, present, () =>
        client.pages(key, options),
      ),
    history: (key, options) =>
      checkedIterable(client, 'history', options, CALL_FIELDS, present, () =>
        client.history(key, options),
      ),
    v2: {
      ...checkedMethods('v2.', client.v2, V2_OPTIONS, present),
      watch: (path, options) =>
        checkedIterable(client, 'v2.watch', options, V2_OPTIONS.wait.fields, present, () =>
          client.v2.watch(path, options),
        ),
    },
    hashPassword: (password, cost) => client.hashPassword(password, cost),
    close: () => client.close(),
  };
}

/** Wraps the methods of `target` that are named in `names`. */
function checkedMethods<Target extends object, Name extends string>(
  namePrefix: string,
  target: Target,
  table: Readonly<Record<Name, OptionsArgument>>,
  present: Present,
  names: readonly string[] = Object.keys(table),
): Pick<Target, Name & keyof Target> {
  const methods = names.map((name) => [
    name,
    checkedMethod(`${namePrefix}${name}`, target, name, table[name as Name], present),
  ]);
  return Object.fromEntries(methods);
}

function checkedMethod(
  owner: string,
  target: object,
  name: string,
  { position, fields }: OptionsArgument,
  present: Present,
): Method {
  const methods = target as Readonly<Record<string, Method>>;
  return (...args) => {
    try {
      // `keys.map(client.get)` passes an index and the array where the options would be.
      if (Array.isArray(args[position + 1])) args.length = position;
      const options = args[position] as CallOptions | undefined;
      checkOptions(owner, options, fields);
      const signal = options?.signal;
      const onError = signal ? (error: unknown) => rethrow(error, signal) : rethrow;
      return methods[name]!(...args).then(present, onError);
    } catch (error) {
      return Promise.reject(error);
    }
  };
}

/** Each of these iterations continues from a revision or index, so it fails after a restore. */
async function* checkedIterable<Item>(
  client: Client,
  owner: string,
  options: CallOptions | undefined,
  fields: Fields,
  present: Present,
  open: () => AsyncIterable<Item>,
): AsyncGenerator<Item> {
  checkOptions(owner, options, fields);
  try {
    let history: AbortSignal | undefined;
    for await (const item of open()) {
      history ??= runtimeOf(client).history();
      yield present(item);
      options?.signal?.throwIfAborted();
      history.throwIfAborted();
    }
    options?.signal?.throwIfAborted();
  } catch (error) {
    rethrow(error, options?.signal);
  }
}

/**
 * Throws an error again from a promise reaction, where V8 records the callers that await it. The
 * original was created in a socket or timer callback, and several calls may share it.
 */
function rethrow(error: unknown, signal?: AbortSignal): never {
  if (!(error instanceof KvorumError) || error === signal?.reason) throw error;
  const cause = error.cause === undefined ? undefined : { cause: error.cause };
  const isPlain = error.constructor === KvorumError;
  const thrown = isPlain ? new KvorumError(error.code, error.message, cause) : error;
  Error.captureStackTrace(thrown, rethrow);
  throw thrown;
}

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
