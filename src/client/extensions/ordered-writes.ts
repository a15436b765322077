/**
 * Implements `ttlSeconds`: a write first gets a lease. Each write waits for the earlier ones of its
 * keys that are still being prepared; see key-turns.ts.
 */

import type {
  CallOptions,
  Client,
  Operation,
  PutOptions,
  Transaction,
} from '../../../include/client.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { hasCode } from '../../base/errors.ts';
import { turnKey } from '../operations/key-turns.ts';
import { runtimeOf } from '../operations/runtime.ts';
import { checkCount, invalidArgument } from '../requests/argument-checks.ts';
import { withCopiedBuffers } from '../requests/copied-buffers.ts';
import { txnRequest } from '../requests/transactions.ts';
import { txnSpans } from '../routing/written-keys.ts';

type Writes = Pick<Client, 'put' | 'delete' | 'compareAndSwap' | 'compareAndDelete' | 'txn'>;

type Grant = (ttlSeconds: number) => Promise<bigint>;

/** Returns the client's write methods, with support for `ttlSeconds`. */
export function orderedWrites(client: Client): Writes {
  const { turns, prefix } = runtimeOf(client);
  /**
   * @param keys computed only if the write may have to wait
   * @param addLeases undefined for a write without a TTL
   */
  const inTurn = <Args extends unknown[], Result>(
    write: (...args: Args) => Promise<Result>,
    args: NoInfer<Args>,
    call: CallOptions,
    keys: () => readonly string[],
    addLeases?: (grant: Grant, args: NoInfer<Args>) => Promise<Readonly<NoInfer<Args>>>,
  ): Promise<Result> => {
    if (!addLeases && (turns.isEmpty || turns.isFree(keys()))) return write(...args);
    const own = withCopiedBuffers(args);
    const send = (prepare: () => Args | Promise<Readonly<Args>>): Promise<Result> =>
      turns.take(keys(), call.signal, prepare, (prepared) => write(...prepared));
    if (!addLeases) return send(() => own);
    return leasing(client, call, (grant) => send(() => addLeases(grant, own)));
  };
  const swapLeased: Writes['compareAndSwap'] = async (key, expected, value, put) => {
    const reply = await client.compareAndSwap(key, expected, value, put);
    if (!reply.succeeded) await revoke(client, [put!.lease!], put!);
    return reply;
  };
  return {
    put: (key, value, put = {}) => {
      const keys = () => [turnKey(prefix, key)];
      if (!hasTtl(put)) return inTurn(client.put, [key, value, put], put, keys);
      return inTurn(client.put, [key, value], put, keys, async (grant, own) => {
        return [own[0], own[1], await withLease(grant, put)] as const;
      });
    },
    compareAndSwap: (key, expected, value, put = {}) => {
      const keys = () => [turnKey(prefix, key)];
      if (!hasTtl(put))
        return inTurn(client.compareAndSwap, [key, expected, value, put], put, keys);
      return inTurn(swapLeased, [key, expected, value], put, keys, async (grant, own) => {
        return [own[0], own[1], own[2], await withLease(grant, put)] as const;
      });
    },
    delete: (key, call = {}) =>
      inTurn(client.delete, [key, call], call, () => [turnKey(prefix, key, call)]),
    compareAndDelete: (key, expected, call = {}) =>
      inTurn(client.compareAndDelete, [key, expected, call], call, () => [turnKey(prefix, key)]),
    txn: (transaction, call = {}) => {
      const keys = () =>
        txnSpans(txnRequest(transaction), undefined).map(({ key, rangeEnd }) =>
          turnKey(prefix, key, { prefix: rangeEnd.length > 0 }),
        );
      if (!needsLease(transaction)) return inTurn(client.txn, [transaction, call], call, keys);
      return inTurn(client.txn, [transaction], call, keys, async (grant, [own]) => {
        return [await withLeases(grant, own), call] as const;
      });
    },
  };
}

/** Runs a write that grants leases, and revokes them if a quota or a rate limit rejects it. */
async function leasing<T>(
  client: Client,
  options: CallOptions,
  write: (grant: Grant) => Promise<T>,
): Promise<T> {
  const ids: bigint[] = [];
  try {
    return await write(async (ttlSeconds) => {
      const { id } = await client.grantLease(ttlSeconds, callOf(options));
      ids.push(id);
      return id;
    });
  } catch (error) {
    const isLimit =
      hasCode(error, ErrorCode.QuotaExceeded) || hasCode(error, ErrorCode.RateLimited);
    if (isLimit) await revoke(client, ids, options);
    throw error;
  }
}

/** Revokes unused leases. If that fails, they expire by themselves. */
function revoke(client: Client, ids: readonly bigint[], options: CallOptions): Promise<unknown> {
  return Promise.allSettled(ids.map((id) => client.revokeLease(id, callOf(options))));
}

function hasTtl({ ttlSeconds }: PutOptions): boolean {
  return typeof ttlSeconds === 'number';
}

function needsLease({ then, otherwise }: Transaction): boolean {
  return [...(then ?? []), ...(otherwise ?? [])].some((operation) =>
    'txn' in operation ? needsLease(operation.txn) : 'put' in operation && hasTtl(operation),
  );
}

/** Replaces `ttlSeconds` with a new lease. */
async function withLease<Put extends PutOptions>(
  grant: Grant,
  { ttlSeconds = 0, ...put }: Put,
): Promise<Omit<Put, 'ttlSeconds'> & { readonly lease: bigint }> {
  checkCount('ttlSeconds', ttlSeconds, 1);
  if (put.lease || put.ignoreLease) {
    throw invalidArgument('ttlSeconds grants a new lease, so it excludes lease and ignoreLease');
  }
  return { ...put, lease: await grant(ttlSeconds) };
}

/** Grants a lease for each put with a TTL. Those of the branch that does not run expire unused. */
async function withLeases(grant: Grant, transaction: Transaction): Promise<Transaction> {
  const convert = async (operation: Operation): Promise<Operation> => {
    if ('txn' in operation) return { txn: await withLeases(grant, operation.txn) };
    const isLeased = 'put' in operation && hasTtl(operation);
    return isLeased ? withLease(grant, operation) : operation;
  };
  const [then, otherwise] = await Promise.all([
    Promise.all((transaction.then ?? []).map(convert)),
    Promise.all((transaction.otherwise ?? []).map(convert)),
  ]);
  return { when: transaction.when ?? [], then, otherwise };
}

function callOf({ timeoutMs, signal }: CallOptions): CallOptions {
  return timeoutMs === undefined ? { signal } : { timeoutMs, signal };
}
