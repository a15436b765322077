/** The client library's transaction builder. Re-exported by include/client.ts. */

import type {
  Bytes,
  CallOptions,
  Condition,
  DeleteOptions,
  PutOptions,
  RangeOptions,
} from './client-data.ts';
import type { TypedKey } from './client-values.ts';
import type { DeleteRangeResult, KeyValue, PutResult, RangeResult } from './key-values.ts';
import type { HeldLock } from './recipes.ts';

/** A key in a transaction builder: plain, or from `Collection.at`. */
export type AnyKey = Bytes | Pick<TypedKey<unknown>, 'client' | 'key'>;

/** A test of a key in a transaction builder. */
export type KeyTest = Omit<Condition, 'key'> | { readonly exists: boolean };

/** A test of a typed key's value. Like any test of a value, it fails if the key is missing. */
export type ValueTest<T> = { readonly value: T; readonly operator?: '=' | '!=' };

/** The result of a built transaction, with one result per operation of the executed branch. */
export type TransactionOutcome<Then, Else> =
  | { readonly succeeded: true; readonly revision: number; readonly results: Then }
  | { readonly succeeded: false; readonly revision: number; readonly results: Else };

/**
 * Builds a transaction. Its operations run if all conditions hold, and those of `otherwise` if not.
 * Each method returns a new builder, and nothing is sent before `commit`.
 */
export type TransactionBuilder<Then extends unknown[] = [], Else extends unknown[] = []> = {
  /** Adds a condition on a key. For a typed key, `value` is a value of its collection. */
  readonly when: {
    <T>(key: TypedKey<T>, test: ValueTest<T>): TransactionBuilder<Then, Else>;
    (key: AnyKey, test: KeyTest): TransactionBuilder<Then, Else>;
  };
  /** Adds the condition that a lock, leadership or job of this namespace is still held. */
  readonly whenHeld: (holder: Pick<HeldLock, 'key' | 'token'>) => TransactionBuilder<Then, Else>;
  readonly put: {
    <T>(
      key: Omit<TypedKey<T>, 'decode'> & Pick<TypedKey<unknown>, 'decode'>,
      value: T,
      options?: Omit<PutOptions, keyof CallOptions>,
    ): TransactionBuilder<[...Then, PutResult], Else>;
    (
      key: Bytes,
      value: Bytes,
      options?: Omit<PutOptions, keyof CallOptions>,
    ): TransactionBuilder<[...Then, PutResult], Else>;
  };
  /** Reads one key. The result is the decoded value for a typed key, and otherwise the pair. */
  readonly get: {
    <T>(key: TypedKey<T>): TransactionBuilder<[...Then, T | undefined], Else>;
    (key: Bytes): TransactionBuilder<[...Then, KeyValue | undefined], Else>;
  };
  readonly range: (
    key: Bytes,
    options?: Omit<RangeOptions, keyof CallOptions>,
  ) => TransactionBuilder<[...Then, RangeResult], Else>;
  readonly delete: (
    key: AnyKey,
    options?: Omit<DeleteOptions, keyof CallOptions>,
  ) => TransactionBuilder<[...Then, DeleteRangeResult], Else>;
  /** Sets the operations that run if a condition fails. `build` may add only operations. */
  readonly otherwise: <Results extends unknown[]>(
    build: (branch: TransactionBuilder) => TransactionBuilder<Results>,
  ) => TransactionBuilder<Then, Results>;
  readonly commit: (options?: CallOptions) => Promise<TransactionOutcome<Then, Else>>;
};
