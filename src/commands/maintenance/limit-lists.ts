/** What `kvorum quota` and `kvorum rate-limit` share. */

import type { OperatorClient } from '../../../include/client.ts';
import type { QuotaListReply } from '../../../include/rpc.ts';
import type { Flags } from '../line/settings.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** The flags of both `list` commands. */
export const LIST_FLAGS = {
  ids: { type: 'boolean', describe: 'also print the id that stands for each name in metrics' },
} as const satisfies Flags;

/** Lists the limits, with their ids only if `--ids` is given. */
export async function listLimits(
  client: OperatorClient,
  showsIds = false,
): Promise<QuotaListReply> {
  const reply = await client.quotas();
  const { ids: _, ...withoutIds } = reply;
  return showsIds ? reply : withoutIds;
}

/**
 * Warns of the levels that a `set` has dropped, because its command line lacked their flags.
 *
 * @param before the earlier levels, by the names of their flags
 */
export function warnOfDroppedLevels(
  terminal: Terminal,
  argv: Readonly<Record<string, unknown>>,
  before: Readonly<Record<string, number | boolean | undefined>>,
): void {
  const dropped = Object.entries(before)
    .filter(([flag, level]) => level && argv[flag] === undefined)
    .map(([flag, level]) => (level === true ? `--${flag}` : `--${flag} ${level}`));
  if (dropped.length === 0) return;
  const remedy = 'set replaces all levels, so repeat it with those that you want to keep';
  terminal.writeError(`Warning: dropped ${dropped.join(' ')}; ${remedy}\n`);
}
