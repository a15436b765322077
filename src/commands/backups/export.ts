/** `kvorum export`: writes all pairs under a prefix, at one revision, as JSON lines. */

import type { Client } from '../../../include/client.ts';
import type { KeyValue } from '../../../include/kvstore.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { COUNT_FORM, parseCount } from '../../base/quantities.ts';
import { outwaitRateLimit } from '../../client/operations/retry.ts';
import { writeRecord } from '../../transfer/pair-record.ts';
import { patientPages } from '../../transfer/patient-pages.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { ownFlag, TAKES } from '../line/flag-values.ts';
import { untilInterrupted } from '../line/interrupts.ts';
import { warnOfNoMatch } from '../line/unknown-names.ts';
import { KEYS, Progress, ProgressLine } from '../terminal/progress-line.ts';
import { isTtyStream } from '../terminal/terminal.ts';

/** Maximum lease lookups in flight. Under a rate limit, more would only be rejected. */
const LOOKUPS_MAX = 256;

/** Stands in for the TTL of an ended lease. A rate-limited import needs time to write its keys. */
const ENDED_LEASE_TTL_SECONDS = 60;

const DETAILS = `\
Writes one JSON object per key to stdout, such as {"key":"a","value":"10"}. Bytes that are not \
valid UTF-8 are written as {"base64":"..."}. A key that is attached to a lease also has the ID \
and TTL of the lease. With --rev, a lease that has ended has no TTL, so import needs \
--leased-keys. Progress and a summary go to stderr.`;

export const command: Command = defineCommand({
  summary: 'export keys and values as JSON lines',
  usage: '[flags] > file',
  details: DETAILS,
  flags: {
    prefix: { ...TAKES.text, describe: 'export only keys with this prefix' },
    rev: { ...TAKES.integer, describe: 'revision to export; the current revision if omitted' },
  },
  examples: ['kvorum export --prefix app/ > app.jsonl'],
  run: async (argv, context) => {
    rejectPositionals(argv, 1, 'export command accepts no arguments');
    const revision = argv.rev === undefined ? 0 : ownFlag('rev', parseCount, COUNT_FORM)(argv.rev);
    const prefix = textToBytes(argv.prefix ?? '');
    const { client } = await openInvocation(context, argv, undefined);
    await untilInterrupted(context, async (signal) => {
      const count = await exportPairs(context, client, prefix, revision, signal);
      if (count === 0) warnOfNoMatch(context.terminal, 'no key has the prefix', argv.prefix);
    });
  },
});

/** Returns the number of exported keys. */
async function exportPairs(
  { terminal }: CommandContext,
  client: Client,
  prefix: Buffer,
  revision: number,
  signal: AbortSignal,
): Promise<number> {
  const ttls = new Map<bigint, number | undefined>();
  const fetchLeases = async (pairs: readonly KeyValue[]): Promise<void> => {
    const ids = new Set(pairs.map(({ lease }) => lease));
    const unknown = [...ids].filter((id) => id !== 0n && !ttls.has(id));
    const lookUp = async (id: bigint): Promise<void> => {
      const fetch = () => fetchTtl(client, id, revision === 0);
      ttls.set(id, await outwaitRateLimit(client, signal, fetch));
    };
    while (unknown.length > 0) await Promise.all(unknown.splice(0, LOOKUPS_MAX).map(lookUp));
  };

  const line = new ProgressLine(terminal);
  const progress = new Progress(line);
  const total = line.isTty
    ? await outwaitRateLimit(client, signal, () => countPairs(client, prefix, revision))
    : undefined;
  let count = 0;
  let shown = total?.revision ?? revision;
  for await (const page of patientPages(client, prefix, {
    prefix: true,
    revision: shown,
    signal,
  })) {
    shown = page.revision;
    await fetchLeases(page.kvs);
    if (isTtyStream(terminal.output)) line.clear();
    for (const pair of page.kvs) terminal.write(writeRecord(pair, ttls.get(pair.lease)));
    count += page.kvs.length;
    await terminal.drained();
    progress.show(count, total?.count, KEYS);
    signal.throwIfAborted();
  }
  line.end();
  terminal.writeError(`exported ${count} keys at revision ${shown}\n`);
  return count;
}

/** Counts the pairs and returns the revision used. Revision 0 means the latest. */
async function countPairs(client: Client, prefix: Buffer, revision: number) {
  const found = await client.range(prefix, { prefix: true, revision, countOnly: true });
  return { count: found.count, revision: revision === 0 ? found.revision : revision };
}

/**
 * Returns the lease's granted TTL. An export of the current revision must be fit for a plain
 * import, even if a lease ends meanwhile. With `--rev`, the operator decides at the import.
 */
async function fetchTtl(
  client: Client,
  id: bigint,
  isCurrent: boolean,
): Promise<number | undefined> {
  const { ttlSeconds, grantedTtlSeconds } = await client.leaseTimeToLive(id);
  if (ttlSeconds >= 0) return grantedTtlSeconds;
  return isCurrent ? ENDED_LEASE_TTL_SECONDS : undefined;
}
