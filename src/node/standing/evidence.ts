/**
 * Computes the facts that a member sends to each peer in the handshake (Evidence in
 * include/standing.ts). From them the peer decides whether it may keep serving.
 * docs/concepts/glossary.md defines history, incarnation, force and roster.
 */

import { AuthAction, CLUSTER, type Store } from '../../../include/kvstore.ts';
import {
  type Configuration,
  EntryType,
  type Incarnation,
  type LogIndex,
  NO_INCARNATION,
  NO_NODE,
  type NodeId,
  type PeerStatus,
  Relation,
} from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import { isAlone, isMember } from '../../base/configuration.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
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
  const isOnline = (id: NodeId): boolean =>
    id === raft.id || peers.some((peer) => peer.id === id && peer.isOnline);
  return raft.leader !== NO_NODE && isMajorityIn(raft.configuration, isOnline);
}

/** Returns whether no client has ever written a key, user or role, and no quota is set. */
export function isStoreBlank(store: Pick<Store, 'revision' | 'auth' | 'v2' | 'quotas'>): boolean {
  if (!store.quotas.isEmpty()) return false;
  // The revisions of the keys and of the auth data both start at 1.
  // `v2` is the separate tree of etcd's v2 API, whose index starts at 0.
  return store.revision() <= 1 && store.auth.status().revision <= 1 && store.v2.index() === 0;
}

/** Returns whether the store is blank, and no entry that it has not applied could change that. */
export function isBlank(
  raft: core.Raft,
  store: Pick<Store, 'revision' | 'auth' | 'v2' | 'quotas' | 'applied'>,
): boolean {
  const { index: applied } = store.applied();
  // A store behind the log's start is about to install a snapshot, which may hold writes.
  return isStoreBlank(store) && applied >= core.startIndex(raft) && isUnusedAfter(raft, applied);
}

/** Returns whether the log has no client's command after `start`. It must hold those entries. */
export function isUnusedAfter(raft: core.Raft, start: LogIndex): boolean {
  for (let index = start + 1; index <= core.lastIndex(raft); index += 1) {
    const { type, data } = core.entryOf(raft, index);
    if (type === EntryType.Command && !isOwnCommand(data)) return false;
  }
  return true;
}

/** Returns whether a leader proposes a command by itself in a cluster without clients. */
function isOwnCommand(data: Buffer): boolean {
  // A command's first byte is its FrameType.
  if (data[0] === FrameType.ClusterVersion || data[0] === FrameType.HashCheck) return true;
  // A backup has no cluster secret, so a restored leader proposes one (cluster-secret.ts).
  // It is an Enable of authentication, wrapped in an As that names the principal CLUSTER.
  const logged = data[0] === FrameType.As ? decodeCommand(data) : undefined;
  if (logged?.type !== FrameType.As || logged.principal !== CLUSTER) return false;
  const { command } = logged;
  return command.type === FrameType.Auth && command.body.action === AuthAction.Enable;
}
