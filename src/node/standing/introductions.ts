/**
 * Builds the introduction that a member sends in the peer handshake (include/incarnation.ts), and
 * compares two of them. Pure.
 *
 * A history is one cluster's sequence of committed entries, and an incarnation is the id of a data
 * directory (docs/concepts/glossary.md). Three fields matter most here:
 *
 *   cluster      the sender's history number. NO_INCARNATION until a leader has committed one,
 *                also in data from release 0.2 or earlier, which had no incarnations
 *   recorded     the incarnation that the sender's configuration has for the receiver
 *   isUpgraded   the sender's cluster or directory has been used without incarnations
 */

import { type Introduction, NO_INCARNATION, type NodeId } from '../../../include/node.ts';
import * as core from '../raft/raft.ts';
import { settledConfiguration } from './evidence.ts';
import type { OwnIncarnation } from './own-incarnation.ts';
import { areOfDifferentClusters, descendsFrom } from './verdict.ts';

/** Returns this member's introduction to a peer. */
export function introductionTo(
  peer: NodeId,
  raft: core.Raft,
  own: OwnIncarnation,
  parts: Pick<Introduction, 'evidence' | 'ids' | 'tenure'>,
): Introduction {
  const settled = settledConfiguration(raft);
  return {
    incarnation: own.incarnation,
    isRejoining: own.isRejoining,
    cluster: settled.incarnations?.cluster ?? NO_INCARNATION,
    isUpgraded: (settled.incarnations ?? own).isUpgraded,
    recorded: core.incarnationRecord(settled, peer)?.incarnation ?? NO_INCARNATION,
    ...parts,
  };
}

/**
 * Returns whether two members are known to belong to different histories. The order does not
 * matter. This is not the opposite of shareHistory: for a new, empty member both are false.
 */
export function areForeign(a: Introduction, b: Introduction): boolean {
  // First, because a forced member and its former peers could pass the exception below.
  if (descendsFrom(a, b) || descendsFrom(b, a)) return true;
  if (repeatsRestore(a, b) || repeatsRestore(b, a)) return true;
  // Data that was once downgraded to 0.2 has been renumbered, which a member may have missed. If
  // one side has recorded the other's directory, they are then taken for one cluster.
  const mayBeRenumbered = a.isUpgraded || b.isUpgraded;
  if (mayBeRenumbered && (hasRecorded(a, b) || hasRecorded(b, a))) return false;
  if (a.cluster !== NO_INCARNATION && b.cluster !== NO_INCARNATION) return a.cluster !== b.cluster;
  return predates(a, b) || predates(b, a);
}

/**
 * Returns whether a peer was restored for the same member list under another cluster id, has not
 * become a cluster, and has no later entry than this member.
 */
export function isUnusedRestore(own: Introduction, peer: Introduction): boolean {
  if (!areOfDifferentClusters(own, peer) || own.ids.bornId !== peer.ids.bornId) return false;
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
export function arePositionsComparable(a: Introduction, b: Introduction): boolean {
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
export function showsData({ cluster, isUpgraded, evidence }: Introduction): boolean {
  return cluster !== NO_INCARNATION || isUpgraded || evidence.commitIndex > 0;
}

/**
 * Returns whether an operator has restored `a` again from the file that began the cluster of `b`.
 * If it rejoined, members that are restored one by one would keep the later data.
 */
function repeatsRestore(a: Introduction, b: Introduction): boolean {
  const isAsRestored = a.evidence.isManual && !a.isRejoining;
  return isAsRestored && !areOfDifferentClusters(a, b) && revealsReplacement(a, b);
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
