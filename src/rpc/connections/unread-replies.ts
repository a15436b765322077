/**
 * Limits the total size of the replies that a node's clients leave unread. Above the limit, the
 * client that has stalled longest is disconnected; on a tie, the one with the most unread data.
 */

import { ConnectionRole } from '../../../include/rpc.ts';
import type { Connection } from './connection.ts';

/** The connection fields that findSlowest uses. */
export type Unread = Pick<Connection, 'hello' | 'isClosed' | 'queuedBytes' | 'stalledTicks'>;

/**
 * Returns the client to disconnect, or undefined if the total is within the limit.
 *
 * @param bytesMax the limit on queued bytes. The largest queue is not counted, so that one reply of
 *   the maximum size always fits
 */
export function findSlowest<Each extends Unread>(
  connections: Iterable<Each>,
  bytesMax: number,
): Each | undefined {
  let sumBytes = 0;
  let mostBytes = 0;
  let slowest: Each | undefined;
  for (const each of connections) {
    const { queuedBytes } = each;
    const isClient = each.hello?.role === ConnectionRole.Client && !each.isClosed;
    if (queuedBytes === 0 || !isClient) continue;
    sumBytes += queuedBytes;
    mostBytes = Math.max(mostBytes, queuedBytes);
    if (slowest === undefined || isSlower(each, slowest)) slowest = each;
  }
  return sumBytes - mostBytes > bytesMax ? slowest : undefined;
}

function isSlower(a: Unread, b: Unread): boolean {
  if (a.stalledTicks !== b.stalledTicks) return a.stalledTicks > b.stalledTicks;
  return a.queuedBytes > b.queuedBytes;
}
