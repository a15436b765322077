/**
 * Decides which data directories may vote and acknowledge entries. A member with a wiped or
 * restored disk has forgotten its votes and entries, so each directory has a random id, its
 * incarnation.
 *
 * A *claim* is the incarnation that a member says it runs on. A *record* is the one that the
 * configuration lists for that member. include/incarnation.ts explains how a leader replaces a
 * record and admits the new directory.
 */

import type {
  Configuration,
  DirectoryClaim,
  IncarnationRecord,
  NodeId,
} from '../../../include/node.ts';

/** Returns the incarnation that a configuration records for a member. */
export function incarnationRecord(
  { incarnations }: Configuration,
  id: NodeId,
): IncarnationRecord | undefined {
  return incarnations?.members.find((record) => record.id === id);
}

/**
 * Returns whether a directory may vote and acknowledge entries as member `id`.
 *
 * @param claim undefined if the member has not connected, so that it has sent nothing to count
 */
export function isAdmitted(
  configuration: Configuration,
  id: NodeId,
  claim: DirectoryClaim | undefined,
): boolean {
  const record = incarnationRecord(configuration, id);
  if (claim === undefined) return record?.isAdmitted ?? true;
  if (record?.incarnation === claim.incarnation) return record.isAdmitted;
  // The directory knows that it replaces a lost one, whose votes and entries it has forgotten.
  if (claim.isRejoining) return false;
  // No directory is recorded for this member, so this one is assumed to be its first. Otherwise a
  // new cluster could not elect a leader.
  if (record === undefined) return true;
  // Any other directory waits until a leader admits it. But a sole voter has no other member that
  // could admit it, or that relies on its earlier votes.
  return isSoleVoter(configuration, id);
}

/** Returns whether a member is a majority by itself. */
export function isSoleVoter({ voters, outgoing }: Configuration, id: NodeId): boolean {
  return voters.length === 1 && voters[0] === id && outgoing.length === 0;
}
