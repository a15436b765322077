/**
 * Rejects unknown fields and wrong types in a transaction. Ignoring them would be dangerous:
 * without its misspelled conditions, a transaction writes unconditionally.
 *
 * Programs spread one options object into calls and steps alike, so any option of the library is
 * accepted and has no effect where it does not apply. An unknown field of a read only warns.
 */

import type { Condition, Operation, Transaction } from '../../../include/client.ts';
import { TXN_DEPTH_MAX } from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import {
  checkOptions,
  checkStrictly,
  checkType,
  type Fields,
  TYPES,
} from '../requests/argument-checks.ts';
import {
  ADD_FIELDS,
  DELETE_FIELDS,
  NACK_FIELDS,
  PUT_FIELDS,
  QUEUE_FIELDS,
  RANGE_FIELDS,
  SPAN_FIELDS,
  TRANSACT_FIELDS,
  VIEW_FIELDS,
  WATCH_FIELDS,
  WORK_FIELDS,
} from '../requests/option-fields.ts';
import { CONNECT_FIELDS } from './connect-options.ts';
import { METHOD_OPTIONS } from './method-options.ts';

const { array, bytes, lease, number, object, string } = TYPES;

const TRANSACTION_FIELDS: Fields<Transaction> = { when: array, then: array, otherwise: array };

const CONDITION_FIELDS: Fields<Condition> = {
  key: bytes,
  operator: string,
  version: number,
  createRevision: number,
  modRevision: number,
  value: bytes,
  lease,
  ...SPAN_FIELDS,
};

const KIND_FIELDS = { put: bytes, get: bytes, delete: bytes, txn: object } as const;

const OPERATION_FIELDS: readonly (readonly [keyof typeof KIND_FIELDS, Fields])[] = [
  ['put', { ...KIND_FIELDS, value: bytes, ...PUT_FIELDS }],
  ['get', { ...KIND_FIELDS, ...RANGE_FIELDS }],
  ['delete', { ...KIND_FIELDS, ...DELETE_FIELDS }],
  ['txn', KIND_FIELDS],
];

/** The v2 options are left out: `recursive` or `prevValue` would be meant to change a write. */
const LIBRARY_OPTIONS: ReadonlySet<string> = new Set(
  [
    ...Object.values(METHOD_OPTIONS).map(({ fields }) => fields),
    ...[WATCH_FIELDS, TRANSACT_FIELDS, CONNECT_FIELDS],
    ...[QUEUE_FIELDS, ADD_FIELDS, WORK_FIELDS, NACK_FIELDS, VIEW_FIELDS],
  ].flatMap(Object.keys),
);

const isOption = (name: string): boolean => LIBRARY_OPTIONS.has(name);

/** @throws KvorumError FrameMalformed, with the path of the field; TooManyOperations */
export function checkTransaction(transaction: Transaction, path = 'transaction', depth = 1): void {
  if (depth > TXN_DEPTH_MAX) {
    const reason = `transactions can be nested at most ${TXN_DEPTH_MAX} levels deep`;
    throw new KvorumError(ErrorCode.TooManyOperations, reason);
  }
  checkStrictly(path, transaction, TRANSACTION_FIELDS, isOption);
  for (const [at, condition] of (transaction.when ?? []).entries()) {
    checkStrictly(`${path}.when[${at}]`, condition, CONDITION_FIELDS, isOption);
  }
  for (const branch of ['then', 'otherwise'] as const) {
    for (const [at, operation] of (transaction[branch] ?? []).entries()) {
      checkOperation(operation, `${path}.${branch}[${at}]`, depth);
    }
  }
}

function checkOperation(operation: Operation, path: string, depth: number): void {
  checkType(path, object, operation);
  const [found, fields = KIND_FIELDS] = OPERATION_FIELDS.find(([kind]) => kind in operation) ?? [];
  checkStrictly(path, operation, fields, (name) => {
    if (isOption(name)) return true;
    // Ignoring a misplaced branch would drop its writes.
    if (found !== 'get' || name in TRANSACTION_FIELDS) return false;
    checkOptions("a transaction's get", { [name]: true }, fields);
    return true;
  });
  if ('txn' in operation) checkTransaction(operation.txn, `${path}.txn`, depth + 1);
}
