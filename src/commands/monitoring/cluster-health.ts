/** `kvorum cluster-health`: reports each member's health in the output format of etcdctl v2. */

import { setTimeout as pause } from 'node:timers/promises';
import { atClientUrls, surveyMembers } from '../../client/operations/survey.ts';
import { memberIdOf } from '../../gateway/calls/member-id.ts';
import { clientUrlsOf } from '../line/client-urls.ts';
import { type Command, defineCommand } from '../line/command.ts';
import {
  type CommandContext,
  followNewCluster,
  type Invocation,
  openClient,
  openInvocation,
} from '../line/context.ts';
import { ReportedFailure } from '../line/errors.ts';
import { untilInterrupted } from '../line/interrupts.ts';
import { hexId } from '../printers/printer.ts';
import { checkHealth } from './endpoint.ts';

const REPEAT_MS = 10_000;

/** Exit code when not all members are healthy. */
const EXIT_UNHEALTHY = 5;

/** A member to check. `error` says why it does not respond, and is empty if it does. */
type Target = { readonly id: string; readonly url: string | undefined; readonly error: string };

export const command: Command = defineCommand({
  summary: 'check the health of every member',
  usage: '[flags]',
  flags: {
    forever: {
      alias: 'f',
      type: 'boolean',
      describe: 'repeat the check every 10 seconds until Ctrl-C',
    },
  },
  json: 'messages',
  examples: ['kvorum cluster-health'],
  run: async (argv, context) => {
    const invocation = await openInvocation(context, argv, undefined);
    const { settings } = invocation;
    const { write, writeError, flush } = context.terminal;
    await untilInterrupted(context, async (signal) => {
      for (;;) {
        const client = openClient(context, settings, settings.endpoints);
        const isHealthy = await printHealth(context, { ...invocation, client });
        if (argv.forever !== true && isHealthy) return;
        if (argv.forever !== true) throw new ReportedFailure(EXIT_UNHEALTHY);
        write('\nnext check after 10 second...\n\n');
        flush();
        await pause(REPEAT_MS, undefined, { signal }).catch(() => signal.throwIfAborted());
        const warning = await followNewCluster(context, settings);
        if (warning !== '') writeError(warning);
      }
    });
  },
});

/** Prints each member's health. Returns true if all members are healthy. */
async function printHealth(context: CommandContext, invocation: Invocation): Promise<boolean> {
  const { write } = context.terminal;
  const members = await (invocation.isEtcdctl ? findEtcdTargets : findTargets)(invocation);
  const reports = await Promise.all(
    members.map((member) => describeMember(member, context, invocation)),
  );
  for (const { text } of reports) write(text);
  const count = reports.filter(({ isHealthy }) => isHealthy).length;
  const states = ['unavailable', 'degraded', 'healthy'];
  const state = count === members.length ? 2 : Math.min(count, 1);
  write(`cluster is ${states[state]}\n`);
  return count === members.length;
}

async function findTargets({ client, scheme }: Invocation): Promise<Target[]> {
  const nodes = await atClientUrls(client, await surveyMembers(client));
  return nodes.map(({ endpoint, nodeId, error }) => ({
    id: nodeId === undefined ? '?' : hexId(nodeId),
    url: `${scheme}://${endpoint}`,
    error,
  }));
}

/** Returns the members with their etcd IDs, at their first client URL. */
async function findEtcdTargets(invocation: Invocation): Promise<Target[]> {
  const { client } = invocation;
  const { clusterId } = await client.status();
  const targets = [...(await clientUrlsOf(invocation))].map(async ([nodeId, [url]]) => {
    const id = hexId(memberIdOf(clusterId, nodeId));
    if (url === undefined) return { id, url, error: '' };
    const error = await client.status({ endpoint: url }).then(
      () => '',
      (failure: Error) => failure.message,
    );
    return { id, url, error };
  });
  return Promise.all(targets);
}

async function describeMember(
  { id, url, error }: Target,
  context: CommandContext,
  invocation: Invocation,
): Promise<{ readonly isHealthy: boolean; readonly text: string }> {
  const label = `member ${id}`;
  if (url === undefined) {
    const text = `${label} is unreachable: no available published client urls\n`;
    return { isHealthy: false, text };
  }
  if (error !== '') {
    const reason = `failed to check the health of ${label} on ${url}: ${error}\n`;
    return {
      isHealthy: false,
      text: `${reason}${label} is unreachable: [${url}] are all unreachable\n`,
    };
  }
  const { isHealthy } = await checkHealth(context, invocation, url);
  const health = isHealthy ? 'healthy' : 'unhealthy';
  return { isHealthy, text: `${label} is ${health}: got ${health} result from ${url}\n` };
}
