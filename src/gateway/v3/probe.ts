/** Health probes of the local node's reads and disk writes. */

import { NO_RANGE_END, SortOrder, SortTarget } from '../../../include/kvstore.ts';
import type { NodeStatus } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { NodeClient } from '../calls/node-client.ts';

/** The key that etcd's own health checks read. */
const HEALTH_KEY: Buffer = Buffer.from('health');

/** Performs a serializable or linearizable read on the local node. Rejects if it fails. */
export async function probeRead(
  node: NodeClient,
  how: 'serializable' | 'linearizable',
  timeoutMs: number,
): Promise<void> {
  const body = {
    key: HEALTH_KEY,
    rangeEnd: NO_RANGE_END,
    limit: 0,
    revision: 0,
    serializable: how === 'serializable',
    sortOrder: SortOrder.None,
    sortTarget: SortTarget.Key,
    keysOnly: true,
    countOnly: false,
    pageBytes: 0,
    uncounted: true,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
  await node.requestLocal({ type: FrameType.Range, body }, timeoutMs);
}

/** Returns true if the node's own disk does not complete writes, because it hangs or is full. */
export function isStalled({ nodeId, stalled = [] }: NodeStatus): boolean {
  return stalled.includes(nodeId);
}
