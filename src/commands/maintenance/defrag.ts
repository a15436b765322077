/**
 * `kvorum defrag`: returns the free space in each endpoint's store, or in a stopped member's data
 * directory, to the file system. Prints etcdctl's output on stdout and the sizes on stderr.
 */

import { type DefragmentResult, KvorumError } from '../../../include/rpc.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type Invocation, openInvocation } from '../line/context.ts';
import { ExitCode, ReportedFailure } from '../line/errors.ts';
import { TAKES } from '../line/flag-values.ts';
import { awaitTask } from '../line/long-task.ts';
import { chooseEndpoints, ENDPOINT_FLAGS, targetOf } from '../monitoring/endpoint.ts';
import type { Terminal } from '../terminal/terminal.ts';

const NOT_TAKEN_OVER =
  "left unchanged: kvorum copies etcd's data without its free space at start-up";

export const command: Command = defineCommand({
  summary: 'return free space to the file system while the members keep serving',
  usage: '[flags]',
  flags: {
    ...ENDPOINT_FLAGS,
    'data-dir': {
      ...TAKES.directory,
      describe: 'defragment this data directory of a stopped member instead of the endpoints',
    },
  },
  json: 'messages',
  examples: ['kvorum defrag --cluster'],
  run: async (argv, context) => {
    rejectPositionals(argv);
    const { terminal } = context;
    const directory = argv['data-dir'];
    if (directory !== undefined) {
      const { defragmentDirectory } = await import('./defrag-directory.ts');
      const result = await defragmentDirectory(directory);
      const what = result === undefined ? NOT_TAKEN_OVER : describeResult(result);
      terminal.writeError(`${directory}: ${what}\n`);
      return;
    }
    const invocation = await openInvocation(context, argv, undefined, targetOf(argv));
    let failedCount = 0;
    for (const endpoint of await chooseEndpoints(invocation, argv.cluster ?? false)) {
      try {
        const what = await defragmentEndpoint(invocation, terminal, endpoint);
        terminal.write(`Finished defragmenting etcd member[${endpoint}]\n`);
        terminal.writeError(`${endpoint}: ${what}\n`);
      } catch (failure) {
        if (!(failure instanceof KvorumError)) throw failure;
        failedCount += 1;
        terminal.writeError(`Failed to defragment etcd member[${endpoint}] (${failure.message})\n`);
      }
    }
    if (failedCount > 0) throw new ReportedFailure(ExitCode.Error);
  },
});

/** Defragments one member and describes the result. */
async function defragmentEndpoint(
  invocation: Invocation,
  terminal: Terminal,
  endpoint: string,
): Promise<string> {
  const { defragment } = invocation.client;
  const result = await awaitTask(invocation, terminal, 'defragmentation', endpoint, defragment);
  return describeResult(result);
}

function describeResult({ beforeBytes, afterBytes }: DefragmentResult): string {
  return `the store had ${formatByteSize(beforeBytes)} and now has ${formatByteSize(afterBytes)}`;
}
