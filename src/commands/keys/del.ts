/** `kvorum del <key> [range_end --range]`: deletes a key, a range or a prefix. */

import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { DEL_FLAGS, offerToCancel, readDeletion } from './operations/deletion.ts';

export const command: Command = defineCommand({
  summary: 'delete a key, a range or a prefix',
  usage: ['[flags] <key>', '[flags] --range <key> <range_end>'],
  flags: DEL_FLAGS,
  examples: ['kvorum del app/mode', 'kvorum del app/ --prefix --prev-kv'],
  byteArguments: { start: 0 },
  keyCount: 2,
  run: async (argv, context) => {
    const isEtcdctl = context.isEtcdctl ?? false;
    const { key, options, warning } = readDeletion(commandArguments(argv), argv, isEtcdctl);
    const { client, printer, style } = await openInvocation(context, argv, 'delete');
    if (warning !== undefined) await offerToCancel(context, warning);
    const reply = await client.delete(key, options);
    printer.delete(reply, style);
  },
});
