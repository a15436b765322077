/** `kvorum clients`: finds the clients that cause load, and disconnects or blocks them. */

import type { ClientSelector } from '../../../include/client.ts';
import { CLIENT_SELECTORS, type ClientPart, type MissingMember } from '../../../include/clients.ts';
import { formatGoDuration } from '../../base/go-duration.ts';
import { messageLine } from '../../base/printable.ts';
import { commandArguments, type ParsedArguments, rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, rejectArguments } from '../line/errors.ts';
import { countFlag, durationFlag, TAKES } from '../line/flag-values.ts';
import type { Flags } from '../line/settings.ts';
import { warnOfNoMatch, warnOfUnknownUser } from '../line/unknown-names.ts';
import { hexId } from '../printers/printer.ts';

const COUNT = { ...TAKES.text, valueType: 'int' } as const;

const LIST_FLAGS = {
  'of-user': { ...TAKES.text, describe: 'show only this user' },
  address: { ...TAKES.text, describe: 'show only this IP address' },
  prefix: { ...TAKES.text, describe: 'show only keys with this prefix' },
  limit: {
    ...COUNT,
    describe: 'maximum rows per table',
    default: '10',
    coerce: countFlag('limit'),
  },
} as const satisfies Flags;

/** The flag that `kvorum top` shares. */
export const DEPTH_FLAGS = {
  depth: {
    ...COUNT,
    describe: 'path segments by which keys are grouped into prefixes',
    default: '2',
    coerce: countFlag('depth'),
  },
} as const satisfies Flags;

const LOAD_FLAGS = { ...LIST_FLAGS, ...DEPTH_FLAGS };

/** Describes the members that a result does not cover, one per line. */
export function describeMissing(missing: readonly MissingMember[]): string {
  return missing
    .map(({ nodeId, reason }) => `Member ${hexId(nodeId)} is left out: ${reason}\n`)
    .join('');
}

function listCommand(
  part: ClientPart,
  flags: Partial<typeof LOAD_FLAGS>,
  summary: string,
  ...examples: string[]
): Command {
  return defineCommand({
    summary,
    usage: '[flags]',
    flags: flags as typeof LOAD_FLAGS,
    examples,
    run: async (argv, context) => {
      rejectPositionals(argv, 2);
      const { 'of-user': user, address, prefix, depth, limit } = argv;
      const { client, printer } = await openInvocation(context, argv, 'clients');
      const report = await client.clients({ parts: [part], user, address, prefix, depth, limit });
      printer.clients(report, part);
      await warnOfUnknownUser(context.terminal, client, user);
      const filters = Object.entries({ address, prefix }).filter(([, name]) => name);
      if (report[part === 'load' ? 'callers' : part].length === 0 && filters.length > 0) {
        const named = filters.map(([flag, name]) => `--${flag} ${JSON.stringify(name)}`);
        context.terminal.writeError(
          messageLine(`Warning: nothing matches ${named.join(' with ')}`),
        );
      }
      context.terminal.writeError(describeMissing(report.missing));
    },
  });
}

/** Reads arguments such as `user alice`. The client rejects a connection where it cannot apply. */
function readSelector(argv: ParsedArguments): { selector: ClientSelector; named: string } {
  const [word, name, ...more] = commandArguments(argv, 2);
  const by = CLIENT_SELECTORS.find((each) => each === word);
  if (by === undefined || name === undefined || more.length > 0) {
    rejectArguments(`clients ${argv._[1]} needs two arguments, such as: address 10.0.0.7`);
  }
  return { selector: { [by]: name } as ClientSelector, named: `${by} ${name}` };
}

function failIfMissing(context: CommandContext, missing: readonly MissingMember[]): void {
  if (missing.length === 0) return;
  context.terminal.writeError(describeMissing(missing));
  throw new CommandError(ExitCode.Error, 'not all members confirmed: repeat when they are back');
}

