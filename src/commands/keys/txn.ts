/** `kvorum txn`: runs a transaction read from stdin, as a script or interactively. */

import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { untilInterrupted } from '../line/interrupts.ts';
import { isTtyStream, type Terminal } from '../terminal/terminal.ts';
import { offerToCancel } from './operations/deletion.ts';
import { readTransaction } from './txn/script.ts';

/** How long to wait for more of a complete script. A program may keep stdin open for the result. */
const IDLE_MS = 500;

const DETAILS = `\
Reads three sections from stdin, each ended by a blank line: the comparisons, the operations to \
run if all comparisons succeed, and the operations to run otherwise. Text after the third \
blank line is an error.

A comparison is target("key") op "value", such as mod("config") > "0". The target is value, \
version, mod, create or lease, and op is =, !=, < or >. An operation is a get, put or del \
command with its flags, such as put config "new value".`;

export const command: Command = defineCommand({
  summary: 'run an atomic transaction read from stdin',
  usage: '[flags]',
  details: DETAILS,
  flags: {
    interactive: {
      alias: 'i',
      type: 'boolean',
      describe: 'prompt for each section of the transaction',
    },
  },
  examples: [
    'printf \'version("a") = "0"\\n\\nput a 1\\n\\nget a\\n\\n\' | kvorum txn',
    'kvorum txn --interactive',
  ],
  run: async (argv, context) => {
    rejectPositionals(argv, 1, 'txn command does not accept argument');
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
      const warnings: string[] = [];
      const transaction = await readTransaction({
        rest: isPiped ? 'skip' : 'leave',
        isEtcdctl: context.isEtcdctl ?? false,
        nextLine: () => terminal.nextLine(signal),
        onUnconfirmed: (warning) => warnings.push(warning),
        ...(isScript ? { nextExtraLine: () => nextLineOrIdle(terminal, signal) } : {}),
        ...(argv.interactive === true ? { prompt } : {}),
      });
      for (const warning of warnings) await offerToCancel(context, warning);
      printer.txn(await client.txn(transaction), style);
    });
  },
});

/** Returns the next line, or undefined if the input ends or stays idle. */
async function nextLineOrIdle(terminal: Terminal, signal: AbortSignal) {
  const idle = new AbortController();
  const timer = setTimeout(() => idle.abort(), IDLE_MS);
  try {
    return await terminal.nextLine(idle.signal);
  } catch (error) {
    if (idle.signal.aborted) return undefined;
    throw error;
  } finally {
    clearTimeout(timer);
    signal.throwIfAborted();
  }
}
