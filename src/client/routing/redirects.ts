/**
 * Follows a node's redirect to the leader. If the client cannot reach the leader, the node that
 * redirected a write is asked to forward it.
 *
 * Limit: after REDIRECT_HOPS_MAX consecutive redirects, a call backs off.
 */

import { REDIRECT_HOPS_MAX } from '../../../include/client.ts';
import type { NodeId } from '../../../include/node.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { KnownNodes } from './known-nodes.ts';
import type { Link, LinkCall } from './link.ts';

/** Resends a call that `from` has redirected to `leader`, now or after a backoff. */
export function followRedirect(
  dispatcher: Dispatcher<KnownNodes>,
  call: LinkCall,
  from: Link,
  leader: Link,
  leaderId: NodeId,
): void {
  const { nodes, clock } = dispatcher;
  const nowMs = clock.nowMs();
  call.redirectCount += 1;
  const isLoop = leader === from || call.redirectCount > REDIRECT_HOPS_MAX;
  const next = isLoop ? undefined : chooseNext(from, leader, nowMs);
  if (next !== undefined) {
    nodes.leader = next;
    return dispatcher.sendTo(next, call);
  }
  const where = `node ${leaderId} at ${leader.endpoint.name}`;
  from.recordFailure(`it redirects to ${where}, which is not serving requests`, nowMs);
  nodes.failOverFrom(leader);
  call.redirectCount = 0;
  dispatcher.backOff(call);
}

/** Returns the node for the call, or undefined if it must back off. */
function chooseNext(from: Link, leader: Link, nowMs: number): Link | undefined {
  const isBackingOff = nowMs < leader.notBeforeMs;
  if (!leader.isUnreachable || !from.requestForwarding(nowMs)) {
    return isBackingOff ? undefined : leader;
  }
  if (!isBackingOff) leader.reconnect();
  return from;
}
