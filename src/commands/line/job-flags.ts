/**
 * Checks a line that has a job but no `--` before it. The parser would take the job's flags for our
 * own and drop a `--` among its arguments, so the job would run as another command than was typed.
 */

import { isDeepStrictEqual } from 'node:util';
import { UsageError } from './errors.ts';
import { parseLine } from './parser.ts';
import type { Flags } from './settings.ts';

/** A line before any translation from etcdctl, and the flags that the translation removes. */
export type TypedLine = { readonly words: readonly string[]; readonly flags: Flags };

/**
 * Rejects a line whose job would not get all its arguments.
 *
 * @param place the position of the job's name among the words that are not flags
 * @throws UsageError
 */
export function checkJobFlags(
  { words: line, flags: removed }: TypedLine,
  commandFlags: Flags,
  place: number,
): void {
  const flags = { ...commandFlags, ...removed };
  const argumentsIn = (part: readonly string[]): string[] =>
    parseLine(part, flags).argv._.map(String);
  const program = argumentsIn(line)[place];
  const start = line.findIndex(
    (word, at) => word === program && argumentsIn(line.slice(0, at + 1)).length > place,
  );
  if (start < 0) return;
  const job = line.slice(start);
  if (isDeepStrictEqual(argumentsIn(job), job)) return;
  const remedy = `put -- before ${program}, after kvorum's flags`;
  throw new UsageError(`a flag after ${program} could be its own or kvorum's: ${remedy}`);
}
