/**
 * Builds the introduction that a member sends in the peer handshake (include/incarnation.ts), and
 * compares two of them. Pure.
 *
 * The field `cluster` is the sender's history number. It is NO_INCARNATION until the first leader
 * has committed one, and in a cluster that still has members of 0.2.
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

/** Completes the introduction of a peer whose release sends no evidence. */
export function withEvidence(sent: Introduction, isDialled: boolean): FullIntroduction {
  // A peer that dialled this member must have it in its configuration.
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

/** Returns whether two members belong to different histories. The order does not matter. */
export function areForeign(a: FullIntroduction, b: FullIntroduction): boolean {
  // First, because a forced member and its former peers could pass the exception below.
  if (descendsFrom(a, b) || descendsFrom(b, a)) return true;
  // A downgrade to 0.2 and the next upgrade renumber a history, which a member may have missed.
  const mayBeRenumbered = a.isUpgraded || b.isUpgraded || isOlder(a) || isOlder(b);
  if (mayBeRenumbered && (hasRecorded(a, b) || hasRecorded(b, a))) return false;
  if (a.cluster !== NO_INCARNATION && b.cluster !== NO_INCARNATION) return a.cluster !== b.cluster;
  return predates(a, b) || predates(b, a);
}

/**
 * Returns whether two members have different cluster ids. They get as far as an introduction only
 * if one was restored, and dialled under its born id (ClusterIds in include/standing.ts).
 */
export function areOfDifferentClusters(
  { ids: a }: Introduction,
  { ids: b }: Introduction,
): boolean {
  return a !== undefined && b !== undefined && a.clusterId !== b.clusterId;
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
  const haveRosters = a.evidence.generation > 0 && b.evidence.generation > 0;
  return shareHistory(a, b) || (a.isUpgraded && b.isUpgraded && haveRosters && !areForeign(a, b));
}

/** Returns whether a peer knows of an earlier directory of a member that has no history yet. */
export function revealsReplacement(own: Introduction, peer: Introduction): boolean {
  if (own.cluster !== NO_INCARNATION || peer.recorded === NO_INCARNATION) return false;
  return peer.recorded !== own.incarnation;
}

/** Returns whether a member has committed entries, or may have under an older release. */
export function showsData({ cluster, isUpgraded, evidence }: FullIntroduction): boolean {
  return cluster !== NO_INCARNATION || isUpgraded || evidence.commitIndex > 0;
}

/** Only a release that sends no evidence shows a history without a committed entry. */
function isOlder({ cluster, evidence }: FullIntroduction): boolean {
  return cluster !== NO_INCARNATION && evidence.commitIndex === 0;
}

function hasRecorded(a: Introduction, b: Introduction): boolean {
  return a.recorded !== NO_INCARNATION && a.recorded === b.incarnation;
}

/** A directory of an older release cannot belong to a cluster that began with incarnations. */
function predates(a: Introduction, b: Introduction): boolean {
  const isOld = a.cluster === NO_INCARNATION && a.isUpgraded;
  return isOld && b.cluster !== NO_INCARNATION && !b.isUpgraded;
}
