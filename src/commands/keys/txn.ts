/** `kvorum txn`: runs a transaction read from stdin, as a script or interactively. */

import type { CommandModule, InferredOptionTypes } from 'yargs';
import { commandArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { untilInterrupted } from '../line/interrupts.ts';
import type { Flags } from '../line/settings.ts';
import { isTtyStream, type Terminal } from '../terminal/terminal.ts';
import { readTransaction } from './txn/script.ts';

/** Flags of `kvorum txn`. */
export const TXN_FLAGS = {
  interactive: {
    alias: 'i',
    type: 'boolean',
    describe: 'prompt for each section of the transaction',
  },
} as const satisfies Flags;

/** How long to wait for more of a complete script. A program may keep stdin open for the result. */
const IDLE_MS = 500;

const USAGE = `$0 txn [flags]

Reads three sections from stdin, each ended by a blank line: the comparisons, the operations to \
run if all comparisons succeed, and the operations to run otherwise. Text after the third \
blank line is an error.

A comparison is target("key") op "value", such as mod("config") > "0". The target is value, \
version, mod, create or lease, and op is =, !=, < or >. An operation is a get, put or del \
command with its flags, such as put config "new value".`;

/** Creates the `kvorum txn` command. */
export function txnCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof TXN_FLAGS>> {
  return {
    command: 'txn',
    describe: 'run an atomic transaction read from stdin',
    builder: (yargs) =>
      yargs
        .usage(USAGE)
        .options(TXN_FLAGS)
        .example('printf \'version("a") = "0"\\n\\nput a 1\\n\\nget a\\n\\n\' | $0 txn', '')
        .example('$0 txn --interactive', ''),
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
      const isScript = terminal.input !== undefined && !isTtyStream(terminal.input);
      await untilInterrupted(context, async (signal) => {
        const transaction = await readTransaction({
          rest: isPiped ? 'skip' : 'leave',
          isEtcdctl: context.isEtcdctl ?? false,
          nextLine: () => terminal.nextLine(signal),
          onWarning: (text) => terminal.writeError(`Warning: ${text}\n`),
          ...(isScript ? { nextExtraLine: () => nextLineOrIdle(terminal, signal) } : {}),
          ...(argv.interactive === true ? { prompt } : {}),
        });
        printer.txn(await client.txn(transaction), style);
      });
    },
  };
}

/** Returns the next line, or undefined if the input ends or stays idle. */
async function nextLineOrIdle(terminal: Terminal, signal: AbortSignal) {
  const idle = new AbortController();
  const timer = setTimeout(() => idle.abort(), IDLE_MS);
  const line = await terminal.nextLine(idle.signal).catch(() => undefined);
  clearTimeout(timer);
  signal.throwIfAborted();
  return line;
}
