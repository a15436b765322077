/** What `kvorum quota` and `kvorum rate-limit` share. */

import type { OperatorClient } from '../../../include/client.ts';
import type { QuotaListReply } from '../../../include/rpc.ts';
import type { Flags } from '../line/settings.ts';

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
