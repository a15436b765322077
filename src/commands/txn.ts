/** `kvorum txn`: runs a transaction read from stdin, as a script or interactively. */

import type { CommandModule, InferredOptionTypes } from 'yargs';
import { commandArguments } from './line/arguments.ts';
import { type CommandContext, openInvocation } from './line/context.ts';
import { rejectArguments } from './line/errors.ts';
import { untilInterrupted } from './line/interrupts.ts';
import type { Flags } from './line/settings.ts';
import { readTransaction } from './txn/script.ts';

/** Flags of `kvorum txn`. */
export const TXN_FLAGS = {
  interactive: { alias: 'i', type: 'boolean', describe: 'say which part is to be typed' },
} as const satisfies Flags;

const USAGE = `$0 txn [flags]

Reads compares, operations on success and operations on failure, a blank line behind
each part:

  value("config") = "old"       target("key") op "value"; targets: value, version,
  mod("config") > "0"           mod, create, lease; ops: = != < >

  put config "new value"        get, put or del with their flags
  get config

  get config`;

/** Creates the `kvorum txn` command. */
export function txnCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof TXN_FLAGS>> {
  return {
    command: 'txn',
    describe: 'compare, then put, get and delete in one revision',
    builder: (yargs) => yargs.usage(USAGE).options(TXN_FLAGS),
    handler: async (argv) => {
      if (commandArguments(argv).length > 0) {
        rejectArguments('txn command does not accept argument');
      }
      const { terminal } = context;
      const { client, printer, style } = await openInvocation(context, argv, 'txn');
      const prompt = (text: string): void => {
        terminal.write(text);
        terminal.flush();
      };
      // In a piped `kvorum shell`, the lines after an invalid one would otherwise run as commands.
      const isPiped = terminal.input === undefined && context.interrupts === undefined;
      await untilInterrupted(context, async (signal) => {
        const transaction = await readTransaction({
          rest: isPiped ? 'skip' : 'leave',
          isEtcdctl: context.isEtcdctl ?? false,
          nextLine: () => terminal.nextLine(signal),
          ...(argv.interactive === true ? { prompt } : {}),
        });
        printer.txn(await client.txn(transaction), style);
      });
    },
  };
}
