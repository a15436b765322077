/** `kvorum status`: prints the status of all nodes in one table. */

import type { Client } from '../../../include/client.ts';
import { ignoreRequestError } from '../../base/errors.ts';
import { backupViewOf } from '../../client/operations/backup-view.ts';
import type { DiscoveredNode } from '../../client/operations/discovery.ts';
import { readWait } from '../../client/operations/read-wait.ts';
import { surveyNodes } from '../../client/operations/survey.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { ExitCode, ReportedFailure } from '../line/errors.ts';
import { textFormat } from '../line/settings.ts';
import { printClusterStatus } from '../printers/cluster-status.ts';

export const command: Command = defineCommand({
  summary: 'print the status of every node in the cluster',
  usage: '[flags]',
  details:
    'Queries the endpoints and all other members of their cluster. If something is wrong, it ' +
    'names the command to run next.',
  examples: ['kvorum status'],
  run: async (argv, context) => {
    rejectPositionals(argv);
    const { client, settings } = await openInvocation(context, argv, undefined);
    const format = textFormat(settings.format);
    const nodes = await surveyNodes(client);
    const sampled = await Promise.all(nodes.map((node) => withDetails(client, node)));
    const standings = await Promise.all(
      nodes.map(
        ({ endpoint, status }) => status && client.standing({ endpoint }).catch(ignoreRequestError),
      ),
    );
    const { write } = context.terminal;
    const next = printClusterStatus(write, format, sampled, backupViewOf(sampled), standings);
    for (const { error } of nodes) if (error !== '') context.terminal.writeError(`${error}\n`);
    if (next) context.terminal.writeError(`${next}\n`);
    if (nodes.some((node) => node.status === undefined)) throw new ReportedFailure(ExitCode.Error);
  },
});

/** Adds what a node waits for, and its metrics, which show backups and foreign nodes. */
async function withDetails(client: Client, node: DiscoveredNode) {
  const { endpoint, status } = node;
  if (status === undefined) return node;
  const wait = readWait(status);
  const reply = await client.metrics({ endpoint }).catch(ignoreRequestError);
  const sample = reply && { families: reply.families, atMs: performance.now() };
  return { ...node, wait, ...(sample && { sample }) };
}
