/**
 * Builds the introduction that a member sends in the peer handshake (include/incarnation.ts), and
 * compares two of them. Pure.
 *
 * A history is one cluster's sequence of committed entries, and an incarnation is the id of a data
 * directory (docs/concepts/glossary.md). Three fields matter most here:
 *
 *   cluster      the sender's history number. NO_INCARNATION until the first leader has committed
 *                one, and while the cluster has members of release 0.2, which has no incarnations
 *   recorded     the incarnation that the sender's configuration has for the receiver
 *   isUpgraded   the sender's cluster or directory has been used without incarnations
 */

import {
  type Evidence,
  type Introduction,
  NO_INCARNATION,
  type NodeId,
  Relation,
} from '../../../include/node.ts';
import * as core from '../raft/raft.ts';
import { settledConfiguration } from './evidence.ts';
import type { OwnIncarnation } from './own-incarnation.ts';
import { descendsFrom } from './verdict.ts';

/** An introduction with its evidence, whether that was sent or is assumed. */
export type FullIntroduction = Introduction & { readonly evidence: Evidence };

/** Stands for a peer that sent no introduction. */
export const NOT_INTRODUCED: Introduction = {
  incarnation: NO_INCARNATION,
  isRejoining: false,
  cluster: NO_INCARNATION,
  isUpgraded: false,
  recorded: NO_INCARNATION,
};

/** Returns this member's introduction to a peer. */
export function introductionTo(
  peer: NodeId,
  raft: core.Raft,
  own: OwnIncarnation,
  evidence: Evidence,
): FullIntroduction {
  const settled = settledConfiguration(raft);
  return {
    incarnation: own.incarnation,
    isRejoining: own.isRejoining,
    cluster: settled.incarnations?.cluster ?? NO_INCARNATION,
    isUpgraded: (settled.incarnations ?? own).isUpgraded,
    recorded: core.incarnationRecord(settled, peer)?.incarnation ?? NO_INCARNATION,
    evidence,
  };
}

/**
 * Completes the introduction of a peer whose release (0.3 or earlier) sends no evidence.
 *
 * @param isDialled this member dialled the peer
 */
export function withEvidence(sent: Introduction, isDialled: boolean): FullIntroduction {
  // A peer that dialled this member must have it in its configuration. A peer that only answered
  // shows that by having recorded a directory for this member.
  const isListed = !isDialled || sent.recorded !== NO_INCARNATION;
  const evidence = sent.evidence ?? {
    commitIndex: 0,
    commitTerm: 0,
    generation: 0,
    relation: isListed ? Relation.Listed : Relation.Unknown,
    hasMajority: false,
    isBlank: false,
    isStopped: false,
    rival: NO_INCARNATION,
    ancestors: [],
  };
  return { ...sent, evidence };
}

/**
 * Returns whether two members are known to belong to different histories. The order does not
 * matter. This is not the opposite of shareHistory: for a new, empty member both are false.
 */
export function areForeign(a: FullIntroduction, b: FullIntroduction): boolean {
  // First, because a forced member and its former peers could pass the exception below.
  if (descendsFrom(a, b) || descendsFrom(b, a)) return true;
  // A downgrade to 0.2 and the next upgrade renumber a history, which a member may have missed. If
  // one side has recorded the other's directory, they are then taken for one cluster. The record
  // also decides if either runs 0.3 (isOlder), which sends no evidence to judge a history by.
  const mayBeRenumbered = a.isUpgraded || b.isUpgraded || isOlder(a) || isOlder(b);
  if (mayBeRenumbered && (hasRecorded(a, b) || hasRecorded(b, a))) return false;
  if (a.cluster !== NO_INCARNATION && b.cluster !== NO_INCARNATION) return a.cluster !== b.cluster;
  return predates(a, b) || predates(b, a);
}

/**
 * Returns whether two members have different cluster ids. They get as far as an introduction only
 * if one has dialled under its born id (ClusterIds in include/standing.ts). A force keeps the
 * cluster id, so this function misses it, and areForeign detects it.
 */
export function areOfDifferentClusters(
  { ids: a }: Introduction,
  { ids: b }: Introduction,
): boolean {
  return a !== undefined && b !== undefined && a.clusterId !== b.clusterId;
}

/**
 * Returns whether a peer was restored for the same member list under another cluster id, has not
 * become a cluster, and has no later entry than this member.
 */
export function isUnusedRestore(own: FullIntroduction, peer: FullIntroduction): boolean {
  if (!areOfDifferentClusters(own, peer) || own.ids?.bornId !== peer.ids?.bornId) return false;
  const hasHistory = peer.cluster !== NO_INCARNATION || peer.isUpgraded;
  return !hasHistory && peer.evidence.commitIndex <= own.evidence.commitIndex;
}

/** Returns whether two members show the same history number. */
export function shareHistory(a: Introduction, b: Introduction): boolean {
  return a.cluster !== NO_INCARNATION && a.cluster === b.cluster;
}

/**
 * Returns whether the committed positions of two members that are not foreign can be compared. A
 * cluster that began on 0.2 may have no history number yet, or members that differ in it.
 */
export function arePositionsComparable(a: FullIntroduction, b: FullIntroduction): boolean {
  // A stopped member's log may be the wrong one, and must not stop the healthy members too.
  if (a.evidence.isStopped || b.evidence.isStopped || areOfDifferentClusters(a, b)) return false;
  // Positions are compared by generation, a number that grows with each change of members
  // (evidence.ts). It is 0 without a roster.
  const haveRosters = a.evidence.generation > 0 && b.evidence.generation > 0;
  return shareHistory(a, b) || (a.isUpgraded && b.isUpgraded && haveRosters && !areForeign(a, b));
}

/**
 * Returns whether this member has no history number yet, and the peer has recorded another
 * directory for it. Its own directory then replaces one that was lost.
 */
export function revealsReplacement(own: Introduction, peer: Introduction): boolean {
  if (own.cluster !== NO_INCARNATION || peer.recorded === NO_INCARNATION) return false;
  return peer.recorded !== own.incarnation;
}

/** Returns whether a member has committed entries, or may have under an older release. */
export function showsData({ cluster, isUpgraded, evidence }: FullIntroduction): boolean {
  return cluster !== NO_INCARNATION || isUpgraded || evidence.commitIndex > 0;
}

/**
 * Returns whether a member runs 0.3, which has history numbers but sends no evidence. It is
 * recognized by the commit index 0 that withEvidence fills in.
 */
function isOlder({ cluster, evidence }: FullIntroduction): boolean {
  return cluster !== NO_INCARNATION && evidence.commitIndex === 0;
}

/** Returns whether the configuration of `a` names the directory that `b` runs on. */
function hasRecorded(a: Introduction, b: Introduction): boolean {
  return a.recorded !== NO_INCARNATION && a.recorded === b.incarnation;
}

/**
 * Returns whether `a` has data from before incarnations, while the cluster of `b` has had them from
 * its start. That data cannot come from the cluster of `b`.
 */
function predates(a: Introduction, b: Introduction): boolean {
  const isOld = a.cluster === NO_INCARNATION && a.isUpgraded;
  return isOld && b.cluster !== NO_INCARNATION && !b.isUpgraded;
}
