/** `kvorum del <key> [range_end]`: deletes a key, a range or a prefix. */

import type { CommandModule, InferredOptionTypes } from 'yargs';
import { commandArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { DEL_FLAGS, readDeletion } from './operations/deletion.ts';

/** Creates the `kvorum del` command. */
export function delCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof DEL_FLAGS>> {
  return {
    command: 'del',
    describe: 'delete a key, a range or a prefix',
    builder: (yargs) =>
      yargs
        .usage('$0 del [flags] <key> [range_end]')
        .options(DEL_FLAGS)
        .example('$0 del app/mode', '')
        .example('$0 del app/ --prefix --prev-kv', ''),
    handler: async (argv) => {
      const { key, options } = readDeletion(commandArguments(argv), argv);
      const { client, printer, style } = await openInvocation(context, argv, 'delete');
      const reply = await client.delete(key, options);
      printer.delete(reply, style);
    },
  };
}
