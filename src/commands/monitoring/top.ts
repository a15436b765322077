/**
 * `kvorum top`: polls every node and redraws tables of their activity and of the heaviest
 * clients in place. If stdout is not a TTY, prints the nodes' table once, after one interval.
 */

import { setTimeout as pause } from 'node:timers/promises';
import type { OperatorClient } from '../../../include/client.ts';
import { createSystemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { ClusterMonitor } from '../../client/operations/cluster-monitor.ts';
import { clientsRequest } from '../../client/requests/client-requests.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import {
  type CommandContext,
  followNewCluster,
  openClient,
  openInvocation,
} from '../line/context.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { durationFlag, TAKES } from '../line/flag-values.ts';
import { whenAborted, withInterruptCleanup } from '../line/interrupts.ts';
import type { Settings } from '../line/settings.ts';
import { drawLoad } from '../printers/client-printer.ts';
import { drawTop } from '../printers/top-table.ts';
import { Screen } from '../terminal/screen.ts';
import { isTtyStream } from '../terminal/terminal.ts';
import { DEPTH_FLAGS, describeMissing } from './clients.ts';

/** Minimum polling interval, in milliseconds. */
const INTERVAL_MS_MIN = 100;

/** Rows in each list of load. */
const LOAD_ROWS = 5;

/** Polls, and returns a function that draws the result for a width. */
type Poll = () => Promise<(columns: number) => readonly [nodes: string, load: string]>;

export const command: Command = defineCommand({
  summary: 'show live throughput and latency per node, and the heaviest clients',
  usage: '[--interval 1s]',
  flags: {
    ...DEPTH_FLAGS,
    load: { type: 'boolean', describe: 'print the heaviest clients in a pipe too' },
    interval: {
      ...TAKES.duration,
      describe: 'refresh interval',
      default: '1s',
      coerce: durationFlag('interval'),
    },
  },
  examples: ['kvorum top --interval 2s'],
  run: async (argv, context) => {
    rejectPositionals(argv);
    const intervalMs = argv.interval;
    if (intervalMs < INTERVAL_MS_MIN) {
      const what = `--interval ${intervalMs} ms: must be at least ${INTERVAL_MS_MIN}ms`;
      throw new CommandError(ExitCode.Error, what);
    }
    const { settings } = await openInvocation(context, argv, undefined);
    const isTty = isTtyStream(context.terminal.output);
    const openPoll = (): Poll =>
      createPoll(openClient(context, settings, settings.endpoints), argv.depth, argv.load ?? isTty);
    if (isTty) await showContinuously(context, settings, openPoll, intervalMs);
    else await printOnce(context, openPoll(), intervalMs);
  },
});

function createPoll(client: OperatorClient, depth: number, showsLoad: boolean): Poll {
  const monitor = new ClusterMonitor(client, createSystemClock());
  const options = { parts: ['load'], depth, limit: LOAD_ROWS } as const;
  clientsRequest(options); // Rejects an invalid depth before the screen opens.
  return async () => {
    const nodes = await monitor.poll();
    if (!showsLoad || nodes.every(({ status }) => !status)) {
      return (columns) => [drawTop(nodes, columns), ''];
    }
    const load = await client.clients(options).catch(messageOf);
    return (columns) => [
      drawTop(nodes, columns),
      typeof load === 'string'
        ? `Cannot show the load of clients: ${load}\n`
        : describeMissing(load.missing) + drawLoad(load, columns),
    ];
  };
}

/** Redraws the tables until Ctrl-C, which counts as a normal exit. */
async function showContinuously(
  context: CommandContext,
  settings: Settings,
  openPoll: () => Poll,
  intervalMs: number,
): Promise<void> {
  let poll = openPoll();
  let notice = '';
  const screen = new Screen(context.terminal);
  try {
    await withInterruptCleanup(context, async (signal) => {
      while (!signal.aborted) {
        const warning = await followNewCluster(context, settings);
        if (warning !== '') [poll, notice] = [openPoll(), warning];
        const draw = await Promise.race([poll(), whenAborted(signal)]);
        if (draw === undefined) return;
        // The hint precedes the load, which a short terminal cuts off.
        screen.show((columns) => draw(columns).join(`${notice}Press Ctrl-C to quit\n`));
        await pause(intervalMs, undefined, { signal }).catch(() => {});
      }
    });
  } finally {
    screen.close();
  }
}

async function printOnce(context: CommandContext, poll: Poll, intervalMs: number): Promise<void> {
  await poll();
  await pause(intervalMs);
  context.terminal.write((await poll())(Number.POSITIVE_INFINITY).join(''));
}
