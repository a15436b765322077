/** `kvorum log-level`: changes the log level of running nodes until they restart. */

import { LOG_LEVELS } from '../../../include/log.ts';
import { messageOf } from '../../base/errors.ts';
import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { ExitCode, ReportedFailure, rejectArguments } from '../line/errors.ts';
import { chooseEndpoints, ENDPOINT_FLAGS, targetOf } from './endpoint.ts';

export const command: Command = defineCommand({
  summary: 'change the log level of running nodes until they restart',
  usage: `<${LOG_LEVELS.join('|')}> [--cluster]`,
  flags: ENDPOINT_FLAGS,
  json: 'messages',
  examples: ['kvorum log-level debug --cluster'],
  run: async (argv, context) => {
    const [word, ...more] = commandArguments(argv);
    const level = LOG_LEVELS.find((each) => each === word);
    if (level === undefined || more.length > 0) {
      rejectArguments(`log-level command needs one of ${LOG_LEVELS.join(', ')}`);
    }
    const invocation = await openInvocation(context, argv, undefined, targetOf(argv));
    const { client } = invocation;
    const endpoints = await chooseEndpoints(invocation, argv.cluster ?? false);
    let failedCount = 0;
    for (const endpoint of endpoints) {
      try {
        await client.setLogLevel(level, { endpoint });
        context.terminal.write(`${endpoint}: log level set to ${level}\n`);
      } catch (failure) {
        failedCount += 1;
        const reason = messageOf(failure);
        context.terminal.writeError(`Failed to set the log level of ${endpoint} (${reason})\n`);
      }
    }
    if (failedCount > 0) throw new ReportedFailure(ExitCode.Error);
  },
});
