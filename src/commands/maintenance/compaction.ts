/** `kvorum compaction <revision>`: discards the history before the given revision. */

import type { CommandModule, InferredOptionTypes } from 'yargs';
import { commandArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { parseInteger } from '../line/flag-values.ts';
import type { Flags } from '../line/settings.ts';

/** Flags of `kvorum compaction`. */
export const COMPACTION_FLAGS = {
  physical: {
    type: 'boolean',
    describe: 'wait until the compacted revisions are removed from the store',
  },
} as const satisfies Flags;

/** Creates the `kvorum compaction` command. */
export function compactionCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof COMPACTION_FLAGS>> {
  return {
    command: 'compaction',
    aliases: 'compact',
    describe: 'discard the key history before a revision',
    builder: (yargs) =>
      yargs
        .usage('$0 compaction [flags] <revision>')
        .options(COMPACTION_FLAGS)
        .example('rev=$($0 get any -w fields | awk \'/"Revision"/ {print $3}\')', '')
        .example('$0 compaction "$rev"', ''),
    handler: async (argv) => {
      const args = commandArguments(argv);
      if (args.length !== 1) rejectArguments('compaction command needs 1 argument');
      const revision = parseInteger(args[0] ?? '');
      const { client } = await openInvocation(context, argv, undefined);
      await client.compact(revision, { physical: argv.physical ?? false });
      context.terminal.write(`compacted revision ${revision}\n`);
    },
  };
}
