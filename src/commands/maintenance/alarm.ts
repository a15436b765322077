/** `kvorum alarm list|disarm`: lists and clears the alarms that members have raised. */

import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';

const alarmListCommand = defineCommand({
  summary: 'list the active alarms',
  usage: '[flags]',
  examples: ['kvorum alarm list'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2, 'alarm list command accepts no arguments');
    const { client, printer } = await openInvocation(context, argv, 'alarms');
    printer.alarms(await client.alarms());
  },
});

const alarmDisarmCommand = defineCommand({
  summary: 'clear all active alarms and print them',
  usage: '[flags]',
  examples: ['kvorum alarm disarm'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2, 'alarm disarm command accepts no arguments');
    const { client, printer } = await openInvocation(context, argv, 'alarms');
    const raised = await client.alarms();
    const disarmed = await Promise.all(raised.alarms.map((alarm) => client.disarmAlarm(alarm)));
    printer.alarms({ ...raised, stalled: [], alarms: disarmed.flatMap(({ alarms }) => alarms) });
  },
});

export const command: Command = defineCommand({
  summary: 'list and disarm alarms',
  usage: '<command>',
  examples: ['kvorum alarm list'],
  subcommands: { list: alarmListCommand, disarm: alarmDisarmCommand },
});
