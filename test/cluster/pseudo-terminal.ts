/**
 * Runs commands on a pseudo-terminal of a given size, using `script` from Debian's bsdutils. It
 * terminates only processes that it started.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Test } from 'tap';
import { SHELL_COMMAND } from '../program.ts';
import { skipFileWithout } from '../requirements.ts';

skipFileWithout('script');

/** Returns a command line that replaces the shell with kvorum. */
export function kvorum(args: string): string {
  return `exec ${SHELL_COMMAND} ${args}`;
}

/** Where and how a command runs. */
export type TerminalOptions = {
  readonly cwd: string;
  readonly columns?: number;
  readonly environment?: Readonly<Record<string, string | undefined>>;
};

/** A terminal that runs one command line. */
export class PseudoTerminal {
  /** The raw output so far. Lines end with CRLF. */
  output = '';
  readonly #script: ChildProcess;
  readonly #ended: Promise<unknown>;
  #seen = 0;
  #look = (): void => {};

  /** @param command run by `sh`; redirected output does not reach the terminal */
  constructor(t: Test, command: string, options: TerminalOptions) {
    const { cwd, columns = 80, environment = {} } = options;
    const sized = `stty cols ${columns} rows 40; ${command}`;
    const { NO_COLOR: _, ...inherited } = process.env;
    this.#script = spawn('script', ['-qec', sized, '/dev/null'], {
      cwd,
      env: { ...inherited, TERM: 'xterm', SHELL: '/bin/sh', ...environment },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#script.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.output += text;
      this.#look();
    });
    this.#ended = once(this.#script, 'close').then(([code]) => {
      this.#look();
      return code;
    });
    t.teardown(() => this.#script.kill('SIGKILL'));
  }

  /** Types something; `\x03` is Ctrl-C. */
  type(text: string): void {
    this.#script.stdin?.write(text);
  }

  /** Its exit code, once the command line has ended. */
  async ended(): Promise<unknown> {
    return this.#ended;
  }

  /** Closes the terminal, which sends SIGHUP to its processes. */
  close(): void {
    this.#script.kill('SIGTERM');
  }

  /** Waits until `text` appears after the previous match. */
  async shown(text: string): Promise<void> {
    const found = new Promise<true>((resolve) => {
      this.#look = () => {
        const at = this.output.indexOf(text, this.#seen);
        if (at < 0) return;
        this.#seen = at + text.length;
        this.#look = () => {};
        resolve(true);
      };
      this.#look();
    });
    const isFound = await Promise.race([found, this.#ended.then(() => false)]);
    if (isFound !== true) throw new Error(`"${text}" was not shown: ${this.output}`);
  }
}

/** Splits output into lines, without colour and cursor escape sequences. */
export function plainLines(output: string): string[] {
  return output
    .replaceAll('\x1b', '\u{f000}')
    .replaceAll(/\u{f000}\[[0-9;?]*[a-zA-Z]/gu, '')
    .split(/\r*\n|\r/)
    .filter((line) => line.trim() !== '');
}
