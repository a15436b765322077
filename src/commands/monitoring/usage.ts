/** `kvorum usage`: shows which prefixes and keys use the most space. */

import type { UsageOrder } from '../../../include/client.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { USAGE_DEFAULTS } from '../../client/operations/usage.ts';
import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { countFlag } from '../line/flag-values.ts';
import { withInterruptCleanup } from '../line/interrupts.ts';
import { warnOfNoMatch } from '../line/unknown-names.ts';
import { KEYS, Progress, ProgressLine } from '../terminal/progress-line.ts';

export const command: Command = defineCommand({
  summary: 'show which prefixes and keys use the most space, like du',
  usage: '[flags] [prefix]',
  details:
    'Each prefix includes the prefixes below it. Live bytes are those of the current keys and ' +
    'values. History bytes are those of older versions and deleted keys, which a compaction ' +
    'frees.\n\nOne member scans its keys in small steps, and keeps serving. It needs no quorum.',
  flags: {
    depth: {
      type: 'string',
      coerce: countFlag('depth'),
      defaultDescription: String(USAGE_DEFAULTS.depth),
      describe: 'number of prefix levels to report',
    },
    separator: {
      type: 'string',
      defaultDescription: USAGE_DEFAULTS.separator,
      describe: 'character that ends a prefix level',
    },
    'sort-by': {
      type: 'string',
      defaultDescription: USAGE_DEFAULTS.sortBy,
      describe: 'rank prefixes by bytes (live and history), keys or history',
    },
    limit: {
      type: 'string',
      coerce: countFlag('limit'),
      defaultDescription: String(USAGE_DEFAULTS.limit),
      describe: 'number of prefixes to list',
    },
    largest: {
      type: 'string',
      coerce: countFlag('largest'),
      defaultDescription: String(USAGE_DEFAULTS.largest),
      describe: 'number of largest keys to list',
    },
  },
  examples: ['kvorum usage', 'kvorum usage /registry/ --depth 1 --sort-by keys'],
  byteArguments: { start: 0 },
  keyCount: 1,
  run: async (argv, context) => {
    const [prefix = '', ...more] = commandArguments(argv);
    if (more.length > 0) rejectArguments('usage command accepts at most one prefix as argument');
    const { depth, separator, limit, largest } = argv;
    const sortBy = argv.sortBy as UsageOrder | undefined;
    const { client, printer } = await openInvocation(context, argv, 'usage');
    const line = new ProgressLine(context.terminal);
    const progress = new Progress(line);
    await withInterruptCleanup(context, async (signal) => {
      const scan = client.usage(textToBytes(prefix), {
        depth,
        separator,
        sortBy,
        limit,
        largest,
        signal,
        onProgress: ({ total }) => progress.show(total.keys, undefined, KEYS),
      });
      const report = await scan.finally(() => line.clear());
      printer.usage(report);
      if (report.total.keys + report.total.historyBytes === 0) {
        warnOfNoMatch(context.terminal, 'no key has the prefix', prefix);
      }
    });
  },
});
