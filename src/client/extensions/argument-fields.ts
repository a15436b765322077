/**
 * Rejects unknown fields and wrong types in the arguments other than options. Ignoring them would
 * be dangerous: without its misspelled conditions, a transaction writes unconditionally.
 */

import type {
  Condition,
  MemberChange,
  MemberUpdate,
  NewMember,
  Operation,
  Transaction,
} from '../../../include/client.ts';
import { TXN_DEPTH_MAX } from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { checkFields, checkType, type Fields, TYPES } from '../requests/argument-checks.ts';
import { DELETE_FIELDS, PUT_FIELDS, RANGE_FIELDS, SPAN_FIELDS } from '../requests/option-fields.ts';

const { array, boolean, bytes, lease, number, object, string } = TYPES;

const TRANSACTION_FIELDS: Fields<Transaction> = { when: array, then: array, otherwise: array };

/** The fields of a condition besides its key. */
const COMPARISON_FIELDS: Fields<Omit<Condition, 'key'>> = {
  operator: string,
  version: number,
  createRevision: number,
  modRevision: number,
  value: bytes,
  lease,
  ...SPAN_FIELDS,
};

const CONDITION_FIELDS: Fields<Condition> = { key: bytes, ...COMPARISON_FIELDS };

const KIND_FIELDS = { put: bytes, get: bytes, delete: bytes, txn: object } as const;

const OPERATION_FIELDS: readonly (readonly [keyof typeof KIND_FIELDS, Fields])[] = [
  ['put', { ...KIND_FIELDS, value: bytes, ...PUT_FIELDS }],
  ['get', { ...KIND_FIELDS, ...RANGE_FIELDS }],
  ['delete', { ...KIND_FIELDS, ...DELETE_FIELDS }],
  ['txn', KIND_FIELDS],
];

const UPDATE_FIELDS: Fields<MemberUpdate> = {
  address: string,
  port: number,
  name: string,
  clientPort: number,
  peerUrls: array,
  clientUrls: array,
  zone: string,
  leaderPriority: number,
};

const NEW_MEMBER_FIELDS: Fields<NewMember> = { ...UPDATE_FIELDS, isLearner: boolean };

/** The check of a method's arguments. @throws KvorumError FrameMalformed */
export const ARGUMENT_CHECKS: Readonly<Record<string, (args: readonly unknown[]) => void>> = {
  txn: ([transaction]) => checkTransaction(transaction as Transaction),
  compareAndSwap: ([, expected]) => checkExpected(expected),
  compareAndDelete: ([, expected]) => checkExpected(expected),
  addMember: ([member]) => checkFields('addMember: member', member, NEW_MEMBER_FIELDS),
  updateMember: ([, update]) => checkFields('updateMember: update', update, UPDATE_FIELDS),
  changeMembers: ([changes]) => {
    checkType('changeMembers: changes', array, changes);
    for (const [at, change] of (changes as readonly MemberChange[]).entries()) {
      checkChange(`changeMembers: changes[${at}]`, change);
    }
  },
};

/** Leaves a value that is no object to the request's builder, whose error has examples. */
function checkExpected(expected: unknown): void {
  if (!object.accepts(expected)) return;
  const fields = 'absent' in Object(expected) ? { absent: boolean } : COMPARISON_FIELDS;
  checkFields('expected', expected, fields);
}

function checkChange(path: string, change: MemberChange): void {
  checkType(path, object, change);
  if ('promote' in change) checkFields(path, change, { promote: number });
  else if ('remove' in change) checkFields(path, change, { remove: number });
  else if ('update' in change) checkFields(path, change, { update: number, ...UPDATE_FIELDS });
  else {
    checkFields(path, change, { add: object, promote: number, remove: number, update: number });
    checkFields(`${path}.add`, change.add, NEW_MEMBER_FIELDS);
  }
}

/** @throws KvorumError FrameMalformed, with the path of the field; TooManyOperations */
function checkTransaction(transaction: Transaction, path = 'transaction', depth = 1): void {
  if (depth > TXN_DEPTH_MAX) {
    const reason = `transactions can be nested at most ${TXN_DEPTH_MAX} levels deep`;
    throw new KvorumError(ErrorCode.TooManyOperations, reason);
  }
  checkFields(path, transaction, TRANSACTION_FIELDS);
  for (const [at, condition] of (transaction.when ?? []).entries()) {
    checkFields(`${path}.when[${at}]`, condition, CONDITION_FIELDS);
  }
  for (const branch of ['then', 'otherwise'] as const) {
    for (const [at, operation] of (transaction[branch] ?? []).entries()) {
      checkOperation(operation, `${path}.${branch}[${at}]`, depth);
    }
  }
}

function checkOperation(operation: Operation, path: string, depth: number): void {
  checkType(path, object, operation);
  const [, fields = KIND_FIELDS] = OPERATION_FIELDS.find(([kind]) => kind in operation) ?? [];
  checkFields(path, operation, fields);
  if ('txn' in operation) checkTransaction(operation.txn, `${path}.txn`, depth + 1);
}
