/**
 * Parses a command line, runs the command and returns its exit code. Used for the process's own
 * arguments and for each line of `kvorum shell`, where the process keeps running.
 */

import { basename } from 'node:path';
import type { Argv } from 'yargs';
import { type CommandContext, closeClients } from './line/context.ts';
import { ExitCode, exitCodeOf, HelpRequest, ReportedFailure, UsageError } from './line/errors.ts';
import {
  bindBooleanFlags,
  disableHelpCache,
  isFollowedByBoolean,
  PARSER_CONFIGURATION,
} from './line/parser-configuration.ts';
import {
  checkProcessVariables,
  checkText,
  checkTextArguments,
  processArguments,
} from './line/process-input.ts';
import { GLOBAL_FLAGS } from './line/settings.ts';
import { COMPLETE_COMMAND, ETCD_COMMAND, ETCDCTL_COMMANDS } from './line/special-commands.ts';
import { unknownCommand } from './line/subcommands.ts';
import { addCommands } from './table/commands.ts';
import { createTerminal, withEnvironment } from './terminal/terminal.ts';

/** Exit code when stdout's reader has closed the pipe: 128 + SIGPIPE, as for a C program. */
const EXIT_BROKEN_PIPE = 141;

/** Runs the command line of this process and sets its exit code. */
export async function runProcess(): Promise<void> {
  process.stdout.on('error', (error: Error) => {
    if ('code' in error && error.code === 'EPIPE') process.exit(EXIT_BROKEN_PIPE);
    throw error;
  });
  let isInputOpen = false;
  const streams = {
    // Opened lazily, because most commands never read stdin.
    get input() {
      isInputOpen = true;
      return process.stdin;
    },
    output: process.stdout,
    errorOutput: process.stderr,
  };
  const context: CommandContext = {
    terminal: createTerminal(streams, process.env),
    run,
    clients: new Map(),
  };
  // When invoked through a link named etcd, etcdctl or etcdutl, act as that program.
  const name = basename(process.argv0);
  const isAlias = name === ETCD_COMMAND || ETCDCTL_COMMANDS.includes(name);
  try {
    checkProcessVariables();
    const args = processArguments();
    process.exitCode = await run(isAlias ? [name, ...args] : args, context);
  } catch (failure) {
    await reportFailure(failure, [], context);
    process.exitCode = exitCodeOf(failure);
  }
  await closeClients(context);
  // A command may finish before stdin has ended.
  if (isInputOpen) process.stdin.destroy();
}

/**
 * Runs a command line, flushes its output and prints its error, if any.
 *
 * @param args the arguments after `kvorum`
 * @returns the exit code; user errors never cause a rejection
 */
export async function run(args: readonly string[], context: CommandContext): Promise<ExitCode> {
  try {
    await parse(args, context);
    return ExitCode.Success;
  } catch (failure) {
    await reportFailure(failure, args, context);
    return exitCodeOf(failure);
  } finally {
    context.terminal.flush();
  }
}

async function parse(args: readonly string[], context: CommandContext): Promise<void> {
  // Completion gets an unfinished command line, which the parser would reject.
  if (args[0] === COMPLETE_COMMAND) return printCompletions(args.slice(1), context);
  if (args[0] === ETCD_COMMAND) {
    // `kvorum etcd` parses its flags in Go's style, without yargs.
    checkText(args);
    const { etcdCommand } = await import('./running/etcd.ts');
    return etcdCommand(args.slice(1), context);
  }
  if (ETCDCTL_COMMANDS.includes(args[0] ?? '')) {
    const { readEtcdctl } = await import('./etcdctl/etcdctl.ts');
    const { terminal } = context;
    const translated = await readEtcdctl(args, terminal.environment);
    if ('answer' in translated) return terminal.write(translated.answer);
    return parse(translated.args, {
      ...context,
      isEtcdctl: true,
      isEtcdctlV2: translated.isV2,
      terminal: withEnvironment(terminal, translated.environment),
    });
  }
  const line = context.isEtcdctl ? await readBooleanFlags(translate(args)) : translate(args);
  const parser = await createParser(line, context);
  try {
    await parser.parseAsync([...line]);
  } catch (failure) {
    if (!(failure instanceof HelpRequest)) throw failure;
    await printHelp(failure.words, context);
  }
}

