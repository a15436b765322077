/** Makes each write wait for the earlier ones of its keys that are still being prepared. */

import type { CallOptions, Client } from '../../../include/client.ts';
import { type KeyTurns, turnKey, turnKeys } from '../operations/key-turns.ts';
import { runtimeOf } from '../operations/runtime.ts';
import { expiringWrites, type Writes } from './ttl.ts';

/** Returns the client's write methods, with support for `ttlSeconds`. */
export function orderedWrites(client: Client): Writes {
  const { encoding, leasing, prefix } = runtimeOf(client);
  return inTurn(encoding, prefix, expiringWrites(client, inTurn(leasing, prefix, client)));
}

function inTurn(turns: KeyTurns, prefix: string, writes: Writes): Writes {
  const ordered = <Result>(
    keys: () => readonly string[],
    options: CallOptions | undefined,
    start: () => Promise<Result>,
  ): Promise<Result> => {
    if (turns.isEmpty) return start();
    const names = keys();
    return turns.isFree(names) ? start() : turns.take(names, options?.signal, () => {}, start);
  };
  return {
    put: (key, value, options) =>
      ordered(
        () => [turnKey(prefix, key)],
        options,
        () => writes.put(key, value, options),
      ),
    delete: (key, options) =>
      ordered(
        () => [turnKey(prefix, key, options)],
        options,
        () => writes.delete(key, options),
      ),
    compareAndSwap: (key, expected, value, options) =>
      ordered(
        () => [turnKey(prefix, key)],
        options,
        () => writes.compareAndSwap(key, expected, value, options),
      ),
    compareAndDelete: (key, expected, options) =>
      ordered(
        () => [turnKey(prefix, key)],
        options,
        () => writes.compareAndDelete(key, expected, options),
      ),
    txn: (transaction, options) =>
      ordered(
        () => turnKeys(prefix, transaction),
        options,
        () => writes.txn(transaction, options),
      ),
  };
}
