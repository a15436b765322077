/** `kvorum watch [key] [range_end] [-- command...]`: prints changes as they happen. */

import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, type Invocation, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { untilInterrupted } from '../line/interrupts.ts';
import { checkingLeader, type LeaderLoss } from '../line/leader-check.ts';
import { readWatch, WATCH_LINE_FLAGS, type WatchSpec } from './watch/arguments.ts';
import { watchLines } from './watch/lines.ts';
import { printWatch } from './watch/print.ts';

const DETAILS = `\
A command after -- runs for each event. Its environment has ETCD_WATCH_REVISION and the quoted \
values ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE.

If the member has no leader for 5 to 10 seconds and no other takes over, the watch warns on stderr \
and goes on. \`kvorum etcdctl watch\` ends instead, as etcdctl does.

With -i, each line of stdin is either \`watch [flags] key [range_end] [-- command...]\` or \
\`progress\`.`;

export const command: Command = defineCommand({
  summary: 'watch a key, a range or a prefix for changes',
  usage: '[flags] [key] [range_end] [-- command...]',
  details: DETAILS,
  flags: {
    ...WATCH_LINE_FLAGS,
    interactive: {
      alias: 'i',
      type: 'boolean',
      describe: 'read watch requests from stdin, one per line',
    },
  },
  examples: [
    'kvorum watch app/ --prefix',
    'kvorum watch app/mode -- sh -c \'echo "$ETCD_WATCH_VALUE"\'',
  ],
  byteArguments: { start: 0, end: '--' },
  keyCount: 2,
  run: async (argv, context) => {
    const isInteractive = argv.interactive ?? false;
    const wanted = isInteractive ? undefined : readWatch(argv, context.terminal.environment);
    const invocation = await openInvocation(context, argv, 'watch', 'history');
    await untilInterrupted(context, (signal) =>
      checkingLeader(context, invocation.client, (leaderLoss) =>
        wanted === undefined
          ? watchLines(context, invocation, signal, leaderLoss)
          : watchOne(context, invocation, wanted, signal, leaderLoss),
      ),
    );
  },
});

async function watchOne(
  context: CommandContext,
  invocation: Invocation,
  { key, options, command }: WatchSpec,
  signal: AbortSignal,
  leaderLoss: LeaderLoss,
): Promise<void> {
  const watcher = invocation.client.watch(key, options);
  signal.addEventListener('abort', () => watcher.close());
  const ending = await printWatch(context, invocation, watcher, command, leaderLoss());
  signal.throwIfAborted();
  if (ending === 'cancelled') {
    throw new CommandError(ExitCode.Interrupted, 'watch is canceled by the server');
  }
}
