/**
 * `kvorum defrag`: a no-op, because the store reuses free pages while it runs. Prints etcdctl's
 * output on stdout and the amount of free space on stderr.
 */

import type { CommandModule, InferredOptionTypes } from 'yargs';
import { KvorumError } from '../../include/rpc.ts';
import { formatByteSize } from '../base/byte-size.ts';
import { chooseEndpoints, ENDPOINT_FLAGS, targetOf } from './endpoint.ts';
import { rejectPositionals } from './line/arguments.ts';
import { type CommandContext, openInvocation } from './line/context.ts';
import { ExitCode, ReportedFailure } from './line/errors.ts';
import type { Flags } from './line/settings.ts';

/** Flags of `kvorum defrag`. */
export const DEFRAG_FLAGS = {
  ...ENDPOINT_FLAGS,
  'data-dir': {
    type: 'string',
    valueType: 'directory',
    requiresArg: true,
    describe: 'data directory of a stopped node; accepted for compatibility and left unchanged',
  },
} as const satisfies Flags;

/** Creates the `kvorum defrag` command. */
export function defragCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof DEFRAG_FLAGS>> {
  return {
    command: 'defrag',
    describe: 'report free space in each store (no defragmentation is needed)',
    builder: (yargs) =>
      yargs.usage('$0 defrag [flags]').options(DEFRAG_FLAGS).example('$0 defrag --cluster', ''),
    handler: async (argv) => {
      rejectPositionals(argv);
      const directory = argv['data-dir'];
      if (directory !== undefined) {
        context.terminal.writeError(
          `${directory}: no defragmentation needed: free space is reused\n`,
        );
        return;
      }
      const invocation = await openInvocation(context, argv, undefined, targetOf(argv));
      const { terminal } = context;
      let failedCount = 0;
      for (const endpoint of await chooseEndpoints(invocation, argv.cluster ?? false)) {
        try {
          const { dbSizeBytes, dbSizeInUseBytes } = await invocation.client.status({ endpoint });
          const free = formatByteSize(dbSizeBytes - dbSizeInUseBytes);
          const what = `${free} of ${formatByteSize(dbSizeBytes)} is free and will be reused`;
          terminal.write(`Finished defragmenting etcd member[${endpoint}]\n`);
          terminal.writeError(`${endpoint}: no defragmentation needed: ${what}\n`);
        } catch (failure) {
          if (!(failure instanceof KvorumError)) throw failure;
          failedCount += 1;
          terminal.writeError(
            `Failed to defragment etcd member[${endpoint}] (${failure.message})\n`,
          );
        }
      }
      if (failedCount > 0) throw new ReportedFailure(ExitCode.Error);
    },
  };
}
