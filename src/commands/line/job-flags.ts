/**
 * Checks a line that has a job but no `--` before it. As in etcdctl, flags after the job's name are
 * then ours, although they may be meant for the job.
 */

import { UsageError } from './errors.ts';
import { parseLine, readValues } from './parser.ts';
import type { Flags } from './settings.ts';

/** A line before any translation from etcdctl, and the flags that the translation removes. */
export type TypedLine = { readonly words: readonly string[]; readonly flags: Flags };

/**
 * Returns a warning if such flags are taken from the job. Scripts rely on `lock NAME JOB --ttl 5`.
 * @param place the position of the job's name among the words that are not flags
 * @throws UsageError for an unknown flag or an invalid value
 */
export function checkJobFlags(
  { words: line, flags: removed }: TypedLine,
  commandFlags: Flags,
  place: number,
): string | undefined {
  const flags = { ...commandFlags, ...removed };
  const own = line.includes('--') ? line.slice(0, line.indexOf('--')) : line;
  const programIn = (part: readonly string[]): unknown => parseLine(part, flags).argv._[place];
  const program = programIn(own);
  const start = own.findIndex((word, at) => word === program && programIn(own.slice(0, at + 1)));
  if (start < 0) return undefined;
  const job = own.slice(start);
  const parsed = parseLine(job, flags);
  const remedy = `to pass flags to ${program}, put -- before it`;
  try {
    readValues(parsed, flags);
  } catch (error) {
    throw error instanceof UsageError
      ? new UsageError(`${error.message}\nHint: ${remedy}`, error.unknown)
      : error;
  }
  const taken = Object.keys(flags).filter((name) => name in parsed.argv);
  if (taken.length === 0) return undefined;
  return `Warning: kvorum takes --${taken.join(', --')} for itself: ${remedy}\n`;
}
