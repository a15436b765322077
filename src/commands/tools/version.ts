/** `kvorum version`: prints the release, protocol and Node.js versions. */

import type { CommandModule } from 'yargs';
import { RELEASE } from '../../../include/release.ts';
import { PROTOCOL_VERSION } from '../../../include/rpc.ts';
import { rejectPositionals } from '../line/arguments.ts';
import type { CommandContext } from '../line/context.ts';

/** Creates the `kvorum version` command. */
export function versionCommand(context: CommandContext): CommandModule {
  return {
    command: 'version',
    describe: 'print the kvorum, protocol and Node.js versions',
    builder: (yargs) => yargs.usage('$0 version').example('$0 version', ''),
    handler: (argv) => {
      rejectPositionals(argv);
      context.terminal.write(`kvorum version: ${RELEASE}\n`);
      context.terminal.write(`protocol version: ${PROTOCOL_VERSION}\n`);
      context.terminal.write(`node version: ${process.versions.node}\n`);
    },
  };
}
