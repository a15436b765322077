/** Runs commands in this process and captures their output. */

import { once } from 'node:events';
import { PassThrough, Readable, Writable } from 'node:stream';
import { type CommandContext, closeClients } from '../../../src/commands/line/context.ts';
import { createInterrupts, type Interrupts } from '../../../src/commands/line/interrupts.ts';
import { run } from '../../../src/commands/run.ts';
import { createTerminal } from '../../../src/commands/terminal/terminal.ts';
import { until } from '../wait.ts';

/** The result of a command. */
export type Outcome = { readonly exitCode: number; readonly out: string; readonly err: string };

/** How a command line is run. */
export type RunOptions = {
  readonly input?: string | Buffer;
  readonly environment?: Readonly<Record<string, string>>;
  /** Stdout is busy with its first chunk until this resolves. */
  readonly atFirstOutput?: () => Promise<unknown>;
};

/** A command that has been started. */
export type RunningCommand = {
  /** The command's stdin. */
  readonly input: PassThrough;
  readonly ended: Promise<Outcome>;
  /** Resolves when the output has this text, and it was not there before the last call. */
  readonly printed: (text: string) => Promise<void>;
  /** Like `printed`, for stderr. */
  readonly complained: (text: string) => Promise<void>;
  /** Ctrl-C, as in a shell. */
  readonly interrupt: () => void;
  /** Returns how often the number of interrupt listeners rose from zero. */
  readonly listenedTimes: () => number;
  /** Resizes the terminal. */
  readonly resize: (rows: number, columns: number) => void;
};

/** The properties that make an output stream a TTY. */
export type Screen = { readonly isTTY: true; rows: number; columns: number };

/** Runs one command line as a process of its own would be. */
export async function runCommand(
  args: readonly string[],
  options: RunOptions = {},
): Promise<Outcome> {
  const output = keep(options.atFirstOutput);
  const errorOutput = keep();
  const input = Readable.from(options.input === undefined ? [] : [Buffer.from(options.input)]);
  const terminal = createTerminal({ input, output, errorOutput }, options.environment ?? {});
  return finish(args, { terminal }, output, errorOutput);
}

async function finish(
  args: readonly string[],
  own: Pick<CommandContext, 'terminal' | 'interrupts'>,
  output: KeptOutput,
  errorOutput: KeptOutput,
): Promise<Outcome> {
  const context = { ...own, run, clients: new Map() };
  const exitCode = await run(args, context);
  await closeClients(context);
  return { exitCode, out: output.text(), err: errorOutput.text() };
}

/** Starts a long-running command without waiting for it to end. */
export function startCommand(
  args: readonly string[],
  environment: Readonly<Record<string, string>>,
  screen: Screen | undefined = undefined,
): RunningCommand {
  const input = new PassThrough();
  const output = Object.assign(keep(), screen);
  const errorOutput = keep();
  const interrupts = createInterrupts();
  const counted = countListening(interrupts);
  const terminal = createTerminal(
    { input, output, errorOutput },
    { ...process.env, ...environment },
  );
  return {
    input,
    ended: finish(args, { terminal, interrupts: counted.interrupts }, output, errorOutput),
    printed: output.has,
    complained: errorOutput.has,
    interrupt: () => {
      interrupts.raise();
    },
    listenedTimes: counted.times,
    resize: resizer(output),
  };
}

function countListening(inner: Interrupts): { interrupts: Interrupts; times: () => number } {
  let listening = 0;
  let times = 0;
  const listen = (told: () => void): (() => void) => {
    if (listening === 0) times += 1;
    listening += 1;
    const stop = inner.listen(told);
    let isOver = false;
    return () => {
      if (!isOver) listening -= 1;
      isOver = true;
      stop();
    };
  };
  return { interrupts: { listen }, times: () => times };
}

/** Starts the shell on fake TTY streams, so that readline is interactive. */
export function startShell(environment: Readonly<Record<string, string>>): RunningCommand {
  const input = Object.assign(new PassThrough(), { isTTY: true });
  const output = Object.assign(keep(), { isTTY: true, columns: 80 });
  const errorOutput = keep();
  const terminal = createTerminal({ input, output, errorOutput }, environment);
  return {
    input,
    ended: finish(['shell'], { terminal }, output, errorOutput),
    printed: output.has,
    complained: errorOutput.has,
    interrupt: () => input.write('\x03'),
    listenedTimes: () => 0,
    resize: resizer(output),
  };
}

/** Returns a function that resizes a TTY and emits `resize`, as Node does. */
function resizer(output: Writable): (rows: number, columns: number) => void {
  return (rows, columns) => {
    Object.assign(output, { rows, columns }).emit('resize');
  };
}

type KeptOutput = Writable & {
  readonly text: () => string;
  readonly has: (text: string) => Promise<void>;
};

function keep(atFirstChunk?: () => Promise<unknown>): KeptOutput {
  let kept = '';
  let seen = 0;
  const stream = new Writable({
    write: (chunk, _encoding, done) => {
      const busy = kept === '' ? atFirstChunk?.() : undefined;
      kept += Buffer.from(chunk).toString();
      stream.emit('written');
      if (busy === undefined) done();
      else busy.then(() => done(), done);
    },
  });
  const has = async (text: string): Promise<void> => {
    const what = (): string => `${JSON.stringify(text)} in ${JSON.stringify(kept.slice(seen))}`;
    await until(() => kept.includes(text, seen), { what, pause: () => once(stream, 'written') });
    seen = kept.indexOf(text, seen) + text.length;
  };
  return Object.assign(stream, { text: () => kept, has });
}
