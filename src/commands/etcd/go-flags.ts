/**
 * Parses a command line like Go's flag package: `-name value` or `--name=value`, and a boolean
 * without a value is true. Error messages and the exit code also match Go's.
 */

import { parseGoDuration } from '../../base/go-duration.ts';
import { CommandError } from '../line/errors.ts';
import { parseBoolean, parseInteger } from '../line/flag-values.ts';
import { closestMatch } from '../line/suggestions.ts';
import type { EtcdFlag, FlagKind } from './flags.ts';

/** Exit code for an invalid command line. */
const EXIT_USAGE = 2;

/** The values of the flags that were set, by name. */
export type GivenFlags = ReadonlyMap<string, string>;

/**
 * Parses a command line.
 *
 * @returns the flags that were set, and the first non-flag argument, at which parsing stops
 * @throws CommandError
 */
export function parseGoFlags(
  args: readonly string[],
  flags: ReadonlyMap<string, EtcdFlag>,
): { readonly given: GivenFlags; readonly rest: string | undefined } {
  const given = new Map<string, string>();
  for (let place = 0; place < args.length; place += 1) {
    const word = args[place]!;
    const match = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word);
    if (match === null) {
      if (word === '--') return { given, rest: args[place + 1] };
      if (/^--?[-=]/.test(word)) throw usageError(`bad flag syntax: ${word}`);
      return { given, rest: word };
    }
    const [, name = '', inline] = match;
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
    given.set(name, checkValue(name, flag.kind, whole));
  }
  return { given, rest: undefined };
}

/** Validates a value against the flag's type and returns it. @throws CommandError */
export function checkValue(name: string, kind: FlagKind, value: string): string {
  try {
    if (kind === 'boolean') parseBoolean(value);
    else if (kind === 'integer') parseInteger(value);
    else if (kind === 'duration') parseGoDuration(value);
  } catch {
    throw usageError(`invalid value ${JSON.stringify(value)} for flag -${name}: parse error`);
  }
  return value;
}

function usageError(text: string): CommandError {
  return new CommandError(EXIT_USAGE, `${text}; see 'kvorum etcd --help'`);
}
