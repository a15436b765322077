/** `kvorum cluster-health`: reports each member's health in the output format of etcdctl v2. */

import { setTimeout as pause } from 'node:timers/promises';
import type { CommandModule, InferredOptionTypes } from 'yargs';
import { type SurveyedNode, surveyCluster } from '../client/operations/survey.ts';
import { hexId } from '../client/terminal/printer.ts';
import { checkHealth } from './endpoint.ts';
import { type CommandContext, type Invocation, openInvocation } from './line/context.ts';
import { ReportedFailure } from './line/errors.ts';
import { untilInterrupted } from './line/interrupts.ts';
import type { Flags } from './line/settings.ts';

/** Flags of `kvorum cluster-health`. */
export const CLUSTER_HEALTH_FLAGS = {
  forever: { alias: 'f', type: 'boolean', describe: 'again every 10 seconds, until Ctrl-C' },
} as const satisfies Flags;

const AGAIN_MS = 10_000;

/** Exit code when not all members are healthy. */
const EXIT_UNHEALTHY = 5;

/** Creates the `kvorum cluster-health` command. */
export function clusterHealthCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof CLUSTER_HEALTH_FLAGS>> {
  return {
    command: 'cluster-health',
    describe: 'say of each member whether it is healthy',
    builder: (yargs) => yargs.usage('$0 cluster-health [flags]').options(CLUSTER_HEALTH_FLAGS),
    handler: async (argv) => {
      const invocation = await openInvocation(context, argv, undefined);
      const { write, flush } = context.terminal;
      await untilInterrupted(context, async (signal) => {
        for (;;) {
          const isHealthy = await tellHealth(context, invocation);
          if (argv.forever !== true && isHealthy) return;
          if (argv.forever !== true) throw new ReportedFailure(EXIT_UNHEALTHY);
          write('\nnext check after 10 second...\n\n');
          flush();
          await pause(AGAIN_MS, undefined, { signal }).catch(() => signal.throwIfAborted());
        }
      });
    },
  };
}

/** Prints each member's health. Returns true if all members are healthy. */
async function tellHealth(context: CommandContext, invocation: Invocation): Promise<boolean> {
  const { write } = context.terminal;
  const members = await surveyCluster(invocation.client);
  const told = await Promise.all(members.map((member) => tellMember(member, context, invocation)));
  for (const { text } of told) write(text);
  const count = told.filter(({ isHealthy }) => isHealthy).length;
  const states = ['unavailable', 'degraded', 'healthy'];
  const state = count === members.length ? 2 : Math.min(count, 1);
  write(`cluster is ${states[state]}\n`);
  return count === members.length;
}

async function tellMember(
  { endpoint, nodeId, status, error }: SurveyedNode,
  context: CommandContext,
  invocation: Invocation,
): Promise<{ readonly isHealthy: boolean; readonly text: string }> {
  const who = `member ${nodeId === undefined ? '?' : hexId(nodeId)}`;
  const url = `${invocation.scheme}://${endpoint}`;
  if (status === undefined) {
    const why = `failed to check the health of ${who} on ${url}: ${error}\n`;
    return {
      isHealthy: false,
      text: `${why}${who} is unreachable: [${url}] are all unreachable\n`,
    };
  }
  const { isHealthy } = await checkHealth(context, invocation, endpoint);
  const how = isHealthy ? 'healthy' : 'unhealthy';
  return { isHealthy, text: `${who} is ${how}: got ${how} result from ${url}\n` };
}
