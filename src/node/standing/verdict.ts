/**
 * Decides which side gives way when members of two histories connect, so that two clusters do not
 * serve the same clients (docs/internals/recovery.md#which-history-gives-way). That happens after a
 * force or a restore, and when wiped members bootstrap again. Each side judges only itself. Pure.
 *
 *   history            one cluster's sequence of committed entries
 *   meeting            a handshake between members of two histories
 *   force              `--force-new-cluster`: one member's data becomes a new history
 *   successor          a history that an operator forced or restored from this one, and that runs
 *                      at a member's address
 *   working majority   a leader, and connections to most voters (`hasMajority`)
 *   blank              no client has stored anything
 *
 * Each side's Evidence (include/standing.ts) describes that side, except for `relation`, which is
 * what its configuration says about the other. meeting.ts gathers the facts and acts on the result.
 *
 * Invariant: a member of a history that has several voters and holds writes stops only for its
 * successor, for histories that leave it no majority, or because it runs where another working
 * majority expects one of its own members. A single node elsewhere never stops it.
 */

import {
  type Ancestor,
  ConflictKind,
  type Evidence,
  type Incarnation,
  NO_INCARNATION,
  Relation,
} from '../../../include/node.ts';
import { type Copy, compareDescent, isLater } from './descent.ts';

/** One side of a meeting: its history number, and the evidence that it sends to the other. */
export type Side = { readonly cluster: Incarnation; readonly evidence: Evidence };

/** What a member knows about a meeting, besides the two introductions. */
export type Meeting = {
  /**
   * The peer runs in the place of a member of this cluster: it answered at the address of one whose
   * directory is recorded, and has that member's id or advertises that address.
   */
  readonly isInMembersPlace: boolean;
  /**
   * The reverse: this member runs in the place of a member of the peer's cluster. Several nodes of
   * that working majority dial it as one of their own, and the peer has recorded a directory
   * for it.
   */
  readonly isInPeersCluster: boolean;
  /** The peer has dialled this member under an id that it does not have. */
  readonly isListedUnderOtherId: boolean;
  readonly hasSeveralVoters: boolean;
  /** This member is connected to a majority of its voters, with or without a leader. */
  readonly reachesMajority: boolean;
  /** Other histories answer at so many voters' addresses that the rest are no majority. */
  readonly isOutnumbered: boolean;
  /** The two have different cluster ids, as after a restore of one of them. */
  readonly isAcrossRestore: boolean;
  /**
   * This member has a born id (ClusterIds in include/standing.ts): its history began with a
   * restore, or descends from one that did. A force at a new address sets a born id too.
   */
  readonly isRestored: boolean;
  /** This member restored a backup without an operator, by `--backup-auto-restore`. */
  readonly isAutoRestored: boolean;
  /** As isAutoRestored, and no client has written since, so giving up the data loses nothing. */
  readonly isProvisional: boolean;
};

/** What a member does about a peer of another history. It refuses the connection in every case. */
export const Verdict = {
  Continue: 'continue',
  /** It has nothing to lose, so it sets its data aside and rejoins. */
  Rejoin: 'rejoin',
  /** It stops serving, and keeps its data for the operator. */
  Rival: ConflictKind.Rival,
  /** As Rival, but the peer is its successor, so it also exits like a removed member. */
  Superseded: ConflictKind.Superseded,
} as const;
/** One of the values of Verdict. */
export type Verdict = (typeof Verdict)[keyof typeof Verdict];

/** Returns whether the history of `one` was forced or restored from that of `other`. */
export function descendsFrom(one: Side, other: Side): boolean {
  return one.cluster !== other.cluster && isLater(compareDescent(copyOf(one), copyOf(other)));
}

function copyOf({ cluster: history, evidence: { ancestors, commitIndex } }: Side): Copy {
  return { history, ancestors, lastIndex: commitIndex, commitIndex };
}

