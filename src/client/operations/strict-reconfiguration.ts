/**
 * etcd's `--strict-reconfig-check`, for the interfaces that show a future voter as a voter. Pure.
 *
 * The leader judges a change by the members that vote now. A script for etcd counts the voters in
 * the member list instead, and relies on being stopped while one of them has not started. Without
 * that, it could replace every member that has the data with one that never runs.
 *
 * As in etcd, the member that the client reached judges by its own connections.
 */

import type { Member, MemberChange } from '../../../include/client.ts';
import { MemberGoal } from '../../../include/node.ts';
import { ErrorCode, type StatusReply } from '../../../include/rpc.ts';

/** A member's connections to its peers. */
type Connections = Pick<StatusReply, 'nodeId'> & {
  readonly peers: readonly Pick<StatusReply['peers'][number], 'id' | 'isOnline'>[];
};

/** Returns etcd's reason to reject a change, if the list shows a voter that does not vote yet. */
export function checkReconfiguration(
  change: MemberChange,
  members: readonly Member[],
  { nodeId, peers }: Connections,
): ErrorCode | undefined {
  const voters = members.filter(({ goal }) => goal !== MemberGoal.Learner);
  if (!voters.some(({ isLearner }) => isLearner)) return undefined;
  const isConnected = ({ id }: Member): boolean =>
    id === nodeId || peers.some((peer) => peer.id === id && peer.isOnline);
  // A member publishes its name at its first start, but need not have one under `kvorum serve`.
  const isStarted = (each: Member): boolean =>
    each.name !== '' || !each.isLearner || isConnected(each);
  const started = voters.filter(isStarted).length;
  if ('add' in change) {
    const { address, port, isLearner } = change.add;
    // The leader rejects a repeated request with PeerUrlExists, by which scripts recognize it.
    if (members.some((each) => each.address === address && each.port === port)) return undefined;
    const keepsQuorum = isLearner || started > (voters.length + 1) / 2;
    if (!keepsQuorum) return ErrorCode.NotEnoughStarted;
    // As in etcd 3.5.30, even a new learner counts here. etcd 3.4 requires every voter instead.
    const isHealthy = voters.filter(isConnected).length > (voters.length + 1) / 2;
    return isHealthy ? undefined : ErrorCode.UnhealthyCluster;
  }
  if ('promote' in change) {
    // etcd checks a member's progress before its role.
    const voter = voters.find(({ id }) => id === change.promote);
    if (voter) return voter.isLearner ? ErrorCode.LearnerNotReady : ErrorCode.MemberNotLearner;
    return started + 1 > (voters.length + 1) / 2 ? undefined : ErrorCode.NotEnoughStarted;
  }
  const removed = 'remove' in change && voters.find(({ id }) => id === change.remove);
  if (!removed) return undefined;
  const rest = voters.filter((each) => each !== removed);
  if (rest.filter(isStarted).length <= rest.length / 2) return ErrorCode.NotEnoughStarted;
  const keepsQuorum = !isConnected(removed) || rest.filter(isConnected).length > rest.length / 2;
  return keepsQuorum ? undefined : ErrorCode.UnhealthyCluster;
}
