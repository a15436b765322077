/** Errors for commands that require a subcommand, such as `lease` and `member`. */

import { commandArguments, type ParsedArguments } from './arguments.ts';
import { CommandError, ExitCode, HelpRequest, UsageError } from './errors.ts';

/**
 * Throws the error for a missing or unknown subcommand.
 *
 * @param command the parent command's name
 * @param subcommands its subcommands, in the order of the help text
 */
export function rejectSubcommand(
  argv: ParsedArguments,
  command: string,
  subcommands: readonly string[],
): never {
  const [word] = commandArguments(argv);
  if (word === 'help') throw new HelpRequest([command]);
  if (word !== undefined) throw unknownCommand(word, command);
  const words = `${subcommands.slice(0, -1).join(', ')} or ${subcommands.at(-1)}`;
  throw new CommandError(ExitCode.Error, `${command} needs a command: ${words}`);
}

/** Builds the error for an unknown command. `parent` is its parent command, if any. */
export function unknownCommand(word: string, parent = ''): UsageError {
  const whole = parent === '' ? 'kvorum' : `kvorum ${parent}`;
  const text = `unknown command ${JSON.stringify(word)} for "${whole}"`;
  return new UsageError(text, { kind: 'command', word, parent });
}
