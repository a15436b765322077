/**
 * Every call of an application that takes options passes through the same three steps:
 *
 *   before       its arguments are validated, so that a misspelled option is an error
 *   on success   the result is made readable in console.log and JSON (readable.ts)
 *   on failure   the error gets a stack trace that includes the application's call
 */

import type { CallOptions, Client } from '../../../include/client.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { mapWatcher } from '../operations/map-watcher.ts';
import { RUNTIME, runtimeOf } from '../operations/runtime.ts';
import { checkOptions, type Fields } from '../requests/argument-checks.ts';
import { CALL_FIELDS, PAGE_FIELDS, WATCH_FIELDS } from '../requests/option-fields.ts';
import { ARGUMENT_CHECKS } from './argument-fields.ts';
import { METHOD_OPTIONS, type OptionsArgument, V2_OPTIONS } from './method-options.ts';
import { makeReadable } from './readable.ts';

type AsyncMethod = (...args: unknown[]) => Promise<unknown>;

/** Returns a client's methods with the three steps. */
export function checkCalls(client: Client): Client {
  const { v2, endpoints, hashPassword, close } = client;
  const passed = { endpoints, hashPassword, close, [RUNTIME]: runtimeOf(client) };
  const pageFields = { ...PAGE_FIELDS, ...CALL_FIELDS };
  return {
    ...passed,
    ...checkMethods('', client, METHOD_OPTIONS),
    watch: (key, options) => {
      checkOptions('watch', options, WATCH_FIELDS);
      return mapWatcher(client.watch(key, options), makeReadable, throwWithCallerStack);
    },
    pages: checkIteration(client, 'pages', client.pages, pageFields),
    history: checkIteration(client, 'history', client.history, CALL_FIELDS),
    v2: {
      ...checkMethods('v2.', v2, V2_OPTIONS),
      watch: checkIteration(client, 'v2.watch', v2.watch, V2_OPTIONS.wait.fields),
    },
  };
}

/** Wraps the methods that return a promise. @param path precedes a method's name in messages */
function checkMethods<Target, Name extends keyof Target & string>(
  path: string,
  target: Target,
  table: Readonly<Record<Name, OptionsArgument>>,
): Pick<Target, Name> {
  const wrap = (name: Name) => [
    name,
    checkMethod(path + name, target[name] as AsyncMethod, table[name]),
  ];
  return Object.fromEntries((Object.keys(table) as Name[]).map(wrap));
}

function checkMethod(
  label: string,
  method: AsyncMethod,
  { position, fields }: OptionsArgument,
): AsyncMethod {
  const checkArguments = ARGUMENT_CHECKS[label];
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
      return method(...args).then(makeReadable, onError);
    } catch (error) {
      // Invalid arguments reject the promise, like any other failure.
      return Promise.reject(error);
    }
  };
}

/** Wraps a method that returns an async iterable. Nothing runs before the first `next`. */
function checkIteration<Key, Options extends CallOptions, Item>(
  client: Client,
  label: string,
  open: (key: Key, options?: Options) => AsyncIterable<Item>,
  fields: Fields,
): (key: Key, options?: Options) => AsyncGenerator<Item> {
  return async function* (key, options) {
    checkOptions(label, options, fields);
    try {
      // An iteration continues from a revision or a v2 index. If the cluster is restored from a
      // backup meanwhile, that number belongs to another history, so the iteration must fail.
      let clusterRestored: AbortSignal | undefined;
      for await (const item of open(key, options)) {
        // The iteration belongs to the history that produced its first item.
        clusterRestored ??= runtimeOf(client).restoredSignal();
        yield makeReadable(item);
        // After an abort, deliver no item that the source has buffered, and do not end normally.
        options?.signal?.throwIfAborted();
        clusterRestored.throwIfAborted();
      }
      options?.signal?.throwIfAborted();
    } catch (error) {
      throwWithCallerStack(error, options?.signal);
    }
  };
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
