/**
 * The definition of a command. Parsing, help, completion, suggestions and the reference page are
 * all derived from it.
 */

import type { ArgumentsCamelCase, InferredOptionTypes } from 'yargs';
import type { CommandContext } from './context.ts';
import type { ArgumentRange } from './process-input.ts';
import type { Flags } from './settings.ts';

/** Hidden command that completion scripts call. It prints one candidate per line. */
export const COMPLETE_COMMAND = '__complete';

/** Hidden command that ends the jobs of a process that has died (job-guard.ts). */
export const END_JOBS_COMMAND = '__end-jobs';

/** Runs a command. `loadTable` imports all commands, for one that completes or runs others. */
type Run<Argv> = (
  argv: Argv,
  context: CommandContext,
  loadTable: () => Promise<CommandTable>,
) => void | Promise<void>;

/** Everything about a command except its name and what it does. */
export type Description<F extends Flags = Flags> = {
  /** One line in lower case, for lists of commands. */
  readonly summary: string;
  /** What follows the command's name, once for each form of the command. */
  readonly usage: string | readonly string[];
  /** Paragraphs that follow the summary, separated by empty lines. */
  readonly details?: string;
  /** Subcommands accept them too. A flag with `array` may be repeated. */
  readonly flags?: F;
  /** Lines for a shell. */
  readonly examples: readonly string[];
  /**
   * The arguments that are keys or values, and so may hold any bytes. Others must be UTF-8. The
   * name of a subcommand counts as argument 0. Default: the parent's.
   */
  readonly byteArguments?: ArgumentRange | undefined;
  /** The argument at which a job starts, if the `--` before it is optional. */
  readonly jobStart?: number;
  /** How many leading arguments `kvorum shell` completes with keys from the store. */
  readonly keyCount?: number;
  /** The completions of the first argument. */
  readonly argumentChoices?: readonly string[];
  /**
   * Set if `-w json` prints each line as a `message`, in a command that has no JSON form of its
   * own. Default: the parent's.
   */
  readonly json?: 'messages' | undefined;
  /** True if it never connects, so only a misspelt variable of its own flags can mislead it. */
  readonly isOffline?: boolean | undefined;
  /** True if the command cannot run inside `kvorum shell`. */
  readonly isStandalone?: boolean;
};

/** A command runs, has subcommands, or parses its own arguments and has no global flags. */
type Action<Argv> =
  | { readonly run: Run<Argv> }
  | { readonly subcommands: Readonly<Record<string, Command>> }
  | { readonly runUnparsed: (args: readonly string[], context: CommandContext) => Promise<void> };

/** A command. Its name is its key in its parent's subcommands, or in table/commands.ts. */
export type Command = Description & Action<ArgumentsCamelCase>;

/** A command in its place: with the words that run it, and with the flags of its parent. */
export type NamedCommand = Command & { readonly words: readonly string[] };

/** What completion needs of each command, by its full name, such as `lease grant`. */
export type CommandTable = ReadonlyMap<
  string,
  Pick<Command, 'flags' | 'keyCount' | 'isStandalone'>
>;

/** Defines a command. The types of the values that `run` receives follow from `flags`. */
export function defineCommand<F extends Flags = Record<never, never>>(
  command: Description<F> & Action<ArgumentsCamelCase<InferredOptionTypes<F>>>,
): Command {
  // The parser is set up from the same flags, so its values have these types.
  return command as Command;
}

/** Returns a command's subcommands by their last word, in the order of the help. */
export function subcommandsOf(parent: NamedCommand): Map<string, NamedCommand> {
  const entries = 'subcommands' in parent ? Object.entries(parent.subcommands) : [];
  return new Map(
    entries.map(([word, command]) => [
      word,
      {
        byteArguments: parent.byteArguments,
        json: parent.json,
        isOffline: parent.isOffline,
        ...command,
        words: [...parent.words, word],
        flags: { ...command.flags, ...parent.flags },
      },
    ]),
  );
}
