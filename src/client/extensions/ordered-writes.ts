/** Makes each write wait for the earlier ones of its keys that are still being prepared. */

import type { Bytes, CallOptions, Client } from '../../../include/client.ts';
import { type KeyTurns, turnKey, turnKeys } from '../operations/key-turns.ts';
import { runtimeOf } from '../operations/runtime.ts';
import { withCopiedBuffers } from '../requests/copied-buffers.ts';
import { expiringWrites, type Writes } from './ttl.ts';

/** Returns the client's write methods, with support for `ttlSeconds`. */
export function orderedWrites(client: Client): Writes {
  const { encoding, leasing, prefix } = runtimeOf(client);
  return inTurn(encoding, prefix, expiringWrites(client, inTurn(leasing, prefix, client)));
}

function inTurn(turns: KeyTurns, prefix: string, writes: Writes): Writes {
  /** @param position that of the options among the arguments */
  const ordered =
    <Args extends unknown[], Result>(
      method: () => (...args: Args) => Promise<Result>,
      position: number,
      keysOf: (...args: NoInfer<Args>) => readonly string[],
    ) =>
    (...args: Args): Promise<Result> => {
      // A mock's method may be replaced, or may use `this`.
      const write = method();
      if (turns.isEmpty || turns.isFree(keysOf(...args))) return write.apply(writes, args);
      const { signal } = (args[position] ?? {}) as CallOptions;
      return turns.take(
        keysOf(...args),
        signal,
        () => withCopiedBuffers(args),
        (own) => write.apply(writes, own),
      );
    };
  const oneKey = (key: Bytes, ..._rest: unknown[]): string[] => [turnKey(prefix, key)];
  return {
    put: ordered(() => writes.put, 2, oneKey),
    delete: ordered(
      () => writes.delete,
      1,
      (key, options?) => [turnKey(prefix, key, options)],
    ),
    compareAndSwap: ordered(() => writes.compareAndSwap, 3, oneKey),
    compareAndDelete: ordered(() => writes.compareAndDelete, 2, oneKey),
    txn: ordered(
      () => writes.txn,
      1,
      (transaction, _options?) => turnKeys(prefix, transaction),
    ),
  };
}
