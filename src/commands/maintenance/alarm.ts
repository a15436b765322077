/** `kvorum alarm list|disarm`: lists and clears the alarms that members have raised. */

import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';

const alarmListCommand = defineCommand({
  summary: 'list the active alarms',
  usage: '[flags]',
  examples: ['kvorum alarm list'],
  run: async (argv, context) => {
    rejectAnyArguments(argv, 'list');
    const { client, printer } = await openInvocation(context, argv, 'alarms');
    printer.alarms(await client.alarms());
  },
});

const alarmDisarmCommand = defineCommand({
  summary: 'clear all active alarms and print them',
  usage: '[flags]',
  examples: ['kvorum alarm disarm'],
  run: async (argv, context) => {
    rejectAnyArguments(argv, 'disarm');
    const { client, printer } = await openInvocation(context, argv, 'alarms');
    const raised = await client.alarms();
    const disarmed = await Promise.all(raised.alarms.map((alarm) => client.disarmAlarm(alarm)));
    printer.alarms({ ...raised, stalled: [], alarms: disarmed.flatMap(({ alarms }) => alarms) });
  },
});

function rejectAnyArguments(argv: Parameters<typeof commandArguments>[0], command: string): void {
  if (commandArguments(argv, 2).length === 0) return;
  rejectArguments(`alarm ${command} command accepts no arguments`);
}

export const command: Command = defineCommand({
  summary: 'list and disarm alarms',
  usage: '<command>',
  examples: ['kvorum alarm list'],
  subcommands: { list: alarmListCommand, disarm: alarmDisarmCommand },
});
