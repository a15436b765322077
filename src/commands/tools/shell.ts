/**
 * `kvorum shell`: runs commands line by line over persistent connections. On a TTY it offers
 * history and completion, including of keys. From a pipe it runs each line and continues after
 * errors.
 */

import { writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { Writable } from 'node:stream';
import type { Client } from '../../../include/client.ts';
import { codeOf } from '../../base/errors.ts';
import { messageLine } from '../../base/printable.ts';
import { readUserBytes } from '../../base/user-file.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, type CommandTable, defineCommand } from '../line/command.ts';
import { type CommandContext, openClient, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, ReportedFailure, rejectArguments } from '../line/errors.ts';
import { createInterrupts, untilInterrupted } from '../line/interrupts.ts';
import { checkLine } from '../line/process-input.ts';
import { environmentName, GLOBAL_FLAGS, type Login, loginVariables } from '../line/settings.ts';
import { tokenizeShellLine } from '../line/shell-tokenizer.ts';
import { positionalWords } from '../line/tab-completion.ts';
import { LineQueue } from '../terminal/line-queue.ts';
import { isTtyStream, type Terminal } from '../terminal/terminal.ts';
import { type Completion, completeLine, shellCommands } from './shell/key-completion.ts';

/** Maximum number of lines in the history. */
const HISTORY_LINES_MAX = 1_000;

/** Commands of the shell itself. */
const EXIT_COMMANDS = ['exit', 'quit'];

const HELP = `Type a command without "kvorum", such as: put a 10, get a, status.
Tab completes commands, flags and keys. Type exit or press Ctrl-D to quit.
`;

export const command: Command = defineCommand({
  summary: 'run commands in an interactive shell',
  usage: '[flags]',
  details: 'The flags apply to every command in the shell.',
  examples: ['kvorum shell --endpoints 127.0.0.1:7001'],
  isStandalone: true,
  run: async (argv, context, loadTable) => {
    rejectPositionals(argv);
    const input = context.terminal.input;
    if (input === undefined) return rejectArguments('shell cannot run inside kvorum shell');
    const { settings } = await openInvocation(context, argv, undefined);
    const lines = { ...context, terminal: lineTerminal(context.terminal, argv, settings.login) };
    const commands = await loadTable();
    const exitCode = isTtyStream(input)
      ? await runInteractive(lines, commands, input, () =>
          openClient(context, settings, settings.endpoints),
        )
      : await runLines(lines, commands);
    if (exitCode !== ExitCode.Success) throw new ReportedFailure(exitCode);
  },
});

/** Runs each line of a pipe. The exit code is that of the last line that failed. */
async function runLines(outer: CommandContext, commands: CommandTable): Promise<ExitCode> {
  const { nextLine } = outer.terminal;
  const hiddenLine = async (): Promise<string> => (await nextLine()) ?? '';
  const context = { ...outer, terminal: { ...outer.terminal, hiddenLine } };
  let exitCode: ExitCode = ExitCode.Success;
  for (let line = await nextLine(); line !== undefined; line = await nextLine()) {
    const outcome = await runLine(line, context, commands);
    if (outcome === 'exit') break;
    if (outcome !== ExitCode.Success) exitCode = outcome;
  }
  return exitCode;
}

async function runInteractive(
  context: CommandContext,
  commands: CommandTable,
  input: Readable,
  currentClient: () => Client,
): Promise<ExitCode> {
  const { terminal } = context;
  const path = historyPath(terminal.environment);
  const screen = new MutedOutput(terminal.output);
  const reader = createInterface({
    input,
    output: screen,
    terminal: true,
    prompt: 'kvorum> ',
    history: loadHistory(path, terminal),
    historySize: HISTORY_LINES_MAX,
    removeHistoryDuplicates: true,
    completer: (line: string, callback: (failure: null, found: Completion) => void) => {
      void completeLine(line, currentClient(), shellCommands(commands)).then((found) =>
        callback(null, found),
      );
    },
  });
  // Save after every line, because closing the terminal kills the shell without cleanup.
  reader.on('history', (lines) => {
    if (screen.isMuted || isSecret(lines[0] ?? '')) lines.shift();
    else saveHistory(path, lines);
  });
  // Never pause the reader: it must see Ctrl-C while a command runs.
  const lines = new LineQueue({ pause: () => {}, resume: () => {} });
  reader.on('line', (line) => lines.push(line));
  reader.on('close', () => lines.end());
  // A terminal that has been closed fails with EIO. The running command must still clean up.
  for (const source of [reader, input]) source.on('error', () => lines.end());
  const interrupts = createInterrupts();
  reader.on('SIGINT', () => {
    terminal.output.write('^C\n');
    if (interrupts.raise()) return;
    reader.write(null, { ctrl: true, name: 'e' });
    reader.write(null, { ctrl: true, name: 'u' });
    reader.prompt();
  });

  const nextLine = (signal?: AbortSignal) => lines.next(signal);
  const hiddenLine = (): Promise<string> =>
    screen.whileMuted(async () => (await untilInterrupted({ interrupts }, nextLine)) ?? '');
  const within = { ...context, interrupts, terminal: { ...terminal, nextLine, hiddenLine } };
  for (;;) {
    reader.prompt();
    const line = await nextLine();
    if (line === undefined || (await runLine(line, within, commands)) === 'exit') break;
    // The prompt bypasses the queue of a pipe that a child has shared (shared-pipes.ts).
    await terminal.drained();
  }
  interrupts.raise();
  reader.close();
  return ExitCode.Success;
}

/** Runs one line; never rejects. */
async function runLine(
  line: string,
  context: CommandContext,
  commands: CommandTable,
): Promise<ExitCode | 'exit'> {
  try {
    const { words } = tokenizeShellLine(line);
    if (words.length === 0) return ExitCode.Success;
    checkLine(words.join(' '), 'the command', context.interrupts !== undefined);
    // Skip leading flags, so that `-v serve` is rejected too.
    const [command = ''] = positionalWords(words, commands);
    if (EXIT_COMMANDS.includes(command)) return 'exit';
    if (commands.get(command)?.isStandalone === true)
      rejectArguments(`${command} cannot run inside kvorum shell`);
    if (command === 'help' && words.length === 1) context.terminal.write(HELP);
    return await context.run(words, context);
  } catch (failure) {
    if (!(failure instanceof CommandError)) throw failure;
    context.terminal.writeError(messageLine(`Error: ${failure.message}`));
    return failure.exitCode;
  }
}

/** The flags that a job does not inherit. */
const CREDENTIAL_FLAGS: readonly string[] = ['user', 'password', 'auth-jwt-token'];

/**
 * Returns the terminal for commands run in the shell. It has no stdin, and passes the shell's flags
 * and login as environment variables, so the user is prompted for a password only once.
 */
function lineTerminal(
  terminal: Terminal,
  argv: Readonly<Record<string, unknown>>,
  login: Login | undefined,
): Terminal {
  const given = Object.keys(GLOBAL_FLAGS).filter((flag) => argv[flag] !== undefined);
  const variables = (flags: readonly string[]): Terminal['environment'] =>
    Object.fromEntries(flags.map((flag) => [environmentName(flag), String(argv[flag])]));
  const environment = { ...terminal.environment, ...variables(given), ...loginVariables(login) };
  const passedOn = variables(given.filter((flag) => !CREDENTIAL_FLAGS.includes(flag)));
  const jobEnvironment = { ...terminal.jobEnvironment, ...passedOn };
  // Spreading `terminal` would call its `input` getter, which opens stdin.
  const { write, writeError, flush, drained, nextLine, output, errorOutput, columns } = terminal;
  const kept = { write, writeError, flush, drained, nextLine, output, errorOutput, columns };
  return { ...kept, input: undefined, environment, jobEnvironment };
}

/** Returns the history file's path: KVORUM_HISTORY, or a file in the home directory. */
function historyPath(environment: Readonly<Record<string, string | undefined>>): string {
  return environment.KVORUM_HISTORY ?? join(homedir(), '.kvorum_history');
}

/** Reads the history, newest first; empty when there is none. */
function loadHistory(path: string, terminal: Terminal): string[] {
  try {
    const lines = readUserBytes(path).toString().split('\n');
    return lines
      .filter((line) => line !== '')
      .slice(-HISTORY_LINES_MAX)
      .reverse();
  } catch (cause) {
    if (codeOf(cause) === 'EFBIG')
      terminal.writeError(`Warning: ${path} is too large, so the next command replaces it\n`);
    return [];
  }
}

/** Returns true if a line appears to contain a password or a token. Such lines are not saved. */
export function isSecret(line: string): boolean {
  return /--[\w-]*(password|jwt-token)\b|--(\w+-)?user[= ]+\S*:|\buser +add +\S*:/.test(line);
}

/** Writes the history, given newest first, readable by its owner only: values may be secret. */
function saveHistory(path: string, history: readonly string[]): void {
  const lines = history.slice(0, HISTORY_LINES_MAX).toReversed();
  try {
    writeFileSync(path, `${lines.join('\n')}\n`, { mode: 0o600 });
  } catch {
    // An unwritable home directory is not worth an error message on every save.
  }
}

/** A stream that readline treats as a TTY. It is muted while a password is typed. */
class MutedOutput extends Writable {
  readonly #output: Writable;
  isMuted = false;

  constructor(output: Writable) {
    super();
    this.#output = output;
    output.on('resize', () => this.emit('resize'));
  }

  /** The terminal width, which readline queries. */
  get columns(): number | undefined {
    return 'columns' in this.#output ? Number(this.#output.columns) : undefined;
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    if (!this.isMuted) this.#output.write(chunk);
    done();
  }

  /** Runs a task with the output muted. */
  async whileMuted<T>(run: () => Promise<T>): Promise<T> {
    this.isMuted = true;
    try {
      return await run();
    } finally {
      this.isMuted = false;
    }
  }
}
