/**
 * Runs commands on a pseudo-terminal of a given size, using `script` from Debian's bsdutils. It
 * terminates only processes that it started.
 */

import type { Test } from 'tap';
import { Child } from '../child.ts';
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
  readonly #script: Child;
  #seen = 0;

  /** @param command run by `sh`; redirected output does not reach the terminal */
  constructor(t: Test, command: string, options: TerminalOptions) {
    const { cwd, columns = 80 } = options;
    const sized = `stty cols ${columns} rows 40; ${command}`;
    const environment = {
      NO_COLOR: undefined,
      TERM: 'xterm',
      SHELL: '/bin/sh',
      ...options.environment,
    };
    this.#script = new Child(['script', '-qec', sized, '/dev/null'], {
      cwd,
      environment,
      isInteractive: true,
    }).endWith(t);
  }

  /** The raw output so far. Lines end with CRLF. */
  get output(): string {
    return this.#script.output;
  }

  /** Types something; `\x03` is Ctrl-C. */
  type(text: string): void {
    this.#script.process.stdin?.write(text);
  }

  /** Its exit code, once the command line has ended. */
  async ended(): Promise<number | null> {
    return (await this.#script.ended).code;
  }

  /** Closes the terminal, which sends SIGHUP to its processes. */
  close(): void {
    this.#script.kill('SIGTERM');
  }

  /** Drops the terminal, as a broken connection does. `close` also sends SIGTERM. */
  hangUp(): void {
    this.#script.kill('SIGKILL');
  }

  /** Waits until `text` appears after the previous match. */
  async shown(text: string): Promise<void> {
    await this.#script.until(() => this.output.includes(text, this.#seen), { what: `"${text}"` });
    this.#seen = this.output.indexOf(text, this.#seen) + text.length;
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