/** Returns what the side `own` must do about a peer of another history. */
export function judgeRival(own: Side, peer: Side, meeting: Meeting): Verdict {
  const [ours, theirs] = [own.evidence, peer.evidence];
  // An automatic restore assumed that the old cluster was gone. Until it has a history number, any
  // old member with data refutes that, except one of a history that the old cluster had replaced.
  // Afterwards it is a cluster, and only a majority does.
  if (meeting.isProvisional && meeting.isAcrossRestore && !theirs.isBlank && !theirs.isStopped) {
    const isReplaced = ours.ancestors.slice(0, -1).some(({ history }) => history === peer.cluster);
    const isRefuted = own.cluster === NO_INCARNATION && !isReplaced;
    if (theirs.hasMajority || isRefuted) return Verdict.Rejoin;
  }
  // Stop for a descendant only if it runs in a member's place: elsewhere it may be a copy, while
  // the original still works. It must have a majority too. Without one, the peer may stop itself
  // when it judges this meeting, and then neither side would serve.
  if (descendsFrom(peer, own)) {
    return theirs.hasMajority && meeting.isInMembersPlace ? Verdict.Superseded : Verdict.Continue;
  }
  // A history that has never listed this member does not compete for its place. A stopped member
  // must keep its data where it is, for the operator.
  if (theirs.relation === Relation.Unknown || ours.isStopped) return Verdict.Continue;
  if (hasTakenMinority(own, peer, meeting)) return Verdict.Rival;
  // A force or a restore assumes that the old cluster has lost its majority. If it has not, the
  // member stops, but only before it leads.
  if (descendsFrom(own, peer)) {
    return theirs.hasMajority && isAboutToSucceed(own, meeting) ? Verdict.Rival : Verdict.Continue;
  }

  // Neither descends from the other. If the peer lists this member but is unknown here, the cluster
  // had grown, and this history was bootstrapped again from the initial member list.
  const isRefounded = ours.relation === Relation.Unknown && !theirs.isStopped;
  const isPeerWorking = theirs.hasMajority && !theirs.isBlank;
  if (ours.isBlank) {
    // A member keeps its id when it rejoins. Under the wrong one, only its own cluster could admit
    // it, and it would serve that cluster's empty store again.
    if (isPeerWorking && meeting.isListedUnderOtherId) return Verdict.Rival;
    // A blank history loses nothing, so it gives way to any peer with writes. If both are blank,
    // only one may set its data aside: the one that began again, or the one without a majority.
    const isOutvoted = theirs.hasMajority && !ours.hasMajority;
    return !theirs.isBlank || isRefounded || isOutvoted ? Verdict.Rejoin : Verdict.Continue;
  }
  // Several voters stop only if they can no longer form a majority. Otherwise one forgotten machine
  // that serves alone could stop a healthy cluster.
  // A sole voter cannot be outnumbered. It stops for any working majority with writes, and for a
  // peer of the grown original cluster (`isRefounded`), which may not have a majority yet.
  const yields = meeting.hasSeveralVoters
    ? isPeerWorking && meeting.isOutnumbered
    : isPeerWorking || isRefounded;
  return yields ? Verdict.Rival : Verdict.Continue;
}

/**
 * Returns whether a forced or restored member is about to elect its history's first leader. A
 * successor that has grown and holds an election, or a restored node that restarts, has no leader
 * either, and must not stop. Nor must the first member of a cluster that is restored one by one:
 * the old majority ends when the restored one is complete.
 */
function isAboutToSucceed({ cluster, evidence }: Side, meeting: Meeting): boolean {
  if (evidence.hasMajority) return false;
  if (!meeting.isAcrossRestore) return !meeting.hasSeveralVoters;
  return evidence.isManual && cluster === NO_INCARNATION && meeting.reachesMajority;
}

/**
 * Returns whether `own` began again from the initial member list, on a minority of the peer's
 * members. Those can be a majority of that list only if the peer's members have changed since, so
 * the history with the higher generation (more such changes; see evidence.ts) is taken for the
 * original. The comparison is strict, so that the two never stop each other.
 */
function hasTakenMinority(own: Side, peer: Side, meeting: Meeting): boolean {
  // Of two histories, one without writes gives way, and needs no operator for that.
  if (own.evidence.isBlank || peer.evidence.isBlank || isChosen(own, peer, meeting)) return false;
  return meeting.isInPeersCluster && peer.evidence.generation > own.evidence.generation;
}

/**
 * Returns whether an operator has put `own` in the peer's place, by a force or a manual restore. It
 * may have been production for weeks when the old machines return. A restore that repeats the
 * peer's own (same file, same cluster id) only bootstraps that cluster again, and does not count.
 */
function isChosen(own: Side, peer: Side, meeting: Meeting): boolean {
  const { isRestored, isAutoRestored, isAcrossRestore } = meeting;
  const last = own.evidence.ancestors.at(-1);
  // Without a restore, only a force gives a history an ancestor.
  if (!isRestored) return last !== undefined;
  // A force at a new address has a born id and another cluster id too, so it counts here.
  if (isAcrossRestore) return !isAutoRestored;
  // With one cluster id, both have the ancestors of one restore, so a further one shows a force.
  const isShared = ({ history, index }: Ancestor): boolean =>
    history === last?.history && index === last.index;
  return last !== undefined && !peer.evidence.ancestors.some(isShared);
}