/** Prints the help of the command that the words name, or else the help of the program. */
async function printHelp(words: readonly string[], context: CommandContext): Promise<void> {
  if (words[0] === ETCD_COMMAND) return parse([ETCD_COMMAND, '--help'], context);
  const { findCommand, readCommands } = await import('./help/command-help.ts');
  const { formatHelp } = await import('./help/format-help.ts');
  const { COMMON_FLAGS, programHelp } = await import('./help/program-help.ts');
  const commands = await readCommands((parser) => addCommands(parser, words.slice(0, 1), context));
  const help = findCommand(programHelp(commands), words);
  context.terminal.write(formatHelp(help, COMMON_FLAGS, context.terminal.columns));
}

/** Rewrites common spellings for yargs: `help get` to `get --help`, `--version` to `version`. */
function translate(args: readonly string[]): readonly string[] {
  const [first, ...rest] = args;
  if (first === 'help') return [...rest, '--help'];
  return first === '--version' ? ['version', ...rest] : args;
}

/** Parses boolean flags as etcdctl does. Loads the flags of all commands only when needed. */
async function readBooleanFlags(line: readonly string[]): Promise<readonly string[]> {
  if (!line.some((_, place) => isFollowedByBoolean(line, place))) return line;
  const { PROGRAM_COMMANDS } = await import('./table/command-flags.ts');
  const { takesValue } = await import('./line/tab-completion.ts');
  return bindBooleanFlags(line, (word) => takesValue(word, PROGRAM_COMMANDS));
}

async function printCompletions(
  words: readonly string[],
  { terminal }: CommandContext,
): Promise<void> {
  const { PROGRAM_COMMANDS } = await import('./table/command-flags.ts');
  const { completeWords } = await import('./line/tab-completion.ts');
  for (const word of completeWords(words, PROGRAM_COMMANDS)) terminal.write(`${word}\n`);
}

async function createParser(line: readonly string[], context: CommandContext): Promise<Argv> {
  const { default: yargs } = await import('yargs');
  const parser = yargs()
    .scriptName('kvorum')
    .locale('en')
    .parserConfiguration(PARSER_CONFIGURATION)
    .options(GLOBAL_FLAGS)
    // yargs' own help would also take a last argument `help`, which may be a key or a value.
    .help(false)
    .option('help', { alias: 'h', type: 'boolean' })
    .middleware((argv) => {
      if (argv.help === true) throw new HelpRequest(argv._.map(String));
      checkTextArguments(argv);
    }, true)
    .version(false)
    .strictOptions()
    .exitProcess(false)
    .showHelpOnFail(false)
    .fail((text, failure) => {
      throw failure instanceof Error && failure.name !== 'YError' ? failure : usageError(text);
    });
  disableHelpCache(parser);
  await addCommands(parser, line, context);
  return parser.command({
    command: '$0',
    describe: false,
    handler: (argv) => {
      const [command = 'help', ...rest] = argv._.map(String);
      throw command === 'help' ? new HelpRequest(rest) : unknownCommand(command);
    },
  });
}

/** Converts a yargs error to etcdctl's wording. yargs has no error codes, so this matches text. */
function usageError(text: string): UsageError {
  const bare = /^Not enough arguments following: (.+)$/.exec(text)?.[1];
  if (bare !== undefined) {
    const flag = bare.length === 1 ? `'${bare}' in -${bare}` : `--${bare}`;
    return new UsageError(`flag needs an argument: ${flag}`);
  }
  const unknown = /^Unknown arguments?: ([^,\s]+)/.exec(text)?.[1];
  if (unknown === undefined) return new UsageError(text);
  const isLetter = unknown.length === 1;
  const what = isLetter ? `shorthand flag: '${unknown}' in -${unknown}` : `flag: --${unknown}`;
  return new UsageError(`unknown ${what}`, { kind: 'flag', word: unknown });
}

async function reportFailure(
  failure: unknown,
  args: readonly string[],
  { terminal }: CommandContext,
): Promise<void> {
  if (failure instanceof ReportedFailure) return;
  if (failure instanceof UsageError) {
    // Imported lazily, because it loads the flags of all commands.
    const { explainUsage } = await import('./table/usage-hint.ts');
    terminal.writeError(explainUsage(failure, args));
    return;
  }
  const text = failure instanceof Error ? failure.message : String(failure);
  terminal.writeError(`Error: ${text}\n`);
}
