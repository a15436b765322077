/** `kvorum alarm list|disarm`: lists and clears the alarms that members have raised. */

import type { Argv, CommandModule } from 'yargs';
import { commandArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { rejectSubcommand } from '../line/subcommands.ts';

/** Creates the `kvorum alarm` command. */
export function alarmCommand(context: CommandContext): CommandModule {
  return {
    command: 'alarm',
    describe: 'list and disarm alarms',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 alarm <command>')
        .example('$0 alarm list', '')
        .command(alarmListCommand(context))
        .command(alarmDisarmCommand(context)),
    handler: (argv) => rejectSubcommand(argv, 'alarm', ['list', 'disarm']),
  };
}

function alarmListCommand(context: CommandContext): CommandModule {
  return {
    command: 'list',
    describe: 'list the active alarms',
    builder: (yargs) => yargs.usage('$0 alarm list [flags]').example('$0 alarm list', ''),
    handler: async (argv) => {
      rejectAnyArguments(argv, 'list');
      const { client, printer } = await openInvocation(context, argv, 'alarms');
      printer.alarms(await client.alarms());
    },
  };
}

function alarmDisarmCommand(context: CommandContext): CommandModule {
  return {
    command: 'disarm',
    describe: 'clear all active alarms and print them',
    builder: (yargs) => yargs.usage('$0 alarm disarm [flags]').example('$0 alarm disarm', ''),
    handler: async (argv) => {
      rejectAnyArguments(argv, 'disarm');
      const { client, printer } = await openInvocation(context, argv, 'alarms');
      const raised = await client.alarms();
      const disarmed = await Promise.all(raised.alarms.map((alarm) => client.disarmAlarm(alarm)));
      printer.alarms({ ...raised, stalled: [], alarms: disarmed.flatMap(({ alarms }) => alarms) });
    },
  };
}

function rejectAnyArguments(argv: Parameters<typeof commandArguments>[0], command: string): void {
  if (commandArguments(argv, 2).length === 0) return;
  rejectArguments(`alarm ${command} command accepts no arguments`);
}
