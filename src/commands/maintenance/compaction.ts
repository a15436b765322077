/** `kvorum compaction <revision>`: discards the history before the given revision. */

import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { parseInteger } from '../line/flag-values.ts';
import type { Flags } from '../line/settings.ts';

const COMPACTION_FLAGS = {
  physical: {
    type: 'boolean',
    describe: 'wait until the compacted revisions are removed from the store',
  },
} as const satisfies Flags;

export const command: Command = defineCommand({
  summary: 'discard the key history before a revision',
  usage: '[flags] <revision>',
  flags: COMPACTION_FLAGS,
  json: 'messages',
  examples: [
    'rev=$(kvorum get any -w fields | awk \'/"Revision"/ {print $3}\')',
    'kvorum compaction "$rev"',
  ],
  run: async (argv, context) => {
    const args = commandArguments(argv);
    if (args.length !== 1) rejectArguments('compaction command needs 1 argument');
    const revision = parseInteger(args[0] ?? '');
    const { client } = await openInvocation(context, argv, undefined);
    await client.compact(revision, { physical: argv.physical ?? false });
    context.terminal.write(`compacted revision ${revision}\n`);
  },
});
