/** `kvorum compaction`: discards the history before a revision, or older than a duration. */

import type { OperatorClient } from '../../../include/client.ts';
import { NO_TIME } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { hasCode } from '../../base/errors.ts';
import { parseDuration } from '../../base/quantities.ts';
import { onlyArgument, rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { ownFlag, parseInteger, TAKES } from '../line/flag-values.ts';
import { showTask } from '../terminal/task-progress.ts';

const readAge: (text: string) => number = ownFlag(
  'older-than',
  (text) => parseDuration(text, Number.POSITIVE_INFINITY),
  'a duration such as 10m, 1h or 7d',
);

export const command: Command = defineCommand({
  summary: 'discard the key history before a revision, or older than a duration',
  usage: '[flags] (<revision> | --older-than <duration>)',
  flags: {
    'older-than': {
      ...TAKES.duration,
      describe: 'keep only the history of this much time, by the clock of this machine',
      coerce: readAge,
    },
    physical: {
      type: 'boolean',
      describe: 'wait until the revisions are removed, unless a list needs them',
    },
  },
  json: 'messages',
  examples: ['kvorum compaction --older-than 10m', 'kvorum compaction 1234'],
  run: async (argv, context) => {
    const ageMs = argv['older-than'];
    let revision = 0;
    if (ageMs !== undefined) rejectPositionals(argv);
    else revision = parseInteger(onlyArgument(argv, 1, 'compaction command needs 1 argument'));
    const { client } = await openInvocation(context, argv, undefined);
    const { terminal } = context;
    const compact = async (revision: number): Promise<void> => {
      const stop = showTask(client, terminal, 'compaction');
      await client.compact(revision, { physical: argv.physical ?? false }).finally(stop);
      terminal.write(`compacted revision ${revision}\n`);
    };
    if (ageMs === undefined) await compact(revision);
    else terminal.write(await compactBefore(client, Date.now() - ageMs, compact));
  },
});

/** Compacts what is certainly older than a time. Returns a line if there is no such history. */
async function compactBefore(
  client: OperatorClient,
  timeMs: number,
  compact: (revision: number) => Promise<void>,
): Promise<string> {
  const request = { revisions: [], atMs: Math.max(1, Math.floor(timeMs)) };
  const { revisionMin, oldestMs } = await client.times(request);
  const oldest = oldestMs === NO_TIME ? '' : `its times begin at ${new Date(oldestMs).toJSON()}; `;
  const advice = `${oldest}give a shorter duration or a revision`;
  const nothing = `nothing compacted: no history is known to be that old; ${advice}\n`;
  if (revisionMin <= 1) return nothing;
  try {
    await compact(revisionMin);
    return '';
  } catch (error) {
    if (hasCode(error, ErrorCode.Compacted)) return nothing;
    throw error;
  }
}
