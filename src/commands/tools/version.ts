/** `kvorum version`: prints the release, protocol and Node.js versions. */

import { RELEASE } from '../../../include/release.ts';
import { PROTOCOL_VERSION } from '../../../include/rpc.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';

export const command: Command = defineCommand({
  summary: 'print the kvorum, protocol and Node.js versions',
  isOffline: true,
  usage: '',
  json: 'messages',
  examples: ['kvorum version'],
  run: (argv, context) => {
    rejectPositionals(argv);
    context.terminal.write(`kvorum version: ${RELEASE}\n`);
    context.terminal.write(`protocol version: ${PROTOCOL_VERSION}\n`);
    context.terminal.write(`node version: ${process.versions.node}\n`);
  },
});
