/**
 * Parses a command line like Go's flag package: `-name value` or `--name=value`, and a boolean
 * without a value is true. Error messages and the exit code also match Go's.
 */

import { parseSignedGoDuration } from '../../base/go-duration.ts';
import { closestMatch } from '../../base/suggestions.ts';
import { CommandError } from '../line/errors.ts';
import { parseBoolean } from '../line/flag-values.ts';
import type { EtcdFlag, FlagKind } from './flags.ts';

/** Exit code for an invalid command line. */
const EXIT_USAGE = 2;

/** The values of the flags that were set, by name. */
export type GivenFlags = ReadonlyMap<string, string>;

/**
 * Parses a command line.
 *
 * @param obsolete names of further flags, which take a value only after `=`
 * @returns the flags that were set, and the first non-flag argument, at which parsing stops,
 *   with its position
 * @throws CommandError
 */
export function parseGoFlags(
  args: readonly string[],
  flags: ReadonlyMap<string, EtcdFlag>,
  obsolete: readonly string[] = [],
): { readonly given: GivenFlags; readonly rest: string | undefined; readonly restPlace: number } {
  const given = new Map<string, string>();
  for (let place = 0; place < args.length; place += 1) {
    const word = args[place]!;
    const match = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word);
    if (match === null) {
      if (word === '--') return { given, rest: args[place + 1], restPlace: place + 1 };
      if (/^--?[-=]/.test(word)) throw usageError(`bad flag syntax: ${word}`);
      return { given, rest: word, restPlace: place };
    }
    const [, name = '', inline] = match;
    if (obsolete.includes(name)) {
      given.set(name, inline ?? '');
      continue;
    }
    const flag = flags.get(name);
    if (flag === undefined) {
      const near = closestMatch(name, flags.keys());
      const meant = near === undefined ? '' : ` (did you mean -${near}?)`;
      throw usageError(`flag provided but not defined: -${name}${meant}`);
    }
    let value = inline ?? (flag.kind === 'boolean' ? 'true' : undefined);
    if (value === undefined) {
      place += 1;
      value = args[place];
    }
    if (value === undefined) throw usageError(`flag needs an argument: -${name}`);
    const earlier = flag.kind === 'list' ? given.get(name) : undefined;
    const whole = earlier === undefined ? value : `${earlier},${value}`;
    given.set(name, checkValue(`flag -${name}`, flag.kind, whole));
  }
  return { given, rest: undefined, restPlace: args.length };
}

/**
 * Validates a value against a flag's type. Returns it, with an integer rewritten in decimal.
 *
 * @param where names the flag, variable or config key in the error
 * @throws CommandError
 */
export function checkValue(where: string, kind: FlagKind, value: string): string {
  const invalid = (): CommandError =>
    usageError(`invalid value ${JSON.stringify(value)} for ${where}: parse error`);
  if (kind === 'integer') {
    const integer = parseGoInteger(value);
    if (integer === undefined) throw invalid();
    return String(integer);
  }
  try {
    if (kind === 'boolean') parseBoolean(value);
    else if (kind === 'duration') parseSignedGoDuration(value);
  } catch {
    throw invalid();
  }
  return value;
}

/** Parses an integer in Go's syntax: `1_000`, `0x10`, `0b11`, and `0o17` or `017` in octal. */
export function parseGoInteger(text: string): bigint | undefined {
  const match = /^([+-]?)(\d+|0x[\da-f]+|0o[0-7]+|0b[01]+)$/i.exec(text.replace(/\B_\B/g, ''));
  if (match === null) return undefined;
  const [, sign, digits = ''] = match;
  const magnitude = BigInt(/^0[0-7]+$/.test(digits) ? `0o${digits}` : digits);
  return sign === '-' ? -magnitude : magnitude;
}

function usageError(text: string): CommandError {
  return new CommandError(EXIT_USAGE, `${text}; see 'kvorum etcd --help'`);
}
