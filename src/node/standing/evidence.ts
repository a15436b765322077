/**
 * Computes the facts that a member sends to each peer in the handshake (Evidence in
 * include/standing.ts). From them the peer decides whether it may keep serving.
 * docs/concepts/glossary.md defines history, incarnation, force and roster.
 */

import {
  type Configuration,
  type Incarnation,
  NO_INCARNATION,
  NO_NODE,
  type NodeId,
  type PeerStatus,
  Relation,
} from '../../../include/node.ts';
import { isAlone, isMember } from '../../model/configuration.ts';
import { wasRemoved } from '../peers/roster.ts';
import { isMajorityIn } from '../raft/quorum.ts';
import * as core from '../raft/raft.ts';

/** Returns the newest configuration that is known to be committed. */
export function committedConfiguration(raft: core.Raft): Configuration {
  return core.configurationAt(raft, core.commitIndex(raft));
}

/**
 * Returns the newest configuration that no other leader can overwrite: the committed one, or the
 * latest if that has no other member. A forced member thus shows its new history before it has
 * committed anything.
 */
export function settledConfiguration(raft: core.Raft): Configuration {
  return isAlone(raft.configuration, raft.id) ? raft.configuration : committedConfiguration(raft);
}

/**
 * Returns the random number that identifies this member's history, or NO_INCARNATION if it has none
 * yet. The configuration stores it as the incarnation of the whole cluster.
 */
export function historyOf(raft: core.Raft): Incarnation {
  return settledConfiguration(raft).incarnations?.cluster ?? NO_INCARNATION;
}

/**
 * Returns a number that orders the configurations of one history. An id only moves forwards, from
 * learner (1) to voter (2) to removed (3), and this is the sum over all ids that were handed out.
 * So each addition, promotion and removal raises it. It is 0 without a roster.
 */
export function generationOf({ voters, outgoing, learners, roster }: Configuration): number {
  if (roster === undefined) return 0;
  // Removed ids are not listed, so count every id as 3, less 1 per voter and 2 per learner.
  return 3 * roster.nextId - new Set([...voters, ...outgoing]).size - 2 * learners.length;
}

/** Returns whether this member's configuration lists a peer, has removed it, or never had it. */
export function relationTo(raft: core.Raft, peer: NodeId): Relation {
  const committed = committedConfiguration(raft);
  // The peer exits when it learns of its removal, and an uncommitted one may still be overwritten.
  if (wasRemoved(committed, peer)) return Relation.Removed;
  const isListed = isMember(committed, peer) || isMember(raft.configuration, peer);
  return isListed ? Relation.Listed : Relation.Unknown;
}

/** Returns whether this member has a leader, and reaches a majority of the voters. */
export function hasMajority(raft: core.Raft, peers: readonly PeerStatus[]): boolean {
  return raft.leader !== NO_NODE && reachesMajority(raft, peers);
}

/** Returns whether this member and those of the peers that are online are a majority. */
export function reachesMajority(raft: core.Raft, peers: readonly PeerStatus[]): boolean {
  const isOnline = (id: NodeId): boolean =>
    id === raft.id || peers.some((peer) => peer.id === id && peer.isOnline);
  return isMajorityIn(raft.configuration, isOnline);
}
