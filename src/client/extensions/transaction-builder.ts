/** The transaction builder. See TransactionBuilder in include/client-transactions.ts. */

import type {
  AnyKey,
  Bytes,
  CallOptions,
  Client,
  Condition,
  KeyTest,
  Operation,
  TransactionBuilder,
  TransactionOutcome,
} from '../../../include/client.ts';
import type { TypedKey } from '../../../include/client-values.ts';
import { OpKind, type TxnOpResult } from '../../../include/kvstore.ts';
import type { TxnReply } from '../../../include/rpc.ts';
import { unlessAborted } from '../../base/abort.ts';
import { assert } from '../../base/assert.ts';
import { type AwaitWritesOf, writeWhenPrepared } from '../operations/prepared-write.ts';
import {
  checkFields,
  checkNoOptions,
  checkOptions,
  checkType,
  invalidArgument,
  TYPES,
} from '../requests/argument-checks.ts';
import { CALL_FIELDS } from '../requests/option-fields.ts';
import { type ReadKey, valueConditions } from '../values/value-condition.ts';

/** An operation, and how to read its result. Encoding and decoding may be asynchronous. */
type Step = {
  readonly build: () => Operation | Promise<Operation>;
  readonly read: (result: TxnOpResult) => unknown;
  /** The key that a put or a delete names. */
  readonly written: Bytes | undefined;
};

/** Returns the conditions of one test when the transaction is committed. */
type Test = (read: ReadKey) => Condition[] | Promise<Condition[]>;

/** A lock, leadership or job, or only its key and token. */
type Holder = { readonly key: Buffer; readonly token: number; readonly lost?: AbortSignal };

type Parts = {
  readonly conditions: readonly Test[];
  readonly holders: readonly Holder[];
  readonly success: readonly Step[];
  readonly failure: readonly Step[];
};

const EMPTY: Parts = { conditions: [], holders: [], success: [], failure: [] };

/** Returns a builder of an empty transaction. */
export function createTransactionBuilder(client: Client): TransactionBuilder {
  // The result types exist only at compile time, so one untyped class serves all of them.
  return new Builder(client, EMPTY) as unknown as TransactionBuilder;
}

class Builder {
  readonly #client: Client;
  readonly #parts: Parts;

  constructor(client: Client, parts: Parts) {
    this.#client = client;
    this.#parts = parts;
  }

  when(key: AnyKey, test: KeyTest): Builder {
    checkType('when: test', TYPES.object, test);
    const condition = { ...comparisonOf(test), key: this.#keyOf(key) };
    const isEncoded = isTyped(key) && 'encode' in key && condition.value !== undefined;
    const build: Test = (read) =>
      isEncoded ? valueConditions(key as TypedKey<unknown>, condition, read) : [condition];
    return this.#with({ conditions: [...this.#parts.conditions, build] });
  }

  whenHeld(holder: Holder): Builder {
    const holders = [...this.#parts.holders, holder];
    return this.when(holder.key, { createRevision: holder.token }).#with({ holders });
  }

  put(key: Bytes | TypedKey<unknown>, value: unknown, options?: object): Builder {
    const put = this.#keyOf(key);
    if (!isTyped(key)) checkType('put: value', TYPES.bytes, value);
    const build = async (): Promise<Operation> => ({
      ...optionsOf(options),
      put,
      value: isTyped(key) ? await key.encode(value) : (value as Bytes),
    });
    return this.#add(build, put);
  }

  get(key: Bytes | TypedKey<unknown>, ...extra: unknown[]): Builder {
    checkNoOptions('get', extra);
    const get = this.#keyOf(key);
    const read = ({ kind, result }: TxnOpResult): unknown => {
      assert(kind === OpKind.Range, 'a range operation returns a range result');
      const [pair] = result.kvs;
      return pair !== undefined && isTyped(key) ? key.decode(pair.value) : pair;
    };
    return this.#add(() => ({ get }), undefined, read);
  }

  range(key: Bytes, options?: object): Builder {
    return this.#add(() => ({ ...optionsOf(options), get: key }), undefined);
  }

  delete(key: AnyKey, options?: object): Builder {
    const deleted = this.#keyOf(key);
    const build = (): Operation => ({ ...optionsOf(options), delete: deleted });
    return this.#add(build, deleted);
  }

  otherwise(build: (branch: Builder) => unknown): Builder {
    checkType('otherwise: the argument', TYPES.function, build);
    const branch = build(new Builder(this.#client, EMPTY));
    const parts = branch instanceof Builder ? branch.#parts : undefined;
    if (parts === undefined || parts.conditions.length > 0 || parts.failure.length > 0) {
      throw invalidArgument('otherwise: the function must return its builder with only operations');
    }
    return this.#with({ failure: parts.success });
  }

  async commit(options?: CallOptions): Promise<TransactionOutcome<unknown[], unknown[]>> {
    const { conditions, holders, success, failure } = this.#parts;
    const build = (steps: readonly Step[]) => Promise.all(steps.map((step) => step.build()));
    checkOptions('txn', options, CALL_FIELDS);
    const signal = options?.signal;
    const prepare = (awaitWritesOf?: AwaitWritesOf) => {
      const read: ReadKey = async (key) => {
        await awaitWritesOf?.(key);
        return await this.#client.get(key, options);
      };
      const tests = Promise.all(conditions.map((test) => test(read)));
      return Promise.all([tests, build(success), build(failure)]);
    };
    const send = ([tested, then, otherwise]: Awaited<
      ReturnType<typeof prepare>
    >): Promise<TxnReply> => {
      // The key of a lost holder can still exist with its token, for example after a restore.
      const lost = holders.filter((holder) => holder.lost?.aborted === true);
      const when = [...tested.flat(), ...lost.map(({ key }) => ({ key, createRevision: 0 }))];
      return this.#client.txn({ when, then, otherwise }, options);
    };
    const keys = [...success, ...failure]
      .map(({ written }) => written)
      .filter((key) => key !== undefined);
    const reply =
      keys.length > 0
        ? await writeWhenPrepared(this.#client, options ?? {}, keys, prepare, send)
        : await send(await unlessAborted(signal, prepare()));
    const { succeeded, revision } = reply;
    const steps = succeeded ? success : failure;
    const reading = Promise.all(reply.results.map((each, at) => steps[at]!.read(each)));
    const results = await unlessAborted(signal, reading);
    return { succeeded, revision, results };
  }

  #add(
    build: Step['build'],
    written: Step['written'],
    read: Step['read'] = ({ result }) => result,
  ): Builder {
    return this.#with({ success: [...this.#parts.success, { build, read, written }] });
  }

  #with(changed: Partial<Parts>): Builder {
    return new Builder(this.#client, { ...this.#parts, ...changed });
  }

  #keyOf(key: AnyKey): Bytes {
    if (!isTyped(key)) return key;
    if (key.client === this.#client) return key.key;
    const reason = `key ${JSON.stringify(key.key)} belongs to another client or namespace`;
    throw invalidArgument(`${reason}: start the transaction where its collection was created`);
  }
}

function isTyped<Key extends AnyKey>(key: Key): key is Exclude<Key, Bytes> {
  return 'client' in Object(key);
}

function comparisonOf(test: KeyTest): Omit<Condition, 'key'> {
  if (!('exists' in test)) return test;
  checkFields('when: test', test, { exists: TYPES.boolean });
  return { createRevision: 0, operator: test.exists ? '>' : '=' };
}

function optionsOf(options: object = {}): object {
  checkType('the options of an operation', TYPES.object, options);
  return options;
}
