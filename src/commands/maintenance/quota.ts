/** `kvorum quota set|list|delete`: limits the keys and bytes under a prefix. */

import { textToBytes } from '../../base/byte-text.ts';
import { onlyArgument, type ParsedArguments, rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { byteSizeFlag, countFlag } from '../line/flag-values.ts';
import { withInterruptCleanup } from '../line/interrupts.ts';
import { ProgressLine } from '../terminal/progress-line.ts';
import { LIST_FLAGS, listLimits, warnOfDroppedLevels } from './limit-lists.ts';

const setCommand = defineCommand({
  summary: 'create the quota of a prefix, or replace all its levels',
  usage: '[flags] <prefix>',
  details:
    'A new quota first counts the existing keys in the background. The command waits until the ' +
    'quota is enforced, and the count continues if it is interrupted. A level of 0 is not set.',
  flags: {
    keys: {
      type: 'string',
      coerce: countFlag('keys'),
      describe: 'reject writes that raise the number of keys above this',
    },
    bytes: {
      type: 'string',
      coerce: byteSizeFlag('bytes'),
      describe: 'reject writes that raise the size of keys and values above this, such as 500MB',
    },
    'soft-keys': {
      type: 'string',
      coerce: countFlag('soft-keys'),
      describe: 'warn above this number of keys',
    },
    'soft-bytes': {
      type: 'string',
      coerce: byteSizeFlag('soft-bytes'),
      describe: 'warn above this size of keys and values',
    },
    'log-only': {
      type: 'boolean',
      describe: 'log and count writes above the quota, but accept them',
    },
  },
  examples: [
    'kvorum quota set app/ --keys 10000 --soft-keys 8000',
    'kvorum quota set app/ --bytes 500MB --log-only',
  ],
  keyCount: 1,
  run: async (argv, context) => {
    const prefix = readPrefix(argv);
    const { keys: hardKeys = 0, bytes: hardBytes = 0, softKeys = 0, softBytes = 0 } = argv;
    const levels = { hardKeys, hardBytes, softKeys, softBytes, isLogOnly: argv.logOnly ?? false };
    const { client, printer } = await openInvocation(context, argv, 'limitChanged');
    const before = (await client.quotas()).quotas.find((each) => each.prefix.equals(prefix));
    const line = new ProgressLine(context.terminal);
    await withInterruptCleanup(context, async (signal) => {
      const setting = client.setQuota(prefix, levels, {
        signal,
        onProgress: ({ usedKeys }) => line.isTty && line.show(`counting keys: ${usedKeys}`),
      });
      printer.limitChanged(await setting.finally(() => line.clear()), 'Quota set', { prefix });
    });
    warnOfDroppedLevels(context.terminal, argv, {
      keys: before?.hardKeys,
      bytes: before?.hardBytes,
      'soft-keys': before?.softKeys,
      'soft-bytes': before?.softBytes,
      'log-only': before?.isLogOnly,
    });
  },
});

const listCommand = defineCommand({
  summary: 'list the quotas that the user may see, with their usage',
  usage: '[flags]',
  flags: LIST_FLAGS,
  examples: ['kvorum quota list'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2);
    const { client, printer } = await openInvocation(context, argv, 'quotaList');
    printer.quotaList(await listLimits(client, argv.ids));
  },
});

const deleteCommand = defineCommand({
  summary: 'delete the quota of a prefix, and keep its keys',
  usage: '[flags] <prefix>',
  examples: ['kvorum quota delete app/'],
  keyCount: 1,
  run: async (argv, context) => {
    const prefix = readPrefix(argv);
    const { client, printer } = await openInvocation(context, argv, 'limitChanged');
    printer.limitChanged(await client.deleteQuota(prefix), 'Quota deleted', { prefix });
  },
});

function readPrefix(argv: ParsedArguments): Buffer {
  const fault = `quota ${argv._[1]} needs one prefix as argument; "" covers all keys`;
  return textToBytes(onlyArgument(argv, 2, fault));
}

export const command: Command = defineCommand({
  summary: 'limit the keys and bytes under a prefix',
  usage: '<command>',
  examples: ['kvorum quota set app/ --keys 10000 --bytes 500MB', 'kvorum quota list'],
  byteArguments: { start: 1 },
  subcommands: { set: setCommand, list: listCommand, delete: deleteCommand },
});
