/**
 * Parses a command line, runs the command and returns its exit code. Used for the process's own
 * arguments and for each line of `kvorum shell`, where the process keeps running.
 */

import { basename } from 'node:path';
import { codeOf, messageOf } from '../base/errors.ts';
import { messageLine } from '../base/printable.ts';
import { setProcessName } from '../base/proc-self.ts';
import { commandArguments, type ParsedArguments } from './line/arguments.ts';
import {
  COMPLETE_COMMAND,
  END_JOBS_COMMAND,
  type NamedCommand,
  subcommandsOf,
} from './line/command.ts';
import { type CommandContext, closeClients } from './line/context.ts';
import {
  CommandError,
  ExitCode,
  exitCodeOf,
  HelpRequest,
  ReportedFailure,
  UsageError,
  unknownCommand,
} from './line/errors.ts';
import { bindBooleanFlags, isFollowedByBoolean } from './line/flag-words.ts';
import { endOnUnhandledSignals } from './line/interrupts.ts';
import type { TypedLine } from './line/job-flags.ts';
import { checkClientVariables } from './line/misspelt-variables.ts';
import { markOwnProcess } from './line/own-process.ts';
import {
  checkProcessVariables,
  checkText,
  checkTextArguments,
  processArguments,
} from './line/process-input.ts';
import { COMMON_FLAGS, type Flags } from './line/settings.ts';
import { loadCommand, loadTable } from './table/commands.ts';
import { withJsonMessages } from './terminal/json-messages.ts';
import { createTerminal, withEnvironment } from './terminal/terminal.ts';

/** Exit code when stdout's reader has closed the pipe: 128 + SIGPIPE, as for a C program. */
const EXIT_BROKEN_PIPE = 141;

/** The commands that take etcdctl's and etcdutl's arguments. */
const ETCDCTL_COMMANDS = ['etcdctl', 'etcdutl'];

/** Runs the command line of this process and sets its exit code. */
export async function runProcess(): Promise<void> {
  // Without a listener, Node.js would open its debugger, which asks for no login.
  process.on('SIGUSR1', () => {});
  endOnUnhandledSignals();
  if (process.argv[2] === END_JOBS_COMMAND) {
    return (await import('./line/job.ts')).endJobs(process.argv.slice(3));
  }
  markOwnProcess();
  process.stdout.on('error', (error: Error) => {
    if (codeOf(error) === 'EPIPE') process.exit(EXIT_BROKEN_PIPE);
    process.stderr.write(
      `Error: cannot write to stdout, so the output is incomplete: ${error.message}\n`,
    );
    process.exit(ExitCode.Error);
  });
  // A warning that cannot be printed must not end a server or change an exit code.
  process.stderr.on('error', () => {});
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
  // Node.js calls itself MainThread. A script, such as npm's link, is named after its file.
  setProcessName(name === 'node' ? basename(process.argv[1] ?? name) : name);
  const isAlias = name === 'etcd' || ETCDCTL_COMMANDS.includes(name);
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
    await parse(args, context).catch((failure: unknown) => {
      if (!(failure instanceof HelpRequest)) throw failure;
      return printHelp(failure.words, context);
    });
    return ExitCode.Success;
  } catch (failure) {
    await reportFailure(failure, args, context);
    return exitCodeOf(failure);
  } finally {
    context.terminal.flush();
  }
}

async function parse(
  args: readonly string[],
  context: CommandContext,
  typed?: TypedLine,
): Promise<void> {
  // Completion gets an unfinished command line, which the parser would reject.
  if (args[0] === COMPLETE_COMMAND) return printCompletions(args.slice(1), context);
  const first = await loadCommand(args[0]);
  if (first !== undefined && 'runUnparsed' in first) {
    checkText(args);
    return first.runUnparsed(args.slice(1), context);
  }
  if (ETCDCTL_COMMANDS.includes(args[0] ?? '')) {
    const { readEtcdctl } = await import('./etcdctl/etcdctl.ts');
    const { terminal } = context;
    const translated = await readEtcdctl(args, terminal.environment);
    if ('answer' in translated) return terminal.write(translated.answer);
    return parse(
      translated.args,
      {
        ...context,
        isEtcdctl: true,
        isEtcdctlV2: translated.isV2,
        terminal: withEnvironment(terminal, translated.environment),
      },
      translated.typed,
    );
  }
  const line = context.isEtcdctl ? await readBooleanFlags(translate(args)) : translate(args);
  await runLine(line, context, typed);
}

