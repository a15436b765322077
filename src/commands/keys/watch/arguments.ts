/**
 * Parses the arguments of a watch: key, range end, flags and a command after `--`.
 *
 * Source: etcdctl 3.4 watch.
 */

import type { ArgumentsCamelCase, InferredOptionTypes } from 'yargs';
import type { WatchOptions } from '../../../../include/client.ts';
import { textToBytes } from '../../../base/byte-text.ts';
import { argumentsAfterDashes, argumentsBeforeDashes } from '../../line/arguments.ts';
import { rejectArguments } from '../../line/errors.ts';
import { integerFlag, TAKES } from '../../line/flag-values.ts';
import type { Flags } from '../../line/settings.ts';

/** The flags of a watch, on the command line and in the lines of `watch -i`. */
export const WATCH_LINE_FLAGS = {
  prefix: { type: 'boolean', describe: 'watch all keys with this prefix' },
  rev: { ...TAKES.integer, describe: 'start watching at this revision' },
  'prev-kv': { type: 'boolean', describe: 'also print the previous key and value for each event' },
  'progress-notify': {
    type: 'boolean',
    describe: 'print periodic progress notifications while there are no events',
  },
} as const satisfies Flags;

/** A parsed watch request. */
export type WatchSpec = {
  readonly key: Buffer;
  readonly options: WatchOptions;
  /** The command to run for each event; empty for none. */
  readonly command: readonly string[];
};

type Argv = ArgumentsCamelCase<InferredOptionTypes<typeof WATCH_LINE_FLAGS>>;

/**
 * Parses a watch request.
 *
 * @param environment supplies the key if no argument does: ETCDCTL_WATCH_KEY or KVORUM_WATCH_KEY,
 *   and likewise the range end
 * @throws CommandError with etcdctl's wording
 */
export function readWatch(
  argv: Argv,
  environment: Readonly<Record<string, string | undefined>>,
): WatchSpec {
  const given = argumentsBeforeDashes(argv);
  const key = variable(environment, 'WATCH_KEY');
  if (key !== undefined && given.length > 0) {
    rejectArguments('bad number of arguments (found conflicting environment key)');
  }
  const rangeEnd = variable(environment, 'WATCH_RANGE_END');
  const fromEnvironment = [key, rangeEnd].filter((each) => each !== undefined);
  const words = key === undefined ? given : fromEnvironment;
  const [first, end] = words;
  if (first === undefined || words.length > 2) rejectArguments('bad number of arguments');

  const prefix = argv.prefix ?? false;
  if (prefix && end !== undefined) {
    rejectArguments('`range_end` and `--prefix` are mutually exclusive');
  }
  const rev = argv.rev === undefined ? 0 : integerFlag('rev')(argv.rev);
  const options: WatchOptions = {
    startRevision: rev,
    prevKv: argv['prev-kv'] ?? false,
    progressNotify: argv['progress-notify'] ?? false,
    ...(end === undefined ? { prefix } : { rangeEnd: textToBytes(end) }),
  };
  return { key: textToBytes(first), options, command: argumentsAfterDashes(argv) ?? [] };
}

function variable(
  environment: Readonly<Record<string, string | undefined>>,
  name: string,
): string | undefined {
  return environment[`KVORUM_${name}`] ?? environment[`ETCDCTL_${name}`];
}
