/** Builds a member's introduction, and compares two of them. Pure. */

import {
  type Configuration,
  type Introduction,
  NO_INCARNATION,
  type NodeId,
} from '../../../include/node.ts';
import * as core from '../raft/raft.ts';
import type { OwnIncarnation } from './own-incarnation.ts';

/** Stands for a peer that sent no introduction. */
export const NOT_INTRODUCED: Introduction = {
  incarnation: NO_INCARNATION,
  isRejoining: false,
  cluster: NO_INCARNATION,
  isUpgraded: false,
  recorded: NO_INCARNATION,
};

/** Returns the newest configuration that is known to be committed. */
export function committedConfiguration(raft: core.Raft): Configuration {
  return core.configurationAt(raft, core.commitIndex(raft));
}

/** Returns this member's introduction to a peer. */
export function introductionTo(peer: NodeId, raft: core.Raft, own: OwnIncarnation): Introduction {
  // A cluster identity that is not committed yet may still be overwritten by another leader's.
  const committed = committedConfiguration(raft);
  return {
    incarnation: own.incarnation,
    isRejoining: own.isRejoining,
    cluster: committed.incarnations?.cluster ?? NO_INCARNATION,
    isUpgraded: (committed.incarnations ?? own).isUpgraded,
    recorded: core.incarnationRecord(committed, peer)?.incarnation ?? NO_INCARNATION,
  };
}

/** Returns whether two members belong to different clusters. The order does not matter. */
export function areForeign(a: Introduction, b: Introduction): boolean {
  // A downgrade and the next upgrade give a cluster a new identity, which a member may have missed.
  if (hasRecorded(a, b) || hasRecorded(b, a)) return false;
  if (a.cluster !== NO_INCARNATION && b.cluster !== NO_INCARNATION) return a.cluster !== b.cluster;
  return predates(a, b) || predates(b, a);
}

/** Returns whether a peer knows of an earlier directory of a member that has no cluster yet. */
export function revealsReplacement(own: Introduction, peer: Introduction): boolean {
  if (own.cluster !== NO_INCARNATION || peer.recorded === NO_INCARNATION) return false;
  return peer.recorded !== own.incarnation;
}

function hasRecorded(a: Introduction, b: Introduction): boolean {
  return a.recorded !== NO_INCARNATION && a.recorded === b.incarnation;
}

/** A directory of an older release cannot belong to a cluster that began with incarnations. */
function predates(a: Introduction, b: Introduction): boolean {
  const isOld = a.cluster === NO_INCARNATION && a.isUpgraded;
  return isOld && b.cluster !== NO_INCARNATION && !b.isUpgraded;
}
