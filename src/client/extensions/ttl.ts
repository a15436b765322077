/** Implements `ttlSeconds` on writes: grants a lease, then writes the key with it. */

import type {
  Bytes,
  CallOptions,
  Client,
  Operation,
  PutOptions,
  Transaction,
} from '../../../include/client.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { hasCode } from '../../base/errors.ts';
import { turnKey, turnKeys } from '../operations/key-turns.ts';
import { runtimeOf } from '../operations/runtime.ts';
import { checkCount, invalidArgument } from '../requests/argument-checks.ts';
import { withCopiedBuffers } from '../requests/copied-buffers.ts';

/** The methods that write keys. */
export type Writes = Pick<Client, 'put' | 'delete' | 'compareAndSwap' | 'compareAndDelete' | 'txn'>;

/**
 * Returns the client's write methods with support for `ttlSeconds`.
 * @param plain the same methods for writes that need no lease
 */
export function expiringWrites(client: Client, plain: Writes): Writes {
  const { leasing: turns, prefix } = runtimeOf(client);
  const leased = <Result>(
    key: Bytes,
    options: PutOptions,
    write: (put: PutOptions & { readonly lease: bigint }) => Promise<Result>,
  ): Promise<Result> =>
    leasing(client, options, (grant) =>
      turns.take([turnKey(prefix, key)], options.signal, () => withLease(grant, options), write),
    );
  return {
    ...plain,
    put: (given, bytes, options) => {
      if (options === undefined || !hasTtl(options)) return plain.put(given, bytes, options);
      const [key, value] = withCopiedBuffers([given, bytes] as const);
      return leased(key, options, (put) => client.put(key, value, put));
    },
    compareAndSwap: async (given, test, bytes, options = {}) => {
      if (!hasTtl(options)) return plain.compareAndSwap(given, test, bytes, options);
      const [key, expected, value] = withCopiedBuffers([given, test, bytes] as const);
      return leased(key, options, async (put) => {
        const reply = await client.compareAndSwap(key, expected, value, put);
        if (!reply.succeeded) await revoke(client, [put.lease], options);
        return reply;
      });
    },
    txn: (transaction, options) =>
      operationsOf(transaction).some(needsLease)
        ? leasing(client, options ?? {}, (grant) =>
            turns.take(
              turnKeys(prefix, transaction),
              options?.signal,
              () => withLeases(grant, withCopiedBuffers(transaction)),
              (withIds) => client.txn(withIds, options),
            ),
          )
        : plain.txn(transaction, options),
  };
}

type Grant = (ttlSeconds: number) => Promise<bigint>;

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

function needsLease(operation: Operation): boolean {
  if ('txn' in operation) return operationsOf(operation.txn).some(needsLease);
  return 'put' in operation && hasTtl(operation);
}

function operationsOf({ then = [], otherwise = [] }: Transaction): Operation[] {
  return [...then, ...otherwise];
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
