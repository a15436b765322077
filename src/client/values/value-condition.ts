/**
 * Converts a condition on a typed key's value into comparisons of bytes.
 *
 * One value can have many stored forms, which differ in spacing, field order or fields that the
 * schema hides. The key is therefore read first, and its bytes are the operand if they decode to
 * the value. The stored text itself matches too.
 */

import type { Bytes, Condition } from '../../../include/client.ts';
import type { TypedKey } from '../../../include/client-values.ts';
import type { KeyValue } from '../../../include/kvstore.ts';
import { invalidArgument, TYPES } from '../requests/argument-checks.ts';
import { toBuffer } from '../requests/key-requests.ts';
import { isSameValue } from './json-values.ts';

const INVALID = Symbol('invalid');

/** Reads a key as it is at the transaction's place among the client's writes. */
export type ReadKey = (key: Bytes) => Promise<KeyValue | undefined>;

/** Returns the conditions that all hold if `condition`, whose value is not encoded, holds. */
export async function valueConditions(
  typed: TypedKey<unknown>,
  condition: Condition,
  read: ReadKey,
): Promise<Condition[]> {
  const { operator = '=' } = condition;
  const value: unknown = condition.value;
  const decode = (bytes: Buffer): Promise<unknown> => typed.decode(bytes).catch(() => INVALID);
  const raw = TYPES.bytes.accepts(value) ? toBuffer(value as Bytes) : undefined;
  const encoding = typed.encode(value);
  const encoded = await encoding.catch(() => undefined);
  if (raw !== undefined && encoded?.equals(raw)) return [condition];
  const isRawValid = raw !== undefined && (await decode(raw)) !== INVALID;
  if (operator === '<' || operator === '>') {
    if (raw !== undefined) return [{ ...condition, value: isRawValid ? raw : await encoding }];
    const reason = `operator ${operator} compares stored bytes, in which 10 is less than 9`;
    throw invalidArgument(`when: ${reason}: read the value and test its modRevision instead`);
  }
  const means = async (bytes: Buffer): Promise<boolean> => {
    const decoded = await decode(bytes);
    if (!isSameValue(decoded, value)) return false;
    // Objects with private state look alike, but are encoded differently.
    return (
      encoded === undefined || isPlainData(value) || encoded.equals(await typed.encode(decoded))
    );
  };
  const stored = (await read(typed.key))?.value;
  const isMatch = stored && (raw?.equals(stored) || (await means(stored)));
  const forms = [isMatch && stored, encoded, isRawValid && raw].filter(Buffer.isBuffer);
  if (forms.length === 0) await encoding; // throws why the value is invalid
  const distinct = forms.filter((form, at) => forms.findIndex((each) => each.equals(form)) === at);
  const operands = operator === '!=' ? distinct : distinct.slice(0, 1);
  return operands.map((operand) => ({ ...condition, value: operand }));
}

function isPlainData(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || value instanceof Date) return true;
  const isPlain = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
  return isPlain && Object.values(value).every(isPlainData);
}
