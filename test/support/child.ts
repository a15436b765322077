/** How tests start processes. A process is signalled only by its ID, and every wait is bounded. */

import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import type { Test } from 'tap';
import { inTime, until, type WaitOptions } from './wait.ts';

/** How much of the end of each output an error shows. */
const SHOWN_CHARACTERS = 2_000;

/** Where and how a process runs. */
export type ChildOptions = {
  readonly cwd?: string | undefined;
  /** Variables beside those of this process. An undefined one is removed. */
  readonly environment?: NodeJS.ProcessEnv | undefined;
  /** Replaces the variables of this process. */
  readonly inherited?: NodeJS.ProcessEnv;
  /** All of stdin. Without it and `isInteractive`, stdin is /dev/null. */
  readonly input?: string;
  /** Keeps stdin open, for the test to write to. */
  readonly isInteractive?: boolean;
  /** Appends stdout and stderr to this file instead of collecting them. */
  readonly logPath?: string;
  /** The deadline of each wait for the process. */
  readonly timeoutMs?: number;
};

/** How a process ended. */
export type Ending = { readonly code: number | null; readonly signal: NodeJS.Signals | null };

/** The exit code and the output of a process. */
export type Outcome = Pick<Ending, 'code'> & Pick<Child, 'output' | 'errorOutput'>;

/** A child process whose output is collected. */
export class Child {
  readonly process: ChildProcess;
  output = '';
  errorOutput = '';
  /** Both outputs, in the order of their arrival. */
  allOutput = '';
  /** Like `ended`, but without a deadline: to react to an exit, not to wait for one. */
  readonly closed: Promise<Ending>;
  readonly #changes = new EventEmitter().setMaxListeners(0);
  readonly #timeoutMs: number | undefined;
  #isClosed = false;

  /** Starts a program. The list has its path, followed by its arguments. */
  constructor([file = '', ...args]: readonly string[], options: ChildOptions = {}) {
    const { cwd, environment, inherited = process.env, input, isInteractive, logPath } = options;
    const stdin = isInteractive || input !== undefined ? 'pipe' : 'ignore';
    const sink = logPath === undefined ? 'pipe' : openSync(logPath, 'a');
    const env = { ...inherited, ...environment };
    this.process = spawn(file, args, { cwd, env, stdio: [stdin, sink, sink] });
    this.#timeoutMs = options.timeoutMs;
    if (sink !== 'pipe') closeSync(sink);
    // The process may end before it has read everything.
    this.process.stdin?.on('error', () => {});
    if (input !== undefined) this.process.stdin?.end(input);
    this.process.stdout?.setEncoding('utf8').on('data', (text) => this.#add('output', text));
    this.process.stderr?.setEncoding('utf8').on('data', (text) => this.#add('errorOutput', text));
    this.process.on('error', ({ message }) => this.#add('errorOutput', message));
    this.closed = new Promise((resolve) => {
      this.process.once('close', (code, signal) => {
        this.#isClosed = true;
        this.#changes.emit('change');
        resolve({ code, signal });
      });
    });
  }

  get pid(): number {
    return this.process.pid ?? 0;
  }

  get isRunning(): boolean {
    return this.process.exitCode === null && this.process.signalCode === null;
  }

  /** Resolves when the process has exited and all of its output has arrived. */
  get ended(): Promise<Ending> {
    return inTime(this.closed, () => `the end of ${this.#describe()}`, this.#timeoutMs);
  }

  /** Waits for the process to end. */
  async outcome(): Promise<Outcome> {
    const { code } = await this.ended;
    return { code, output: this.output, errorOutput: this.errorOutput };
  }

  kill(signal: NodeJS.Signals): void {
    this.process.kill(signal);
  }

  /** Sends a signal, and waits for the process to end. */
  stop(signal: NodeJS.Signals): Promise<Ending> {
    this.kill(signal);
    return this.ended;
  }

  /** Kills the process when the test ends, without waiting for any processes that it started. */
  endWith(t: Pick<Test, 'teardown'>): this {
    t.teardown(async () => {
      this.kill('SIGKILL');
      for (const stream of this.process.stdio) stream?.destroy();
      await this.ended;
    });
    return this;
  }

  /**
   * Like `until`, but rejects when the process ends. Unless it is given a pause, it calls the probe
   * after each output, and the probe must be synchronous.
   */
  until<T>(probe: () => T | Promise<T>, options: WaitOptions = {}) {
    const what = (): string => `${options.what ?? probe} from ${this.#describe()}`;
    const pause = async (probeCount: number): Promise<unknown> => {
      if (this.#isClosed) throw new Error(`the process ended before ${what()}`);
      return options.pause?.(probeCount) ?? once(this.#changes, 'change');
    };
    return until(probe, { timeoutMs: this.#timeoutMs, ...options, what, pause } as WaitOptions);
  }

  /** Waits until stdout or stderr contains a text. */
  async printed(text: string): Promise<void> {
    await this.until(() => this.allOutput.includes(text), { what: JSON.stringify(text) });
  }

  /** Waits for a line of stdout, counted from 0, and returns it. */
  async line(number: number): Promise<string> {
    await this.until(() => this.output.split('\n').length > number + 1, { what: `line ${number}` });
    return this.output.split('\n')[number]!;
  }

  #add(stream: 'output' | 'errorOutput', text: string): void {
    this[stream] += text;
    this.allOutput += text;
    this.#changes.emit('change');
  }

  #describe(): string {
    const tails = [this.errorOutput, this.output].map((text) => text.slice(-SHOWN_CHARACTERS));
    return `\`${this.process.spawnargs.join(' ')}\`, which printed:\n${tails.join('')}`;
  }
}
