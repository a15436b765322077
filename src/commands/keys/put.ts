/** `kvorum put <key> [value]`: writes a pair. Reads the value from stdin if it is omitted. */

import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { readInputValue } from '../line/input-value.ts';
import { PUT_FLAGS, readPut, VALUE_NEEDED } from './operations/put.ts';

/** Explains how to pass values that could be mistaken for a missing value. */
const VALUE_HINT = "use '' for an empty value, and -- before a value that starts with a dash";

const DETAILS = `\
Reads the value from stdin if it is omitted. Use '' for an empty value, and -- before a value \
that starts with a dash.`;

export const command: Command = defineCommand({
  summary: 'set the value of a key',
  usage: '[flags] <key> [value]',
  details: DETAILS,
  flags: PUT_FLAGS,
  examples: ['kvorum put app/mode blue', 'kvorum put app/hosts < /etc/hosts'],
  byteArguments: { start: 0 },
  keyCount: 1,
  run: async (argv, context) => {
    const { key, value, options } = readPut(commandArguments(argv), argv);
    const { client, printer, style } = await openInvocation(context, argv, 'put');
    const reply = await client.put(key, value ?? (await readInput(context)), options);
    printer.put(reply, style);
  },
});

async function readInput(context: CommandContext): Promise<Buffer> {
  const input = context.terminal.input;
  if (input === undefined)
    return rejectArguments('put command needs 2 arguments inside kvorum shell');
  const value = await readInputValue(input);
  // A failed command earlier in a pipeline also yields empty input, which must not blank the key.
  if (value.length === 0) rejectArguments(`${VALUE_NEEDED}; ${VALUE_HINT}`);
  return value;
}
