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

/** A command line for `sh` that runs the program in its place. */
export function kvorum(args: string): string {
  return `exec ${SHELL_COMMAND} ${args}`;
}

/** Where and how a command runs. */
export type TerminalOptions = {
  readonly cwd: string;
  readonly columns?: number;
  readonly environment?: Readonly<Record<string, string | undefined>>;
};

/** A terminal with one command line in it. */
export class PseudoTerminal {
  /** All that it has shown, as it came: lines end with CR and LF. */
  output = '';
  readonly #script: ChildProcess;
  readonly #ended: Promise<unknown>;
  #seen = 0;
  #look = (): void => {};

  /** @param command for `sh`: what it redirects is not on the terminal */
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

  /** The window is closed: what runs in it is told by SIGHUP. */
  close(): void {
    this.#script.kill('SIGTERM');
  }

  /** Waits until a text is shown behind what was waited for before. */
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

/** Lines as they are read: without colours and what moves the cursor. */
export function plainLines(output: string): string[] {
  return output
    .replaceAll('\x1b', '\u{f000}')
    .replaceAll(/\u{f000}\[[0-9;?]*[a-zA-Z]/gu, '')
    .split(/\r*\n|\r/)
    .filter((line) => line.trim() !== '');
}
