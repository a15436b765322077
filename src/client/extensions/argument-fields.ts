/** Checks the arguments, other than options, that have optional fields. */

import type {
  MemberChange,
  MemberUpdate,
  NewMember,
  Transaction,
} from '../../../include/client.ts';
import { checkFields, checkType, type Fields, TYPES } from '../requests/argument-checks.ts';
import { COMPARISON_FIELDS, checkTransaction } from './check-transaction.ts';

const { array, boolean, number, object, string } = TYPES;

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
