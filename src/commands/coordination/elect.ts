/** `kvorum elect <name> [value]`: campaigns and leads until interrupted; -l prints each leader. */

import type { Election } from '../../../include/recipes.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { createElection } from '../../client/recipes/election.ts';
import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, type Invocation, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, rejectArguments } from '../line/errors.ts';
import { whenAborted, withInterruptCleanup } from '../line/interrupts.ts';
import { checkingLeader } from '../line/leader-check.ts';
import { cancelled, readHeld } from './lock.ts';

const DETAILS = `\
Waits to be elected, prints the leader's key and value, and stays leader until Ctrl-C. The \
value is required unless --listen is set.`;

export const command: Command = defineCommand({
  summary: 'campaign in a leader election, or observe it',
  usage: '[flags] <name> [value]',
  details: DETAILS,
  flags: {
    listen: {
      alias: 'l',
      type: 'boolean',
      describe: 'observe the election and print each leader, instead of campaigning',
    },
  },
  examples: ['kvorum elect scheduler host-a', 'kvorum elect scheduler --listen'],
  byteArguments: { start: 0 },
  run: async (argv, context) => {
    const [name, value, ...rest] = commandArguments(argv);
    if (name === undefined || rest.length > 0) {
      const what = 'elect takes one election name argument and an optional proposal argument';
      return rejectArguments(what);
    }
    const isListening = argv.listen ?? false;
    if (isListening && value !== undefined) rejectArguments('proposal given but -l is set');
    if (!isListening && value === undefined) {
      rejectArguments('no proposal argument but -l not set');
    }
    const invocation = await openInvocation(
      context,
      argv,
      isListening ? 'observed' : 'range',
      'history',
    );
    const election = createElection(invocation.client, textToBytes(name));
    await withInterruptCleanup(context, (signal) =>
      value === undefined
        ? checkingLeader(context, invocation.client, () =>
            printLeaders(context, invocation, election, signal),
          )
        : lead(context, invocation, election, value, signal),
    );
  },
});

async function printLeaders(
  { terminal }: CommandContext,
  { printer, style }: Invocation,
  election: Election,
  signal: AbortSignal,
): Promise<void> {
  for await (const leader of election.observe({ signal })) {
    printer.observed(leader, style);
    await terminal.drained();
  }
}

async function lead(
  { terminal }: CommandContext,
  { client, printer, style }: Invocation,
  election: Election,
  value: string,
  signal: AbortSignal,
): Promise<void> {
  const campaign = election.campaign(textToBytes(value), { signal });
  const leadership = await campaign.catch((error: unknown) => {
    throw signal.aborted ? cancelled() : error;
  });
  try {
    printer.range(await readHeld(client, leadership.key, signal), style);
    terminal.flush();
    await whenAborted(AbortSignal.any([signal, leadership.lost]));
    if (!signal.aborted) throw new CommandError(ExitCode.Error, 'elect: session expired');
  } finally {
    if (!leadership.lost.aborted) await leadership.resign();
  }
}
