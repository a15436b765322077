/** `kvorum compaction <revision>`: discards the history before the given revision. */

import { onlyArgument } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { parseInteger } from '../line/flag-values.ts';
import { showTask } from '../terminal/task-progress.ts';

export const command: Command = defineCommand({
  summary: 'discard the key history before a revision',
  usage: '[flags] <revision>',
  flags: {
    physical: {
      type: 'boolean',
      describe: 'wait until the revisions are removed, unless a list needs them',
    },
  },
  json: 'messages',
  examples: [
    'rev=$(kvorum get any -w fields | awk \'/"Revision"/ {print $3}\')',
    'kvorum compaction "$rev"',
  ],
  run: async (argv, context) => {
    const revision = parseInteger(onlyArgument(argv, 1, 'compaction command needs 1 argument'));
    const { client } = await openInvocation(context, argv, undefined);
    const stop = showTask(client, context.terminal, 'compaction');
    await client.compact(revision, { physical: argv.physical ?? false }).finally(stop);
    context.terminal.write(`compacted revision ${revision}\n`);
  },
});