const connections = (count: number): string => `${count} connection${count === 1 ? '' : 's'}`;

const disconnectCommand = defineCommand({
  summary: 'close client connections on all members',
  usage: ['user <name>', 'address <ip>', 'connection <id>'],
  examples: ['kvorum clients disconnect connection 2-17  # an ID printed by clients list'],
  run: async (argv, context) => {
    const { selector } = readSelector(argv);
    const { client, printer } = await openInvocation(context, argv, 'clientControl');
    const reply = await client.disconnectClients(selector);
    printer.clientControl(reply, `Closed ${connections(reply.disconnected)}`);
    if ('user' in selector) await warnOfUnknownUser(context.terminal, client, selector.user);
    else if (reply.disconnected === 0) {
      const [by, name] = commandArguments(argv, 2);
      warnOfNoMatch(context.terminal, `no client has the ${by}`, name);
    }
    failIfMissing(context, reply.missing);
  },
});

const BLOCK_USAGE = ['user <name>', 'address <ip>'];

const blockCommand = defineCommand({
  summary: 'disconnect clients and reject their requests for a time',
  usage: BLOCK_USAGE,
  details:
    'Administration, health checks and users with the root role are never blocked. ' +
    'A member forgets its blocks when it restarts.',
  flags: {
    for: {
      ...TAKES.duration,
      describe: 'how long the block lasts, up to 24h',
      default: '10m',
      coerce: durationFlag('for'),
    },
  },
  examples: ['kvorum clients block address 10.0.0.7 --for 30m'],
  run: async (argv, context) => {
    const { selector, named } = readSelector(argv);
    const { client, printer } = await openInvocation(context, argv, 'clientControl');
    const seconds = Math.ceil(argv.for / 1_000);
    const reply = await client.blockClients(selector, seconds);
    const done = `Blocked ${named} for ${formatGoDuration(seconds * 1_000)}`;
    printer.clientControl(reply, `${done}, and closed ${connections(reply.disconnected)}`);
    if ('user' in selector) await warnOfUnknownUser(context.terminal, client, selector.user);
    failIfMissing(context, reply.missing);
  },
});

const unblockCommand = defineCommand({
  summary: 'end a block early',
  usage: BLOCK_USAGE,
  examples: ['kvorum clients unblock address 10.0.0.7'],
  run: async (argv, context) => {
    const { selector, named } = readSelector(argv);
    const { client, printer } = await openInvocation(context, argv, 'clientControl');
    const reply = await client.unblockClients(selector);
    if (reply.wasBlocked) printer.clientControl(reply, `Unblocked ${named}`);
    failIfMissing(context, reply.missing);
    if (reply.wasBlocked) return;
    throw new CommandError(ExitCode.Error, `${named} is not blocked: see kvorum clients blocks`);
  },
});

export const command: Command = defineCommand({
  summary: 'find the clients that cause load, and disconnect or block them',
  usage: '<command>',
  examples: ['kvorum clients load'],
  subcommands: {
    load: listCommand(
      'load',
      LOAD_FLAGS,
      'show the heaviest prefixes, users and addresses',
      'kvorum clients load',
      'kvorum clients load --prefix /registry/configmaps/ --depth 3',
    ),
    list: listCommand(
      'connections',
      LOAD_FLAGS,
      'list connections, those with the most requests first',
      'kvorum clients list --address 10.0.0.7',
    ),
    watches: listCommand(
      'watches',
      LIST_FLAGS,
      'list watches, those that lag most first',
      'kvorum clients watches --of-user alice',
    ),
    slow: listCommand(
      'slowRequests',
      LIST_FLAGS,
      'list recent slow requests, the newest first',
      'kvorum clients slow --limit 50',
    ),
    disconnect: disconnectCommand,
    block: blockCommand,
    unblock: unblockCommand,
    blocks: listCommand('blocks', {}, 'list blocked users and addresses', 'kvorum clients blocks'),
  },
});
