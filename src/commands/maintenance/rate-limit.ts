/** `kvorum rate-limit set|list|delete`: limits the load of a user or on a prefix. */

import type { RateLimitTarget } from '../../../include/client.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { commandArguments, type ParsedArguments, rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { byteSizeFlag, countFlag } from '../line/flag-values.ts';
import { checkText } from '../line/process-input.ts';
import { warnOfUnknownUser } from '../line/unknown-names.ts';
import { LIST_FLAGS, listLimits, warnOfDroppedLevels } from './limit-lists.ts';

const USAGE = ['[flags] user <name>', '[flags] prefix <prefix>'];

const setCommand = defineCommand({
  summary: 'create a rate limit, or replace all its levels',
  usage: USAGE,
  details: 'Each member applies the limit to its own clients separately. A level of 0 is not set.',
  flags: {
    requests: {
      type: 'string',
      coerce: countFlag('requests'),
      describe: 'maximum requests per second on each member',
    },
    bytes: {
      type: 'string',
      coerce: byteSizeFlag('bytes'),
      describe: 'maximum bytes per second on each member, such as 10MB',
    },
    watches: {
      type: 'string',
      coerce: countFlag('watches'),
      describe: 'maximum open watches on each member',
    },
    'log-only': {
      type: 'boolean',
      describe: 'log and count requests above the limit, but serve them',
    },
  },
  examples: [
    'kvorum rate-limit set user batch --requests 200 --watches 50',
    'kvorum rate-limit set prefix app/ --bytes 5MB --log-only',
  ],
  run: async (argv, context) => {
    const target = readTarget(argv);
    const { client, printer } = await openInvocation(context, argv, 'limitChanged');
    const [scope, name] = 'user' in target ? ['user', target.user] : ['prefix', target.prefix];
    const before = (await client.quotas()).rateLimits.find(
      (each) => each.scope === scope && each.target.equals(Buffer.from(name)),
    );
    const reply = await client.setRateLimit(target, {
      requestsPerSecond: argv.requests ?? 0,
      bytesPerSecond: argv.bytes ?? 0,
      watchesMax: argv.watches ?? 0,
      isLogOnly: argv.logOnly ?? false,
    });
    printer.limitChanged(reply, 'Rate limit set', target);
    warnOfDroppedLevels(context.terminal, argv, {
      requests: before?.requestsPerSecond,
      bytes: before?.bytesPerSecond,
      watches: before?.watchesMax,
      'log-only': before?.isLogOnly,
    });
    if ('user' in target) await warnOfUnknownUser(context.terminal, client, target.user);
  },
});

const listCommand = defineCommand({
  summary: 'list the rate limits that the user may see',
  usage: '[flags]',
  flags: LIST_FLAGS,
  examples: ['kvorum rate-limit list'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2);
    const { client, printer } = await openInvocation(context, argv, 'rateLimitList');
    printer.rateLimitList(await listLimits(client, argv.ids));
  },
});

const deleteCommand = defineCommand({
  summary: 'delete a rate limit',
  usage: USAGE,
  examples: ['kvorum rate-limit delete user batch'],
  run: async (argv, context) => {
    const target = readTarget(argv);
    const { client, printer } = await openInvocation(context, argv, 'limitChanged');
    printer.limitChanged(await client.deleteRateLimit(target), 'Rate limit deleted', target);
  },
});

function readTarget(argv: ParsedArguments): RateLimitTarget {
  const [scope, name, ...more] = commandArguments(argv, 2);
  if (name === undefined || more.length > 0 || (scope !== 'user' && scope !== 'prefix')) {
    return rejectArguments(
      `rate-limit ${argv._[1]} needs "user NAME" or "prefix PREFIX" as arguments`,
    );
  }
  if (scope === 'prefix') return { prefix: textToBytes(name) };
  checkText([name]);
  return { user: name };
}

export const command: Command = defineCommand({
  summary: 'limit the requests, bytes and watches of a user or prefix',
  usage: '<command>',
  examples: ['kvorum rate-limit set user batch --requests 200', 'kvorum rate-limit list'],
  byteArguments: { start: 2 },
  subcommands: { set: setCommand, list: listCommand, delete: deleteCommand },
});
