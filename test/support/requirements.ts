/**
 * The only way for a test to depend on something that Node, npm and make do not provide.
 *
 * A missing requirement skips the test and names what is missing. With CI=true it also fails the
 * test file, so that CI cannot pass without running everything. A test file that imports this
 * module belongs to one of the slow suites.
 */

import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import t from 'tap';

/** Options for `t.test`. */
export type SkipOptions = { readonly skip: string | false };

/** Returns the path of a program on the PATH, or undefined if it is not installed. */
export function findProgram(name: string): string | undefined {
  return (process.env.PATH ?? '')
    .split(delimiter)
    .map((folder) => join(folder, name))
    .find(isExecutable);
}

/** Runs a test only if all of these programs are on the PATH. */
export function needs(...programs: readonly string[]): SkipOptions {
  return needsAll(Object.fromEntries(programs.map((name) => [name, !!findProgram(name)])));
}

/**
 * Runs a test only if all requirements are met.
 *
 * @param requirements whether each one is met, by the name to report if it is not
 */
export function needsAll(requirements: Readonly<Record<string, boolean>>): SkipOptions {
  const missing = Object.keys(requirements).filter((name) => !requirements[name]);
  if (missing.length === 0) return { skip: false };
  const reason = `missing: ${missing.join(', ')}`;
  if (process.env.CI === 'true') t.fail(`${reason} (CI=true does not allow skipped tests)`);
  return { skip: reason };
}

/** Ends a test file whose set-up needs a missing program. Call it before any test. */
export function skipFileWithout(...programs: readonly string[]): void {
  skipFile(needs(...programs));
}

/** Ends a test file if a requirement of its set-up is not met. Call it before any test. */
export function skipFile(options: SkipOptions): void {
  if (options.skip === false) return;
  t.pass('all tests of this file', options);
  t.end();
  process.exit(t.passing() ? 0 : 1);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
