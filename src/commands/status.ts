/** `kvorum status`: prints the status of all nodes in one table. */

import type { CommandModule } from 'yargs';
import { discoverNodes } from '../client/operations/discovery.ts';
import { rejectPositionals } from './line/arguments.ts';
import { type CommandContext, openInvocation } from './line/context.ts';
import { ExitCode, ReportedFailure } from './line/errors.ts';
import { textFormat } from './line/settings.ts';
import { printClusterStatus } from './printers/cluster-status.ts';

/** Creates the `kvorum status` command. */
export function statusCommand(context: CommandContext): CommandModule {
  return {
    command: 'status',
    describe: 'show every node of the cluster',
    builder: (yargs) =>
      yargs.usage('$0 status [flags]\n\nAsks every endpoint, and every node that those know of.'),
    handler: async (argv) => {
      rejectPositionals(argv);
      const { client, settings } = await openInvocation(context, argv, undefined);
      const format = textFormat(settings.format);
      const nodes = await discoverNodes(client);
      printClusterStatus(context.terminal.write, format, nodes);
      if (nodes.some((node) => node.status === undefined)) {
        for (const { error } of nodes) {
          if (error !== '') context.terminal.writeError(`${error}\n`);
        }
        throw new ReportedFailure(ExitCode.Error);
      }
    },
  };
}
