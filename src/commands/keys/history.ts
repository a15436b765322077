/** `kvorum history <key>`: prints every uncompacted revision of a key, oldest first. */

import type { HistoryEntry, OperatorClient } from '../../../include/client.ts';
import { NO_TIME, TIMES_REVISIONS_MAX } from '../../../include/kvstore.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { onlyArgument } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { untilInterrupted } from '../line/interrupts.ts';
import { warnOfNoMatch } from '../line/unknown-names.ts';
import type { TimedEntry } from '../printers/printer.ts';
import { isTtyStream } from '../terminal/terminal.ts';

const DETAILS = `\
Prints one line per revision, oldest first: the revision, PUT or DELETE, the version and the \
value. With --times, each line starts with the time of the write, or - if that is unknown.`;

/** Bytes of values that may wait for their times. */
const BATCH_BYTES_MAX = 1024 * 1024;

export const command: Command = defineCommand({
  summary: 'print all uncompacted revisions of a key',
  usage: '[flags] <key>',
  details: DETAILS,
  flags: {
    times: {
      type: 'boolean',
      describe: 'print when each revision was written; the default on a terminal',
    },
  },
  examples: ['kvorum history app/mode'],
  byteArguments: { start: 0 },
  keyCount: 1,
  run: async (argv, context) => {
    const key = onlyArgument(argv, 1, 'history command needs 1 argument');
    const { client, printer, style } = await openInvocation(context, argv, 'history');
    // Scripts rely on the output without times.
    const { times = isTtyStream(context.terminal.output) } = argv;
    await untilInterrupted(context, async (signal) => {
      const entries = client.history(textToBytes(key));
      let isEmpty = true;
      for await (const entry of times ? withTimes(client, entries) : entries) {
        signal.throwIfAborted();
        isEmpty = false;
        printer.history(entry, style);
        await context.terminal.drained();
      }
      if (isEmpty) warnOfNoMatch(context.terminal, 'there is no revision of the key', key);
    });
  },
});

async function* withTimes(
  client: OperatorClient,
  entries: AsyncIterable<HistoryEntry>,
): AsyncGenerator<TimedEntry> {
  const batch: HistoryEntry[] = [];
  let sizeBytes = 0;
  for await (const entry of entries) {
    batch.push(entry);
    sizeBytes += entry.kv?.value.length ?? 0;
    if (batch.length < TIMES_REVISIONS_MAX && sizeBytes < BATCH_BYTES_MAX) continue;
    yield* await addTimes(client, batch.splice(0));
    sizeBytes = 0;
  }
  if (batch.length > 0) yield* await addTimes(client, batch);
}

async function addTimes(client: OperatorClient, batch: HistoryEntry[]): Promise<TimedEntry[]> {
  const revisions = batch.map(({ revision }) => revision);
  const { timesMs } = await client.times({ revisions, atMs: NO_TIME });
  return batch.map((entry, slot) => ({ ...entry, timeMs: timesMs[slot] ?? NO_TIME }));
}
