/** `kvorum del <key> [range_end]`: deletes a key, a range or a prefix. */

import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { DEL_FLAGS, readDeletion } from './operations/deletion.ts';

export const command: Command = defineCommand({
  summary: 'delete a key, a range or a prefix',
  usage: '[flags] <key> [range_end]',
  flags: DEL_FLAGS,
  examples: ['kvorum del app/mode', 'kvorum del app/ --prefix --prev-kv'],
  byteArguments: { start: 0 },
  keyCount: 2,
  run: async (argv, context) => {
    const { key, options } = readDeletion(commandArguments(argv), argv);
    const { client, printer, style } = await openInvocation(context, argv, 'delete');
    const reply = await client.delete(key, options);
    printer.delete(reply, style);
  },
});
