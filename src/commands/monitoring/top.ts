/**
 * `kvorum top`: polls every node and redraws a table of their activity in place. If stdout is not a
 * TTY, prints one table that covers one interval.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { createSystemClock } from '../../base/clock.ts';
import { ClusterMonitor } from '../../client/operations/cluster-monitor.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { durationFlag } from '../line/flag-values.ts';
import { whenAborted, withInterruptCleanup } from '../line/interrupts.ts';
import type { Flags } from '../line/settings.ts';
import { drawTop } from '../printers/top-table.ts';
import { Screen } from '../terminal/screen.ts';
import { isTtyStream } from '../terminal/terminal.ts';

/** Minimum polling interval, in milliseconds. */
const INTERVAL_MS_MIN = 100;

const TOP_FLAGS = {
  interval: {
    type: 'string',
    valueType: 'duration',
    requiresArg: true,
    describe: 'refresh interval',
    default: '1s',
    coerce: durationFlag('interval'),
  },
} as const satisfies Flags;

export const command: Command = defineCommand({
  summary: 'show live throughput and latency for every node',
  usage: '[--interval 1s]',
  flags: TOP_FLAGS,
  examples: ['kvorum top --interval 2s'],
  run: async (argv, context) => {
    rejectPositionals(argv);
    const intervalMs = argv.interval;
    if (intervalMs < INTERVAL_MS_MIN) {
      const what = `--interval ${intervalMs} ms: must be at least ${INTERVAL_MS_MIN}ms`;
      throw new CommandError(ExitCode.Error, what);
    }
    const { client } = await openInvocation(context, argv, undefined);
    const top = new ClusterMonitor(client, createSystemClock());
    if (isTtyStream(context.terminal.output)) await showContinuously(context, top, intervalMs);
    else await printOnce(context, top, intervalMs);
  },
});

/** Redraws the table until Ctrl-C, which counts as a normal exit. */
async function showContinuously(
  context: CommandContext,
  top: ClusterMonitor,
  intervalMs: number,
): Promise<void> {
  const screen = new Screen(context.terminal);
  try {
    await withInterruptCleanup(context, async (signal) => {
      while (!signal.aborted) {
        const nodes = await Promise.race([top.poll(), whenAborted(signal)]);
        if (nodes === undefined) return;
        screen.show((columns) => `${drawTop(nodes, columns)}Press Ctrl-C to quit\n`);
        await pause(intervalMs, undefined, { signal }).catch(() => {});
      }
    });
  } finally {
    screen.close();
  }
}

async function printOnce(
  context: CommandContext,
  top: ClusterMonitor,
  intervalMs: number,
): Promise<void> {
  await top.poll();
  await pause(intervalMs);
  context.terminal.write(drawTop(await top.poll(), Number.POSITIVE_INFINITY));
}
