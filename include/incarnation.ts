/**
 * Incarnations: which data directory may vote as a member. Exported by include/raft.ts.
 *
 * Raft assumes that a member never forgets its vote or its log (thesis 3.8). An emptied or restored
 * disk breaks that assumption. So each data directory has a random incarnation, and the replicated
 * configuration records one incarnation per member. Votes and acknowledgements from any other
 * directory do not count.
 *
 * The leader replaces a member's incarnation in two configuration entries:
 *
 *   old admitted --> new, not admitted --> new admitted
 *
 * Neither directory counts while the first entry is in force, so a majority of the other members
 * commits it. The second follows when the new directory has caught up. Every majority of one
 * configuration overlaps every majority of the next, so no joint configuration is needed.
 *
 * A member without a record counts at once, so that a new cluster can elect its first leader. If it
 * is empty and a peer has data, it declares itself as rejoining, and takes the same two steps.
 */

import type { ClusterIds, Evidence, Tenure } from './standing.ts';

/** A random 48-bit number that identifies one data directory, or one cluster. */
export type Incarnation = number;

/** No incarnation: nothing is recorded yet. */
export const NO_INCARNATION = 0;

/** The largest incarnation. */
export const INCARNATION_MAX: number = 2 ** 48 - 1;

/** The data directory that a member runs on. */
export type DirectoryClaim = {
  readonly incarnation: Incarnation;
  /** The directory is known to replace another one, and has not been admitted yet. */
  readonly isRejoining: boolean;
};

/** The incarnation that the cluster has recorded for one member. */
export type IncarnationRecord = {
  /** The member's node id. */
  readonly id: number;
  readonly incarnation: Incarnation;
  /** False while the directory catches up. No directory counts for the member in that time. */
  readonly isAdmitted: boolean;
};

/** The part of a configuration that identifies the cluster and its members' directories. */
export type Incarnations = {
  /** Generated randomly by the first leader. Distinguishes clusters with the same nodes.conf. */
  readonly cluster: Incarnation;
  /** True if the cluster predates incarnations, so it may have data directories without one. */
  readonly isUpgraded: boolean;
  /** Ascending by id. */
  readonly members: readonly IncarnationRecord[];
};

/** What a member tells a peer before any Raft message, and again when it changes. */
export type Introduction = DirectoryClaim & {
  /** The sender's cluster as of its commit index, or NO_INCARNATION. */
  readonly cluster: Incarnation;
  /** Incarnations.isUpgraded; without a cluster, whether an older release wrote the directory. */
  readonly isUpgraded: boolean;
  /** The incarnation that the sender has recorded for the receiver, or NO_INCARNATION. */
  readonly recorded: Incarnation;
  readonly evidence: Evidence;
  readonly ids: ClusterIds;
  /** Undefined if either member lacks the feature `tenure`. */
  readonly tenure?: Tenure | undefined;
};
