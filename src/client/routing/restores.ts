/** Carries a client's calls over to a cluster that was restored or recovered by force. */

import { ErrorCode, FrameType, KvorumError } from '../../../include/rpc.ts';
import { CallState, mayHaveTakenEffect } from './call.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { LinkCall } from './link.ts';

/**
 * Drops everything that belongs to the old history. No link is connected at this point.
 *
 * @param history the old history's controller, which is aborted with ClusterRestored
 */
export function leaveHistory(dispatcher: Dispatcher, history: AbortController): void {
  const { nodes, sessions, clock } = dispatcher;
  const error = new KvorumError(ErrorCode.ClusterRestored);
  const calls = dispatcher.allCalls();
  const queued = nodes.all.flatMap((link) => link.takeQueued());
  sessions.forget();
  history.abort(error);
  dispatcher.failAll(
    calls.filter((call) => !survivesRestore(call)),
    error,
  );
  for (const call of calls) {
    if (call.state !== CallState.Done && call.session) sessions.renumber(call);
  }
  for (const call of queued) {
    if (call.state === CallState.Queued) dispatcher.parkUntil(call, clock.nowMs());
  }
}

/** Returns true if a call means the same in a restored cluster, and so may continue there. */
function survivesRestore(call: LinkCall): boolean {
  if (mayHaveTakenEffect(call)) return false;
  const request = call.write ?? call.request;
  switch (request.type) {
    case FrameType.Range:
      return request.body.revision === 0;
    case FrameType.Put:
      return request.body.lease === 0n;
    case FrameType.V2Wait:
      return request.body.fromIndex === 0;
    case FrameType.DeleteRange:
    case FrameType.LeaseGrant:
    case FrameType.SessionOpen:
    case FrameType.Login:
    case FrameType.Status:
    case FrameType.MemberList:
    case FrameType.V2Read:
    case FrameType.WatchCreate: // a resumed watch ends itself, with the new revision
      return true;
    default:
      return false;
  }
}
