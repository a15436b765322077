/** Confines a client to a key prefix, as etcd's clientv3/namespace package does. */

import type {
  Bytes,
  Client,
  Expected,
  KeySpan,
  Operation,
  SwapReply,
  Transaction,
} from '../../../include/client.ts';
import {
  FROM_KEY,
  type KeyValue,
  OpKind,
  type TxnOpResult,
  type TxnResult,
} from '../../../include/kvstore.ts';
import { mapWatcher } from '../operations/map-watcher.ts';
import { RUNTIME, runtimeOf } from '../operations/runtime.ts';
import { TYPES } from '../requests/argument-checks.ts';
import { prefixEnd, toBuffer } from '../requests/key-requests.ts';

/** Returns a client whose keys are confined to a prefix that is not empty. */
export function confine(client: Client, prefix: Buffer): Client {
  const keys = new KeyMapping(prefix);
  const swapped = (reply: SwapReply): SwapReply => ({
    ...reply,
    current: keys.optionalPair(reply.current),
  });
  const runtime = runtimeOf(client);
  return {
    ...client,
    ...{ [RUNTIME]: { ...runtime, prefix: runtime.prefix + prefix.toString('latin1') } },
    put: async (key, value, options) => {
      const reply = await client.put(keys.add(key), value, options);
      return { ...reply, prevKv: keys.optionalPair(reply.prevKv) };
    },
    get: async (key, options = {}) =>
      keys.optionalPair(await client.get(keys.add(key), keys.span(options))),
    range: async (key, options = {}) => {
      const reply = await client.range(keys.add(key), keys.span(options));
      return { ...reply, kvs: reply.kvs.map(keys.pair) };
    },
    delete: async (key, options = {}) => {
      const reply = await client.delete(keys.add(key), keys.span(options));
      return { ...reply, prevKvs: reply.prevKvs.map(keys.pair) };
    },
    async *pages(key, options = {}) {
      for await (const page of client.pages(keys.add(key), keys.span(options))) {
        yield { ...page, kvs: page.kvs.map(keys.pair) };
      }
    },
    txn: async (transaction, options) =>
      keys.txnResult(await client.txn(keys.transaction(transaction), options)),
    compareAndSwap: async (key, expected, value, options) =>
      swapped(await client.compareAndSwap(keys.add(key), keys.expected(expected), value, options)),
    compareAndDelete: async (key, expected, options) =>
      swapped(await client.compareAndDelete(keys.add(key), keys.expected(expected), options)),
    watch: (key, options = {}) =>
      mapWatcher(client.watch(keys.add(key), keys.span(options)), ({ revision, events }) => ({
        revision,
        events: events.map(({ kind, kv, prevKv }) => ({
          kind,
          kv: keys.pair(kv),
          prevKv: keys.optionalPair(prevKv),
        })),
      })),
    async *history(key, options) {
      for await (const entry of client.history(keys.add(key), options)) {
        yield { ...entry, kv: keys.optionalPair(entry.kv) };
      }
    },
    leaseTimeToLive: async (id, options) => {
      const reply = await client.leaseTimeToLive(id, options);
      const own = reply.keys.filter((key) => key.subarray(0, prefix.length).equals(prefix));
      return { ...reply, keys: own.map((key) => key.subarray(prefix.length)) };
    },
  };
}

/** Adds a prefix to the keys of requests, and removes it from those of responses. */
class KeyMapping {
  readonly #prefix: Buffer;

  constructor(prefix: Buffer) {
    this.#prefix = prefix;
  }

  add(key: Bytes): Buffer {
    return Buffer.concat([this.#prefix, toBuffer(key, 'key')]);
  }

  /** Maps the end of a range. A range without an end stops at the end of the namespace. */
  span<Options extends object>(options: Options & KeySpan): Options {
    const isOpen = options.fromKey === true && options.prefix !== true;
    const end = toBuffer(options.rangeEnd ?? (isOpen ? FROM_KEY : ''), 'rangeEnd');
    if (end.length === 0) return options;
    return { ...options, rangeEnd: end.equals(FROM_KEY) ? prefixEnd(this.#prefix) : this.add(end) };
  }

  /** An untyped caller can give an expectation a range, like any other condition. */
  expected(expected: Expected): Expected {
    return TYPES.object.accepts(expected) ? this.span(expected) : expected;
  }

  transaction({ when = [], then = [], otherwise = [] }: Transaction): Transaction {
    return {
      when: when.map((condition) => ({ ...this.span(condition), key: this.add(condition.key) })),
      then: then.map(this.#operation),
      otherwise: otherwise.map(this.#operation),
    };
  }

  txnResult<Result extends TxnResult>(result: Result): Result {
    return { ...result, results: result.results.map(this.#operationResult) };
  }

  readonly pair = (pair: KeyValue): KeyValue => ({
    ...pair,
    key: pair.key.subarray(this.#prefix.length),
  });

  optionalPair(pair: KeyValue | undefined): KeyValue | undefined {
    return pair === undefined ? undefined : this.pair(pair);
  }

  readonly #operation = (operation: Operation): Operation => {
    if ('put' in operation) return { ...operation, put: this.add(operation.put) };
    if ('get' in operation) return { ...this.span(operation), get: this.add(operation.get) };
    if ('txn' in operation) return { ...operation, txn: this.transaction(operation.txn) };
    return { ...this.span(operation), delete: this.add(operation.delete) };
  };

  readonly #operationResult = ({ kind, result }: TxnOpResult): TxnOpResult => {
    switch (kind) {
      case OpKind.Range:
        return { kind, result: { ...result, kvs: result.kvs.map(this.pair) } };
      case OpKind.Put:
        return { kind, result: { ...result, prevKv: this.optionalPair(result.prevKv) } };
      case OpKind.DeleteRange:
        return { kind, result: { ...result, prevKvs: result.prevKvs.map(this.pair) } };
      case OpKind.Txn:
        return { kind, result: this.txnResult(result) };
    }
  };
}
