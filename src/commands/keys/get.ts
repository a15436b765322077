/**
 * `kvorum get <key> [range_end]`: reads a key, a range or a prefix. In the simple format, a range
 * in key order is printed page by page as it arrives, so it can be of any size.
 */

import type { Client, OperatorClient, PageOptions, RangeOptions } from '../../../include/client.ts';
import {
  type KeyValue,
  NO_TIME,
  SortOrder,
  SortTarget,
  STAMP_SKEW_MS,
} from '../../../include/kvstore.ts';
import type { RangeReply } from '../../../include/rpc.ts';
import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, type Invocation, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, rejectArguments } from '../line/errors.ts';
import { TAKES } from '../line/flag-values.ts';
import type { Flags, Format } from '../line/settings.ts';
import { readTimeFlag } from '../line/time-flag.ts';
import { type PairStyle, printText } from '../printers/printer.ts';
import { pairLines } from '../printers/simple-printer.ts';
import { GET_FLAGS, type RangeFlags, readRange } from './operations/range.ts';

/** Flags of `kvorum get`. A get inside a transaction takes GET_FLAGS only. */
const GET_COMMAND_FLAGS = {
  ...GET_FLAGS,
  time: {
    ...TAKES.text,
    describe: 'read as of a time such as 2030-01-31T14:05:00Z, or an age such as 15m',
  },
  stream: {
    type: 'boolean',
    describe: 'read in pages in every output format, for a range too large for one response',
  },
} as const satisfies Flags;

export const command: Command = defineCommand({
  summary: 'get a key, a range or a prefix',
  usage: '[flags] <key> [range_end]',
  flags: GET_COMMAND_FLAGS,
  examples: [
    'kvorum get app/mode',
    'kvorum get app/mode --time 15m',
    'kvorum get app/ --prefix --keys-only --limit 10',
  ],
  byteArguments: { start: 0 },
  keyCount: 2,
  run: async (argv, context) => {
    const { key, options: given } = readRange(commandArguments(argv), argv);
    const atMs = argv.time === undefined ? undefined : readTimeFlag(argv.time);
    if (atMs !== undefined && given.revision) rejectArguments('give --rev or --time, not both');
    const invocation = await openInvocation(context, argv, 'range');
    const { client, printer, settings } = invocation;
    checkFormat(argv, settings.format);
    const options =
      atMs === undefined ? given : { ...given, revision: await revisionAt(client, atMs) };

    const keysOnly = options.keysOnly ?? false;
    const valuesOnly = argv['print-value-only'] ?? false;
    const style = { ...invocation.style, keysOnly, valuesOnly };
    if (settings.format === 'simple' && isInKeyOrder(options)) {
      await printPages(context, invocation, key, options, style);
    } else if (argv.stream === true) {
      printer.range(await readStream(client, key, options), style);
    } else {
      printer.range(await client.range(key, options), style);
    }
  },
});

/** Returns true if the range is in ascending key order, so its pages can be concatenated. */
function isInKeyOrder({ sortOrder, sortTarget }: RangeOptions): boolean {
  return sortTarget === SortTarget.Key && sortOrder !== SortOrder.Descend;
}

/**
 * Reads a range in pages at one revision and merges them into one response. As in etcd 3.7, sorting
 * and filtering are not supported.
 */
async function readStream(client: Client, key: Buffer, options: RangeOptions): Promise<RangeReply> {
  const { countOnly = false, sortOrder, sortTarget, limit = 0, ...kept } = options;
  const isFiltered =
    (options.minModRevision || options.maxModRevision) !== 0 ||
    (options.minCreateRevision || options.maxCreateRevision) !== 0;
  if (!isInKeyOrder(options) || isFiltered)
    rejectArguments('--stream cannot be combined with sorting or revision filters');

  const whole = await client.range(key, { ...kept, countOnly: true });
  if (countOnly) return whole;
  const revision = kept.revision || whole.revision;
  const kvs: KeyValue[] = [];
  for await (const page of client.pages(key, { ...kept, limit, revision })) {
    for (const pair of page.kvs) kvs.push(pair);
  }
  return { ...whole, kvs, more: kvs.length < whole.count };
}

async function printPages(
  { terminal }: CommandContext,
  { client }: Invocation,
  key: Buffer,
  options: RangeOptions,
  style: PairStyle,
): Promise<void> {
  const { countOnly, sortOrder, sortTarget, ...kept } = options;
  const pageOptions: PageOptions = kept;
  for await (const { kvs } of client.pages(key, pageOptions)) {
    for (const pair of kvs) printText(terminal.write, pairLines(pair, style));
    await terminal.drained();
  }
}

function checkFormat(argv: RangeFlags, format: Format): void {
  if (argv['print-value-only'] === true && format !== 'simple') {
    rejectArguments('print-value-only is only for `--write-out=simple`');
  }
  if (argv['count-only'] !== true) return;
  if (argv['keys-only'] === true) {
    rejectArguments('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  }
  if (format !== 'fields' && format !== 'json') {
    rejectArguments('--count-only is only for `--write-out=fields` and `--write-out=json`');
  }
}

/** Returns the revision that was current at a time. @throws CommandError, KvorumError */
async function revisionAt(client: OperatorClient, atMs: number): Promise<number> {
  const time = new Date(atMs).toISOString();
  if (atMs > Date.now() + STAMP_SKEW_MS) rejectArguments(`--time ${time} is in the future`);
  const request = { revisions: [], atMs: Math.max(0, Math.floor(atMs)) };
  const { revisionMin, revisionMax, oldestMs } = await client.times(request);
  if (revisionMin === revisionMax) return revisionMin;

  let reason =
    "a leader's clock was set back, and it could be any revision from " +
    `${revisionMin} to ${revisionMax}; choose one with --rev`;
  if (oldestMs === NO_TIME) {
    reason = 'no write has recorded a time yet; use --rev';
  } else if (atMs < oldestMs) {
    reason =
      `the history before ${new Date(oldestMs).toISOString()} is compacted or has no times; ` +
      'use a later time, --rev or a backup';
  }
  throw new CommandError(ExitCode.Error, `the revision at ${time} is unknown: ${reason}`);
}
