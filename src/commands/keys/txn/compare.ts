/**
 * Parses a comparison of a txn script: `target("key") op "value"`.
 *
 * Source: etcdctl 3.4 txn; lease ids are hex, as in 3.5.
 */

import type { CompareOperator, Condition } from '../../../../include/client.ts';
import { parseInteger, parseLeaseId } from '../../line/flag-values.ts';
import { goUnquote } from '../../printers/go-unquote.ts';

/** The attribute of a key that is compared. */
type Target = 'modRevision' | 'createRevision' | 'version' | 'value' | 'lease';

const TARGETS: ReadonlyMap<string, Target> = new Map([
  ['m', 'modRevision'],
  ['mod', 'modRevision'],
  ['c', 'createRevision'],
  ['create', 'createRevision'],
  ['ver', 'version'],
  ['version', 'version'],
  ['val', 'value'],
  ['value', 'value'],
  ['lease', 'lease'],
]);

const OPERATORS: readonly CompareOperator[] = ['=', '!=', '<', '>'];

/** A parsed comparison or a syntax error. */
export type ReadCompare = { readonly condition: Condition } | ScriptError;

/** A syntax error in a line of a txn script. */
export type ScriptError = {
  /** etcdctl's error message. */
  readonly text: string;
  readonly expected: string;
};

/** Parses one comparison line. */
export function readCompare(line: string): ReadCompare {
  const malformed = (expected: string): ScriptError => ({
    text: `malformed comparison: ${line}`,
    expected,
  });
  const open = line.indexOf('(');
  if (open < 0) return malformed('target("key") op "value", such as mod("key") > "0"');

  const word = line.slice(0, open);
  const target = TARGETS.get(word);
  if (target === undefined) {
    const text = `malformed comparison: ${line} (unknown target ${word})`;
    return { text, expected: 'mod, create, version, value or lease before the (' };
  }
  if (line[open + 1] !== '"') return malformed(`a key in double quotes directly after ${word}(`);
  const key = goUnquote(line, open + 1);
  if (typeof key === 'string') return malformed(`${key}, in the key`);
  if (line[key.end] !== ')') return malformed('a ) directly after the key');

  const [matched = '', sign = ''] = /^\)\s+(\S+)\s+/.exec(line.slice(key.end)) ?? [];
  const operator = OPERATORS.find((each) => each === sign);
  if (operator === undefined) return malformed('one of = != < > after the ), surrounded by spaces');
  const start = key.end + matched.length;
  if (line[start] !== '"') return malformed(`a value in double quotes after ${operator}`);
  const operand = goUnquote(line, start);
  if (typeof operand === 'string') return malformed(`${operand}, in the value`);
  if (operand.end < line.length) return malformed('nothing after the value');

  const found = readOperand(target, operand.bytes);
  if (typeof found !== 'string') return { condition: { key: key.bytes, operator, ...found } };
  return { text: `invalid txn compare request: ${line}`, expected: found };
}

/** Parses the operand. On error, returns a description of what was expected. */
function readOperand(target: Target, bytes: Buffer): Partial<Condition> | string {
  if (target === 'value') return { value: bytes };
  const text = bytes.toString();
  try {
    if (target === 'lease') return { lease: parseLeaseId(text) };
    return { [target]: parseInteger(text) };
  } catch {
    if (target === 'lease') return 'a hexadecimal lease ID as the value';
    return 'a decimal number as the value';
  }
}