async function runLine(
  line: readonly string[],
  context: CommandContext,
  typed: TypedLine | undefined,
): Promise<void> {
  const { parseLine, readValues } = await import('./line/parser.ts');
  const command = await findCommand(line);
  const flags = flagsOf(command);
  const parsed = parseLine(line, flags);
  if (command?.jobStart !== undefined) {
    const { checkJobFlags } = await import('./line/job-flags.ts');
    const place = command.words.length + command.jobStart;
    checkJobFlags(typed ?? { words: line, flags: {} }, flags, place);
  }
  if (parsed.argv.help === true) throw new HelpRequest(parsed.argv._.map(String));
  checkTextArguments(parsed.argv, command?.byteArguments);
  const argv = readValues(parsed, flags);
  if (command === undefined) {
    const [word = 'help', ...rest] = argv._.map(String);
    throw word === 'help' ? new HelpRequest(rest) : unknownCommand(word);
  }
  if ('subcommands' in command) rejectSubcommand(argv, command);
  const onlyFlags = command.isOffline ? Object.keys(command.flags ?? {}) : undefined;
  if (!context.isEtcdctl)
    checkClientVariables(context.terminal.environment, line, 'KVORUM', onlyFlags);
  if ('run' in command) await command.run(argv, withFormat(context, command, argv), loadTable);
}

/**
 * Applies `-w json` to a command without a JSON form. The variable is only a default for the other
 * commands, and etcdctl ignores the flag here.
 */
function withFormat(
  context: CommandContext,
  { json }: NamedCommand,
  argv: Readonly<Record<string, unknown>>,
): CommandContext {
  if (json === undefined || argv['write-out'] !== 'json' || context.isEtcdctl) return context;
  return { ...context, terminal: withJsonMessages(context.terminal) };
}

/** Returns the subcommand or else the command that a line names, if any. */
async function findCommand(line: readonly string[]): Promise<NamedCommand | undefined> {
  const command = await loadCommand(await nextWord(line, undefined));
  if (command === undefined || !('subcommands' in command)) return command;
  return subcommandsOf(command).get(await nextWord(line, command)) ?? command;
}

/** Returns the positional argument after the name of `parent`, or '' if there is none. */
async function nextWord(
  line: readonly string[],
  parent: NamedCommand | undefined,
): Promise<string> {
  const place = parent?.words.length ?? 0;
  if (!line.slice(0, place + 1).some((word) => word.startsWith('-'))) return line[place] ?? '';
  // Only the parser knows which words are the values of flags.
  const { parseLine } = await import('./line/parser.ts');
  return String(parseLine(line, flagsOf(parent)).argv._[place] ?? '');
}

function flagsOf(command: NamedCommand | undefined): Flags {
  if (command === undefined || 'runUnparsed' in command) return COMMON_FLAGS;
  return { ...COMMON_FLAGS, ...command.flags };
}

/** Throws the error for a missing or unknown subcommand. */
function rejectSubcommand(argv: ParsedArguments, parent: NamedCommand): never {
  const name = parent.words.join(' ');
  const [word] = commandArguments(argv);
  if (word === 'help') throw new HelpRequest(parent.words);
  if (word !== undefined) throw unknownCommand(word, name);
  const words = [...subcommandsOf(parent).keys()];
  const choice = `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`;
  throw new CommandError(ExitCode.Error, `${name} needs a command: ${choice}`);
}

async function printHelp(words: readonly string[], { terminal }: CommandContext): Promise<void> {
  const { findHelp } = await import('./help/command-help.ts');
  const { formatHelp } = await import('./help/format-help.ts');
  terminal.write(formatHelp(await findHelp(words), terminal.columns));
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
  const commands = await loadTable();
  const { takesValue } = await import('./line/tab-completion.ts');
  return bindBooleanFlags(line, (word) => takesValue(word, commands));
}

async function printCompletions(
  words: readonly string[],
  { terminal }: CommandContext,
): Promise<void> {
  const commands = await loadTable();
  const { completeWords } = await import('./line/tab-completion.ts');
  for (const word of completeWords(words, commands)) terminal.write(`${word}\n`);
}

async function reportFailure(
  failure: unknown,
  args: readonly string[],
  { terminal }: CommandContext,
): Promise<void> {
  if (failure instanceof ReportedFailure) return;
  if (failure instanceof UsageError) {
    const { explainUsage } = await import('./help/usage-hint.ts');
    terminal.writeError(await explainUsage(failure, args));
    return;
  }
  terminal.writeError(messageLine(`Error: ${messageOf(failure)}`));
}
