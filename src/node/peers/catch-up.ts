/** Decides whether a peer has caught up far enough to become a voter. */

import {
  type LogIndex,
  type NodeId,
  ProgressState,
  type RaftStatus,
} from '../../../include/node.ts';
import { LEARNER_LAG_ENTRIES_MAX } from '../../../include/rpc.ts';

/**
 * Returns whether the leader pipelines entries to a peer that is at most LEARNER_LAG_ENTRIES_MAX
 * entries behind.
 *
 * @param status the leader's
 * @param matchMin an entry that the peer must hold, however little it lags
 */
export function hasCaughtUp(status: RaftStatus, id: NodeId, matchMin: LogIndex = 0): boolean {
  const peer = status.progress.find((each) => each.id === id);
  if (peer?.state !== ProgressState.Replicate || peer.match < matchMin) return false;
  return status.lastIndex - peer.match <= LEARNER_LAG_ENTRIES_MAX;
}
