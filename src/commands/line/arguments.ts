/**
 * Reads a command's positional arguments as strings. yargs' own positionals reject values that
 * start with a dash even after `--`, and their count errors differ from etcdctl's.
 */

import { rejectArguments } from './errors.ts';

/** yargs' result: `_` holds the command and subcommand names, then the arguments before `--`. */
export type ParsedArguments = {
  readonly _: readonly (string | number)[];
  readonly '--'?: unknown;
};

/**
 * Returns the arguments after the command name, from both sides of `--`.
 *
 * @param wordCount number of words in the command name: 2 for `endpoint status`
 */
export function commandArguments(argv: ParsedArguments, wordCount = 1): string[] {
  return [...argumentsBeforeDashes(argv, wordCount), ...(argumentsAfterDashes(argv) ?? [])];
}

/** Returns the arguments between the command name and `--`. */
export function argumentsBeforeDashes(argv: ParsedArguments, wordCount = 1): string[] {
  return argv._.slice(wordCount).map(String);
}

/** Returns the arguments after `--`, or undefined if there is no `--`. */
export function argumentsAfterDashes(argv: ParsedArguments): string[] | undefined {
  const after = argv['--'];
  return Array.isArray(after) ? after.map(String) : undefined;
}

/**
 * Rejects positional arguments for a command that takes none. If they were ignored, `serve my.conf`
 * would start a different cluster than intended.
 *
 * @param wordCount number of words in the command name
 * @param fault replaces the usual message, as where etcdctl has its own
 * @throws CommandError
 */
export function rejectPositionals(argv: ParsedArguments, wordCount = 1, fault?: string): void {
  const [word] = commandArguments(argv, wordCount);
  if (word === undefined) return;
  const command = argv._.slice(0, wordCount).join(' ');
  rejectArguments(fault ?? `${command} accepts flags only, not ${JSON.stringify(word)}`);
}

/** Returns a command's only argument. @throws CommandError `fault` if it has none or several */
export function onlyArgument(argv: ParsedArguments, wordCount: number, fault: string): string {
  const [only, ...more] = commandArguments(argv, wordCount);
  return only === undefined || more.length > 0 ? rejectArguments(fault) : only;
}

/** Like `onlyArgument` for a subcommand, and rejects an empty argument too. */
export function onlyName(argv: ParsedArguments, fault: string): string {
  return onlyArgument(argv, 2, fault) || rejectArguments(fault);
}
