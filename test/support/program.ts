/** The program that tests start as a process. */

import { resolve } from 'node:path';

/** The test runner passes its bundle of the current source; a file run by hand uses src/. */
export const PROGRAM =
  process.env.TEST_PROGRAM ?? resolve(import.meta.dirname, '../../src/main.ts');

/**
 * The command that starts today's kvorum. `make test-slow` passes the binary, which starts in half
 * the CPU time of the bundle. Use PROGRAM where Node itself must load the program.
 */
export const COMMAND: readonly [string, ...string[]] = process.env.TEST_BINARY
  ? [process.env.TEST_BINARY]
  : [process.execPath, PROGRAM];

/** Returns the file and the arguments that start today's kvorum, to spread into `spawn`. */
export function commandLine(args: readonly string[]): [file: string, args: string[]] {
  const [file, ...first] = COMMAND;
  return [file, [...first, ...args]];
}

/** COMMAND, quoted for `sh`. */
export const SHELL_COMMAND = COMMAND.map((word) => `'${word}'`).join(' ');

/** Returns the command that starts a program, given the variables that a test adds. */
export function commandFor(
  program: string,
  environment: Readonly<Record<string, string>> = {},
): readonly [string, ...string[]] {
  const isPlain = program === PROGRAM && environment.NODE_OPTIONS === undefined;
  return isPlain ? COMMAND : [process.execPath, program];
}
