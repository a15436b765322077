/**
 * Decides which data directories may vote and acknowledge entries. A member with a wiped or
 * restored disk has forgotten its votes and entries, so each directory has a random id, its
 * incarnation.
 *
 * A *claim* is the incarnation that a member says it runs on. A *record* is the one that the
 * configuration lists for that member, with a flag for whether it is *admitted*: whether its votes
 * and acknowledgements count. include/incarnation.ts explains how a leader replaces a record and
 * admits the new directory.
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
 * @param claim undefined if incarnations are not used, or if the member has not connected yet. Its
 *   claim arrives before any vote or acknowledgement (directory-claim.ts)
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
  // Another directory is recorded, so this one waits until a leader admits it. A sole voter is
  // exempt: no other member could admit it, and none relies on its earlier votes.
  return isSoleVoter(configuration, id);
}

/** Returns whether a member is a majority by itself. */
export function isSoleVoter({ voters, outgoing }: Configuration, id: NodeId): boolean {
  return voters.length === 1 && voters[0] === id && outgoing.length === 0;
}
