/** Parses a range read, for `kvorum get` and for transactions. */

import type { ArgumentsCamelCase, InferredOptionTypes } from 'yargs';
import type { RangeOptions } from '../../../../include/client.ts';
import { SortOrder, SortTarget } from '../../../../include/kvstore.ts';
import { CommandError, ExitCode, rejectArguments } from '../../line/errors.ts';
import { integerFlag, TAKES } from '../../line/flag-values.ts';
import { readKeySpan, SPAN_FLAGS } from '../../line/key-arguments.ts';
import type { Flags } from '../../line/settings.ts';

/** Flags of a range read. */
export const GET_FLAGS = {
  ...SPAN_FLAGS,
  consistency: {
    ...TAKES.text,
    describe: 'read consistency: l (linearizable) or s (serializable)',
  },
  order: { ...TAKES.text, describe: 'sort order: ASCEND or DESCEND' },
  'sort-by': { ...TAKES.text, describe: 'sort target: CREATE, KEY, MODIFY, VALUE or VERSION' },
  limit: { ...TAKES.integer, describe: 'maximum number of keys to return' },
  rev: { ...TAKES.integer, describe: 'read at this revision instead of the current one' },
  'keys-only': { type: 'boolean', describe: 'return keys without their values' },
  'print-value-only': { type: 'boolean', describe: 'print values only (simple format)' },
  'count-only': {
    type: 'boolean',
    describe: 'return only the number of keys (needs -w json or -w fields)',
  },
  'min-mod-rev': {
    ...TAKES.integer,
    describe: 'return only keys last modified at or after this revision',
  },
  'max-mod-rev': {
    ...TAKES.integer,
    describe: 'return only keys last modified at or before this revision',
  },
  'min-create-rev': {
    ...TAKES.integer,
    describe: 'return only keys created at or after this revision',
  },
  'max-create-rev': {
    ...TAKES.integer,
    describe: 'return only keys created at or before this revision',
  },
} as const satisfies Flags;

/** The parsed values of GET_FLAGS. */
export type RangeFlags = ArgumentsCamelCase<InferredOptionTypes<typeof GET_FLAGS>>;

const ORDERS: ReadonlyMap<string, SortOrder> = new Map([
  ['', SortOrder.None],
  ['ASCEND', SortOrder.Ascend],
  ['DESCEND', SortOrder.Descend],
]);

const TARGETS: ReadonlyMap<string, SortTarget> = new Map([
  ['', SortTarget.Key],
  ['CREATE', SortTarget.Create],
  ['KEY', SortTarget.Key],
  ['MODIFY', SortTarget.Mod],
  ['VALUE', SortTarget.Value],
  ['VERSION', SortTarget.Version],
]);

/** Parses the key and options of a range read. */
export function readRange(
  args: readonly string[],
  argv: RangeFlags,
): { readonly key: Buffer; readonly options: RangeOptions } {
  if (args.length === 0 || args.length > 2) {
    rejectArguments('get command needs one argument as key and an optional argument as range_end');
  }
  const { key, span } = readKeySpan(args, argv);
  return { key, options: { ...readOptions(argv), ...span } };
}

function readOptions(argv: RangeFlags): RangeOptions {
  const integer = (name: 'limit' | 'rev' | `${'min' | 'max'}-${'mod' | 'create'}-rev`): number => {
    const text = argv[name];
    return text === undefined ? 0 : integerFlag(name)(text);
  };
  return {
    serializable: readConsistency(argv.consistency ?? 'l'),
    sortOrder: readSort(ORDERS, 'bad sort order', argv.order ?? ''),
    sortTarget: readSort(TARGETS, 'bad sort target', argv['sort-by'] ?? ''),
    limit: integer('limit'),
    revision: integer('rev'),
    keysOnly: argv['keys-only'] ?? false,
    countOnly: argv['count-only'] ?? false,
    minModRevision: integer('min-mod-rev'),
    maxModRevision: integer('max-mod-rev'),
    minCreateRevision: integer('min-create-rev'),
    maxCreateRevision: integer('max-create-rev'),
  };
}

/** Parses `--consistency`. Returns true for a serializable read. */
function readConsistency(text: string): boolean {
  if (text === 'l') return false;
  if (text === 's') return true;
  throw new CommandError(ExitCode.BadFeature, `unknown consistency flag ${JSON.stringify(text)}`);
}

function readSort<T>(known: ReadonlyMap<string, T>, errorPrefix: string, text: string): T {
  const found = known.get(text.toUpperCase());
  if (found !== undefined) return found;
  throw new CommandError(ExitCode.BadFeature, `${errorPrefix} ${text}`);
}
