/**
 * Parses flag and argument values. Those that etcdctl has fail with its messages, and the others
 * say what they expect. All such flags are declared to yargs as strings, because its number parsing
 * turns `x` into NaN and loses digits.
 */

import { messageOf } from '../../base/errors.ts';
import { parseGoBoolean } from '../../base/go-boolean.ts';
import { parseGoDuration } from '../../base/go-duration.ts';
import {
  COUNT_FORM,
  DURATION_FORM,
  parseByteSize,
  parseCount,
  parseDuration,
  parseTimeIn,
  SIZE_FORM,
} from '../../base/quantities.ts';
import { CommandError, ExitCode, rejectArguments, UsageError } from './errors.ts';

const TEXT = { type: 'string', requiresArg: true } as const;

/** What the definitions of flags with a value start from, by the type that help shows. */
export const TAKES = {
  text: TEXT,
  directory: { ...TEXT, valueType: 'directory' },
  duration: { ...TEXT, valueType: 'duration' },
  file: { ...TEXT, valueType: 'file' },
  integer: { ...TEXT, valueType: 'integer' },
  list: { ...TEXT, valueType: 'list' },
  seconds: { ...TEXT, valueType: 'seconds' },
  size: { ...TEXT, valueType: 'size' },
} as const;

const INT64_MAX = 2n ** 63n - 1n;

/** Returns a yargs `coerce` for an integer flag of etcdctl. Values over 2^53 fail. */
export function integerFlag(name: string): (text: string) => number {
  return (text) => readFlag(name, text, () => parseInteger(text));
}

/** Returns a yargs `coerce` for a TTL flag of etcdctl: seconds, or a duration. */
export function secondsFlag(name: string): (text: string) => number {
  return (text) => readFlag(name, text, () => parseSeconds(text));
}

/** Returns a yargs `coerce` that converts a duration flag of etcdctl to milliseconds. */
export function timeoutFlag(name: string): (text: string) => number {
  return (text) => readFlag(name, text, () => parseDuration(text) ?? parseGoDuration(text));
}

/** Returns a yargs `coerce` for a non-negative count such as `10k`. */
export function countFlag(name: string): (text: string) => number {
  const parse = (text: string) => (text.startsWith('-') ? undefined : parseCount(text));
  return ownFlag(name, parse, COUNT_FORM);
}

/** Returns a yargs `coerce` that converts a size such as `100MB` to bytes. */
export function byteSizeFlag(name: string): (text: string) => number {
  return ownFlag(name, parseByteSize, SIZE_FORM);
}

/** Returns a yargs `coerce` that converts a duration such as `5s` to milliseconds. */
export function durationFlag(name: string): (text: string) => number {
  return ownFlag(name, parseDuration, DURATION_FORM);
}

/** Returns a yargs `coerce` for a flag that etcdctl lacks. @param form follows "expected" */
export function ownFlag<T>(
  name: string,
  parse: (text: string) => T | undefined,
  form: string,
): (text: string) => T {
  return (text) =>
    readFlag(name, text, () => {
      const value = parse(text);
      if (value === undefined) throw new Error(`expected ${form}`);
      return value;
    });
}

/** Parses a boolean from a flag or an environment variable, like Go's strconv.ParseBool. */
export function parseBoolean(text: string): boolean {
  const value = parseGoBoolean(text);
  if (value !== undefined) return value;
  throw new Error(`strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`);
}

/** Reads a count. Throws Error with Go's text. */
export function parseInteger(text: string): number {
  return parseCount(text) ?? rejectInteger(text);
}

/** Reads seconds, or a duration of whole seconds. Throws Error with Go's text. */
export function parseSeconds(text: string): number {
  return parseTimeIn(1_000, text) ?? rejectInteger(text);
}

function rejectInteger(text: string): never {
  const reason = /^[+-]?\d+$/.test(text) ? 'value out of range' : 'invalid syntax';
  throw new Error(`strconv.ParseInt: parsing ${JSON.stringify(text)}: ${reason}`);
}

/** Reads the port that a flag gives; undefined if it is not set. @throws CommandError */
export function readPort(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const port = Number(text);
  if (/^\d{1,5}$/.test(text) && port >= 1 && port <= 65_535) return port;
  const expected = 'expected a port, a number from 1 to 65535';
  throw new CommandError(ExitCode.Error, `--${name} "${text}": ${expected}`);
}

/** Parses a lease id given in a flag: hex, below 2^63. */
export function parseLeaseId(text: string): bigint {
  return parseLease(text, 'bad lease ID');
}

/**
 * Parses a lease id given as an argument: hex, below 2^63. etcdctl words this error differently.
 */
export function parseLeaseArgument(text: string): bigint {
  return parseLease(text, 'bad lease ID arg');
}

function parseLease(text: string, errorPrefix: string): bigint {
  const fail = (reason: string): never => {
    const parsing = `strconv.ParseInt: parsing ${JSON.stringify(text)}: ${reason}`;
    return rejectArguments(`${errorPrefix} (${parsing}), expecting ID in Hex`);
  };
  if (!/^[0-9a-fA-F]+$/.test(text)) return fail('invalid syntax');
  const id = BigInt(`0x${text}`);
  return id <= INT64_MAX ? id : fail('value out of range');
}

/** Runs `parse` and converts its failure into a UsageError that names the flag. */
export function readFlag<T>(name: string, text: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    const reason = messageOf(error);
    throw new UsageError(
      `invalid argument ${JSON.stringify(text)} for "--${name}" flag: ${reason}`,
    );
  }
}
